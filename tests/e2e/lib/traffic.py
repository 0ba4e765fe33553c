"""traffic.py serve [ADDRESS] | hold HOST PORT COUNT - the server and a client of the network tests."""
import os
import select
import socket
import sys


def respond(connection, body):
    connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))


def handle(connection, streams):
    """Answers one request. False: the client has left."""
    start = connection.recv(16, socket.MSG_PEEK)
    if b" /reset" in start:  # a crash with unread input
        print("fatal request", flush=True)
        return False
    request = connection.recv(65536)
    if b" /close" in start:
        print("fatal request", flush=True)
        return False
    if b" /events" in start:
        connection.sendall(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n.\r\n")
        streams.add(connection.fileno())
    elif b" /count" in start:
        respond(connection, b"%d" % len(streams))
    elif b" /last" in start:  # writes until every buffer on the way is full, then exits
        connection.settimeout(0.5)
        size = 0
        try:
            while True:
                size += connection.send(bytes(65536))
        except TimeoutError:
            print("wrote", size, "bytes", flush=True)
            os._exit(0)
    elif request:
        respond(connection, connection.getpeername()[0].removeprefix("::ffff:").encode())
    return bool(request)


def serve(address="127.0.0.1"):
    listener = socket.create_server((address, 8080), family=socket.AF_INET6 if ":" in address else socket.AF_INET,
                                    backlog=4096, dualstack_ipv6=address == "::")
    poll, connections, streams = select.epoll(), {}, set()
    poll.register(listener, select.EPOLLIN)
    while True:
        for fd, _ in poll.poll():
            if fd == listener.fileno():
                connection = listener.accept()[0]
                connections[connection.fileno()] = connection
                poll.register(connection, select.EPOLLIN)
                continue
            try:
                if handle(connections[fd], streams):
                    continue
            except OSError:
                pass
            streams.discard(fd)
            connections.pop(fd).close()


def hold(host, port, count):
    """Opens the streams in bursts, and prints how many are served at the same time."""
    served = []
    for first in range(0, int(count), 200):
        burst = []
        for _ in range(min(200, int(count) - first)):
            try:
                connection = socket.create_connection((host, int(port)), 60)
                connection.sendall(b"GET /events HTTP/1.1\r\nHost: shop.localhost\r\n\r\n")
                burst.append(connection)
            except ConnectionError:
                pass
        for connection in burst:
            try:
                if connection.recv(4096).startswith(b"HTTP/1.1 200"):
                    served.append(connection)
            except ConnectionError:
                pass
    print(len(served))


{"serve": serve, "hold": hold}[sys.argv[1]](*sys.argv[2:])
