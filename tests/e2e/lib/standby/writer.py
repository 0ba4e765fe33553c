"""writer.py MARK - writes numbered blocks to /a and then to /b, and syncs each.

It first checks that both files together are a state that it has been in, and never writes otherwise.
"""
import os
import sys
import time

BLOCK = 4096
SECTOR = 512
SLOTS = 1999


def offset(number):
    return number * 631 % SLOTS * BLOCK


def content(number):
    return number.to_bytes(8, "little") * (BLOCK // 8)


def last_number(fd):
    """Of the last whole block. The write that a crash interrupted may have reached only some sectors."""
    data = os.pread(fd, SLOTS * BLOCK, 0).ljust(SLOTS * BLOCK, b"\0")
    last = max(int.from_bytes(data[at:at + 8], "little") for at in range(0, len(data), SECTOR))
    for number in range(last - SLOTS + 1, last):
        if data[offset(number):offset(number) + BLOCK] != content(max(number, 0)):
            sys.exit(f"torn: the block of {number} is wrong, and the last one is {last}")
    return last if data[offset(last):offset(last) + BLOCK] == content(last) else last - 1


files = [os.open(f"/{name}/blocks", os.O_RDWR | os.O_CREAT) for name in "ab"]
for fd in files:
    os.fsync(fd)
first, second = map(last_number, files)
if first - second not in (0, 1):
    sys.exit(f"torn: /a has {first}, and /b has {second}")
number = second
while True:
    number += 1
    for fd in files:
        os.pwrite(fd, content(number), offset(number))
        os.fdatasync(fd)
    with open(f"/a/file-{number % 50}", "wb") as churn:
        churn.write(os.urandom(number % 7 * 3000))
    time.sleep(0.01)
