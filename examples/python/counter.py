"""The virtual actor Counter of proto/demo/hello.proto. The gateway stores its state (docs/programs.md)."""
import asyncio
import json
import os

import nats


async def main():
    connection = await nats.connect(os.environ.get("NATS_URL", "nats://127.0.0.1:4222"), max_reconnect_attempts=-1)
    subscription = await connection.subscribe("actor.Counter.>", queue="counter")
    async for msg in subscription.messages:
        method, request = msg.headers["Grain-Method"], json.loads(msg.data)
        # In JSON, 64-bit numbers are strings, and a field with the value 0 is missing.
        value = (request["state"] or 0) + int(request["message"].get("delta", 0))
        if value < 0:
            await connection.publish(msg.reply, b"a counter cannot be negative", headers={"Grain-Error": "NEGATIVE"})
            continue
        reply = {
            "Increment": {"state": value, "message": {"value": str(value)}},
            "Current": {"message": {"value": str(value)}},
            "Reset": {"state": None},
        }[method]
        await connection.publish(msg.reply, json.dumps(reply).encode())


asyncio.run(main())
