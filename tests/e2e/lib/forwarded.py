"""Checks an echo server through `flyrpc proxy`. Usage: forwarded.py CHECK PORT"""
import os
import signal
import socket
import sys
from concurrent.futures import ThreadPoolExecutor

PATIENCE_S = 120


def connect(port):
    return socket.create_connection(("127.0.0.1", port), timeout=PATIENCE_S)


def send_and_end(connection, data):
    connection.sendall(data)
    connection.shutdown(socket.SHUT_WR)


def expect_echo(connection, size):
    """The server ends only after the client's half-close has reached it."""
    data = os.urandom(size)
    with connection, ThreadPoolExecutor(1) as pool:
        sent = pool.submit(send_and_end, connection, data)
        assert connection.makefile("rb").read() == data, "the echo differs"
        sent.result()


def echo(port):
    expect_echo(connect(port), 5_000_000)


def many(port):
    """More connections are open at once than a node has exec sessions."""
    connections = [connect(port) for _ in range(80)]
    for connection in connections:
        connection.sendall(b"x")
    for connection in connections:
        assert connection.recv(1) == b"x"
    for connection in connections:
        expect_echo(connection, 1000)


def hold(port):
    """Keeps half as many connections open as a node allows, until it is killed."""
    connections = [connect(port) for _ in range(128)]
    for connection in connections:
        connection.sendall(b"x")
        assert connection.recv(1) == b"x"
    print("open", flush=True)
    signal.pause()


def fill(port):
    """Writes without reading, until nothing accepts more."""
    connection = socket.socket()
    for option in socket.SO_RCVBUF, socket.SO_SNDBUF:
        connection.setsockopt(socket.SOL_SOCKET, option, 4096)
    connection.connect(("127.0.0.1", port))
    connection.settimeout(2)
    try:
        for _ in range(2000):
            connection.sendall(bytes(100_000))
    except TimeoutError:
        return connection
    raise AssertionError("200 MB were accepted that nobody reads")


def stalled(port):
    with ThreadPoolExecutor(20) as pool:
        connections = list(pool.map(fill, [port] * 20))
    echo(port)
    for connection in connections:
        connection.close()


def reset(port):
    try:
        connect(port).recv(1)
    except ConnectionResetError:
        return
    raise AssertionError("the connection was not reset")


if __name__ == "__main__":
    {check.__name__: check for check in (echo, many, hold, stalled, reset)}[sys.argv[1]](int(sys.argv[2]))
