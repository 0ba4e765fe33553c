"""aging_proxy.py PORT NODE-PORT FILE - relays to a node. Once the file exists, it closes the open connections, and
makes every further flyrpc look like a very old release."""
import asyncio
import os
import re
import sys


def age(match):
    return b"flyrpc/0." + b"1".rjust(len(match[1]), b"0")


async def copy(reader, writer, was_aged):
    while (data := await reader.read(65536)) and was_aged == os.path.exists(sys.argv[3]):
        data = data.replace(f".1:{sys.argv[2]}".encode(), f".1:{sys.argv[1]}".encode())  # or clients would go direct
        writer.write(re.sub(rb"flyrpc/\d\.(\d+)", age, data) if was_aged else data)
    writer.close()


async def relay(reader, writer):
    node_reader, node_writer = await asyncio.open_connection("127.0.0.1", int(sys.argv[2]))
    was_aged = os.path.exists(sys.argv[3])
    await asyncio.gather(copy(reader, node_writer, was_aged), copy(node_reader, writer, was_aged),
                         return_exceptions=True)


async def main():
    await (await asyncio.start_server(relay, "127.0.0.1", int(sys.argv[1]))).serve_forever()


asyncio.run(main())
