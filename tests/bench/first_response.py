"""first_response.py PORT HOST [COMMAND...] - prints the microseconds until GET / on localhost returns 200.

With a COMMAND, the time includes its start, the port is tried every millisecond, and the command is then killed.
Without one, the first request must succeed.
"""
import os
import signal
import socket
import subprocess
import sys
import time

port, host, command = int(sys.argv[1]), sys.argv[2], sys.argv[3:]
begin = time.monotonic()
server = command and subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                                      start_new_session=True)
try:
    while (connection := socket.socket()).connect_ex(("127.0.0.1", port)) != 0:
        connection.close()
        if not server or server.poll() is not None or time.monotonic() - begin > 60:
            sys.exit("nothing listens")
        time.sleep(0.001)
    connection.settimeout(90)
    connection.sendall(f"GET / HTTP/1.0\r\nHost: {host}\r\n\r\n".encode())
    status = connection.makefile("rb").readline()
    if status.split()[1:2] != [b"200"]:
        sys.exit(f"the response was {status!r}")
    print(round((time.monotonic() - begin) * 1e6))
finally:
    if server:
        os.killpg(server.pid, signal.SIGKILL)
        server.wait()
