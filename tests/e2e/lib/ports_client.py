"""Clients for ports_app.js, and a gRPC echo service. Usage: ports_client.py COMMAND HOST PORT [ARGUMENT]"""
import http.client
import os
import queue
import socket
import sys
import time
import zlib

command, host, port = sys.argv[1], sys.argv[2], int(sys.argv[3])
socket.setdefaulttimeout(30)


def tcp():
    print(socket.create_connection((host, port)).makefile().readline(), end="")


def udp():
    """A connected socket accepts only a reply from the address that it asked."""
    s = socket.socket(type=socket.SOCK_DGRAM)
    s.connect((host, port))
    s.send(b"?")
    print(s.recv(999).decode(), end="")


def hold():
    """Keeps a connection until the file exists, then checks that it still echoes."""
    s = socket.create_connection((host, port)).makefile("rw")
    print(s.readline(), end="", flush=True)
    while not os.path.exists(sys.argv[4]):
        time.sleep(0.05)
    print("still here", file=s, flush=True)
    print(s.readline(), end="")


def occupy():
    s = socket.socket(type=socket.SOCK_DGRAM if sys.argv[4] == "udp" else socket.SOCK_STREAM)
    s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    s.bind((host, port))
    if sys.argv[4] == "tcp":
        s.listen()
    print("bound", flush=True)
    time.sleep(3600)


def stream():
    """The first line must arrive whole while the app still holds back the rest."""
    def get(path):
        c = http.client.HTTPConnection(host, port)
        c.request("GET", path, headers={"Host": sys.argv[4], "Accept-Encoding": "deflate, gzip"})
        return c.getresponse()
    response, text = get("/stream"), b""
    decode = zlib.decompressobj(31).decompress if response.getheader("content-encoding") else bytes
    while b"\n" not in text:
        text += decode(response.read1(999))
    get("/release").read()
    print((text + decode(response.read())).decode(), end="")


def grpc_serve():
    from concurrent.futures import ThreadPoolExecutor
    import grpc

    def echo(requests, context):
        yield from requests
        context.abort(grpc.StatusCode.OUT_OF_RANGE, "no more")
    server = grpc.server(ThreadPoolExecutor(4))
    methods = {"Echo": grpc.stream_stream_rpc_method_handler(echo)}
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("Test", methods)])
    server.add_insecure_port(f"{host}:{port}")
    server.start()
    server.wait_for_termination()


def grpc_call():
    """Each message is sent only after the reply to the previous one. The status comes in trailers."""
    import grpc
    options = [("grpc.default_authority", sys.argv[4]), ("grpc.enable_http_proxy", 0)]
    requests = queue.Queue()
    channel = grpc.insecure_channel(f"{host}:{port}", options)
    replies = channel.stream_stream("/Test/Echo")(iter(requests.get, None), timeout=30)
    for message in b"one", b"two" * 100000:
        requests.put(message)
        assert next(replies) == message
    requests.put(None)
    print(replies.code().name, replies.details())


globals()[command]()
sys.stdout.flush()
os._exit(0)  # the finalizers of grpcio can deadlock
