"""A server and a client for network/private_network.sh.

serve NAME [PEER]   answers with "NAME VM CALLER" on TCP and UDP port 7000, and on UDP echoes the datagram after that
                    line. With PEER, it opens $PORT, and so becomes healthy, only after PEER has answered.
tcp HOST | udp HOST prints one answer
crowd HOST COUNT    holds COUNT connections at once, and asks from COUNT UDP ports
burst HOST COUNT    opens COUNT connections before it reads from any
"""
import contextlib
import os
import socket
import sys
import threading

PORT = 7000


def line(name, caller):
    return f"{name} {os.environ['FLY_VM']} {caller[0]}\n".encode()


def serve_udp(name, server):
    while True:
        data, caller = server.recvfrom(65535)
        server.sendto(line(name, caller) + data, caller)


def serve_tcp(name, server):
    held = []
    while True:
        connection, caller = server.accept()
        with contextlib.suppress(OSError):  # a health check leaves at once
            connection.sendall(line(name, caller))
            connection.shutdown(socket.SHUT_WR)
        held.append(connection)


def serve(name, peer=None):
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.bind(("0.0.0.0", PORT))
    threading.Thread(target=serve_udp, args=(name, udp)).start()
    threading.Thread(target=serve_tcp, args=(name, socket.create_server(("0.0.0.0", PORT), backlog=4096))).start()
    if peer is not None:
        ask_tcp(peer)
        serve_tcp(name, socket.create_server(("0.0.0.0", int(os.environ["PORT"]))))


def ask_tcp(host):
    connection = socket.create_connection((host, PORT), 60)
    answer = connection.makefile().readline()
    assert answer != ""
    return answer, connection


def ask_udp(host, size):
    data = os.urandom(size)
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(20)
        client.connect((host, PORT))
        client.send(data)
        answer, echo = client.recv(65535).split(b"\n", 1)
    assert echo == data
    return answer.decode()


verb, *words = sys.argv[1:]
if verb == "serve":
    serve(*words)
elif verb == "tcp":
    print(ask_tcp(words[0])[0], end="")
elif verb == "udp":
    ask_udp(words[0], 0)
    print(ask_udp(words[0], 60000))
elif verb == "burst":
    burst = [socket.create_connection((words[0], PORT), 90) for _ in range(int(words[1]))]
    print(sum(connection.recv(100) != b"" for connection in burst))
else:
    crowd = [(ask_tcp(words[0]), ask_udp(words[0], 100)) for _ in range(int(words[1]))]
    print(len(crowd))
