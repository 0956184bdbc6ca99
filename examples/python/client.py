"""Calls virtual actors over NATS: a request, a publish and an error. Needs nats-py (requirements.txt) and a running gateway.

NATS_URL=nats://127.0.0.1:4222 python client.py
"""

import asyncio
import json
import os
from urllib.parse import quote

import nats


class GrainError(Exception):
    """An error reply: a stable code, a text, and whether a retry can succeed."""

    def __init__(self, code: str, message: str, retryable: bool, outcome: str):
        super().__init__(message)
        self.code = code
        self.retryable = retryable
        self.outcome = outcome  # "unknown": the actor may have processed the call


def token(text: str) -> str:
    """Escapes a part of a subject: dots, whitespace and wildcards become %XX, as in a URL."""
    return quote(text, safe="").replace(".", "%2E")


class Gateway:
    def __init__(self, nc, prefix: str = "grain"):
        self._nc = nc
        self._prefix = prefix

    async def call(self, kind, identity, method, argument, timeout: float = 5, headers: dict | None = None):
        """Returns the reply of the actor. Raises GrainError, or nats.errors.NoRespondersError if no gateway is running."""
        reply = await self._nc.request(
            self._subject(kind, identity, method),
            json.dumps(argument).encode(),
            timeout=timeout + 1,  # longer than Grain-Timeout, to receive the gateway's TIMEOUT error
            headers={"Grain-Timeout": f"{round(timeout * 1000)}ms", **(headers or {})},
        )
        if reply.headers and "Grain-Error" in reply.headers:
            error = json.loads(reply.data)
            raise GrainError(error["code"], error["message"], error["retryable"], error["outcome"])
        return json.loads(reply.data)

    async def tell(self, kind, identity, method, argument):
        """Sends a message without waiting for a reply. It is delivered at most once."""
        await self._nc.publish(self._subject(kind, identity, method), json.dumps(argument).encode())

    def _subject(self, kind, identity, method):
        return f"{self._prefix}.{token(kind)}.{token(identity)}.{method}"


async def main():
    nc = await nats.connect(os.environ.get("NATS_URL", "nats://127.0.0.1:4222"))
    gateway = Gateway(nc)

    hello = await gateway.call("Hello", "Roger", "SayHello", {"name": "Python"}, headers={"X-Tenant": "north"})
    print(hello["message"])

    # In protobuf's JSON format, 64-bit numbers are strings.
    await gateway.tell("Counter", "python.visits", "Increment", {"delta": "2"})
    visits = await gateway.call("Counter", "python.visits", "Increment", {"delta": "1"})
    print("visits:", visits["value"])

    try:
        await gateway.call("Nobody", "x", "SayHello", {}, timeout=2)
    except GrainError as error:
        is_safe = error.retryable and error.outcome == "not-applied"
        print(error.code, "try again later:" if is_safe else "do not retry:", error)

    await nc.drain()


if __name__ == "__main__":
    asyncio.run(main())
