"""A server and its clients for network/routed.sh.

serve ADDRESS:PORT...   answers each line, and each datagram, with "VM CALLER", after $DELAY seconds
tcp HOST PORT           prints one answer, as does udp
several HOST PORT       prints the different answers of ten connections
closed HOST PORT        succeeds if a connection is refused, or not answered for two seconds
forge HOST PORT SOURCE  sends a datagram from another address
steady WAY HOST PORT    asks until /tmp/enough exists, and prints each VM that answers. tcp makes a new connection each
                        time and accepts no failure; udp keeps one socket.
hold HOST PORT          asks once, and again on the same connection when /tmp/again exists
listen HOST PORT        asks once, and then waits for data that never comes
"""
import contextlib
import os
import socket
import sys
import threading
import time


def answer(caller):
    return f"{os.environ['FLY_VM']} {caller[0]}\n".encode()


def serve_udp(server):
    while True:
        caller = server.recvfrom(65535)[1]
        print("datagram from", caller[0], flush=True)
        server.sendto(answer(caller), caller)


def serve_lines(connection, caller):
    with connection, contextlib.suppress(OSError):
        for _ in connection.makefile():
            connection.sendall(answer(caller))


def serve_tcp(server):
    while True:
        threading.Thread(target=serve_lines, args=server.accept()).start()


def serve(*places):
    time.sleep(int(os.environ.get("DELAY", 0)))
    for place in places:
        host, port = place.rsplit(":", 1)
        host = socket.gethostname() if host == "own" else host
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        udp = socket.socket(family, socket.SOCK_DGRAM)
        udp.bind((host, int(port)))
        threading.Thread(target=serve_udp, args=(udp,)).start()
        server = socket.socket(family)  # without SO_REUSEADDR, so a waiting caller must not occupy the port
        server.bind((host, int(port)))
        server.listen(1024)
        threading.Thread(target=serve_tcp, args=(server,)).start()


def ask(connection):
    connection.send(b"?\n")
    line = connection.recv(100).decode().strip()
    assert line != ""
    return line


def connect(way, host, port, timeout=90):
    connection = socket.socket(type=socket.SOCK_DGRAM if way == "udp" else socket.SOCK_STREAM)
    connection.settimeout(timeout)
    connection.connect((host, int(port)))
    return connection


def steady(way, host, port):
    address, seen = socket.gethostbyname(host), set()
    flow = connect(way, address, port, 1) if way == "udp" else None
    while not os.path.exists("/tmp/enough"):
        with contextlib.suppress(*([OSError] if flow else [])):
            with contextlib.nullcontext(flow) if flow else connect(way, address, port) as connection:
                vm = ask(connection).split()[0]
            if vm not in seen:
                seen.add(vm)
                print(vm, flush=True)
        time.sleep(0.02)


def closed(host, port):
    with contextlib.suppress(ConnectionRefusedError, TimeoutError):
        connect("tcp", host, port, 2)
        sys.exit("connected")


def forge(host, port, source):
    sender = socket.socket(type=socket.SOCK_DGRAM)
    sender.setsockopt(socket.SOL_IP, socket.IP_TRANSPARENT, 1)
    sender.bind((source, 0))
    sender.sendto(b"?", (host, int(port)))


def hold(host, port, again=True):
    connection = connect("tcp", host, port, None)
    print(ask(connection), flush=True)
    while again and not os.path.exists("/tmp/again"):
        time.sleep(0.05)
    print(ask(connection) if again else connection.recv(1), flush=True)


verb, *words = sys.argv[1:]
if verb in ("tcp", "udp"):
    print(ask(connect(verb, *words)))
elif verb == "several":
    print(*{ask(connect("tcp", *words)) for _ in range(10)}, sep="\n")
elif verb == "listen":
    hold(*words, again=False)
else:
    {"serve": serve, "steady": steady, "closed": closed, "forge": forge, "hold": hold}[verb](*words)
