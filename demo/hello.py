# The virtual actor Hello of the demo, as a program on NATS. hello.mjs replaces it if Python is missing.
import asyncio
import json
import sys

import nats


async def say_hello(msg):
    await msg.respond(json.dumps({"message": f"Hello {json.loads(msg.data)['name']} from python"}).encode())


async def main():
    connection = await nats.connect(sys.argv[1])
    await connection.subscribe("actor.*.*.SayHello", cb=say_hello)
    await asyncio.Future()


asyncio.run(main())
