"""visitors.py NAME DIRECTORY - requests NAME from the local proxy until DIRECTORY/enough exists.

A request begins every 20 ms, whatever became of earlier ones. Every second request reuses a connection, as browsers do.
Appends "BEGIN END OK" for each to DIRECTORY/NAME.requests, with times in ms since the epoch.
"""
import http.client
import itertools
import pathlib
import queue
import sys
import threading
import time

name, directory = sys.argv[1], pathlib.Path(sys.argv[2])
idle = queue.SimpleQueue()
log = open(directory / f"{name}.requests", "a", buffering=1)


def visit(reuses):
    try:
        connection = idle.get_nowait() if reuses else None
    except queue.Empty:
        connection = None
    connection = connection or http.client.HTTPConnection("127.0.0.1", 7480, timeout=10)
    begin = time.time()
    try:
        connection.request("GET", "/", headers={"Host": f"{name}.localhost"})
        response = connection.getresponse()
        response.read()
        ok = response.status == 200
    except (OSError, http.client.HTTPException):
        ok = False
    log.write(f"{begin * 1000:.0f} {time.time() * 1000:.0f} {int(ok)}\n")
    if ok and reuses:
        idle.put(connection)
    else:
        connection.close()


for number in itertools.count():
    if (directory / "enough").exists():
        break
    threading.Thread(target=visit, args=[number % 2 == 0]).start()
    time.sleep(0.02)
