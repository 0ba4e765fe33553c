import os, socket, struct, sys

def field(number, value):                      # protobuf: a number, or bytes with their length
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    return varint(number << 3 | 2) + varint(len(value)) + value

def varint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)

host, port, key = sys.argv[1:]                 # the key: a text that no other launch has
launch = field(1, b"SIN") + field(2, 1) + field(3, 10**9) + field(5, key.encode())
call = field(2, b"fly.v1.Edge/Launch") + field(3, os.environb[b"FLYRPC_TOKEN"]) + field(6, launch)

edge = socket.create_connection((host, port))
edge.sendall(b"\0SP\0\0\x30\0\0")              # I am a REQ socket
edge.sendall(struct.pack(">QI", 4 + len(call), 0x80000001) + call)
answer = edge.makefile("rb")
assert answer.read(8) == b"\0SP\0\0\x31\0\0"   # you are a REP socket
size, number = struct.unpack(">QI", answer.read(12))
reply = answer.read(size - 4)
sys.exit("refused: google.rpc.Code %d" % reply[1] if reply[0] == 8 else 0)  # field 1 is the status
