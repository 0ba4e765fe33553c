"""UDP at a keeper without a node, for network/keeper_network.sh.

serve ADDRESS                               answers each datagram at port 5000 with its sender's address
ask DIRECTORY published|link CLIENT...      sends a frame from each client to the keeper, and prints the answers
"""
import json
import os
import socket
import struct
import sys

if sys.argv[1] == "serve":
    server = socket.socket(socket.AF_INET6 if ":" in sys.argv[2] else socket.AF_INET, socket.SOCK_DGRAM)
    server.bind((sys.argv[2], 5000))
    print("listening", flush=True)
    while True:
        sender = server.recvfrom(100)[1]
        server.sendto(sender[0].encode(), sender)

os.chdir(sys.argv[2])
ours, theirs = socket.socketpair()
ours.settimeout(30)
control = socket.socket(socket.AF_UNIX)
control.connect("ctl")
request = {"do": "link_udp", "port": 5000, "published": sys.argv[3] == "published"}
socket.send_fds(control, [json.dumps(request).encode() + b"\n"], [theirs.fileno()])
theirs.close()
assert json.loads(control.makefile().readline()) == {"ok": True}
replies = ours.makefile("rb")
for client in sys.argv[4:]:
    peer = struct.pack(">H", 5000) + socket.inet_pton(socket.AF_INET6, client)
    ours.sendall(struct.pack(">H", 2) + peer + b"hi")
    header = replies.read(20)
    assert header[2:] == peer
    print(replies.read(int.from_bytes(header[:2], "big")).decode())
