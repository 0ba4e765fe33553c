"""terminal URL VM CHECK... - checks the dashboard's terminal in a VM, with $FLYRPC_TOKEN.

For an https URL, $TERMINAL_CA is the authority's file and $TERMINAL_ADDRESS the address to connect to.
"""
import hashlib
import json
import os
import re
import signal
import socket
import ssl
import struct
import subprocess
import sys
import time
from urllib.parse import urlsplit

TEXT, BINARY, CLOSE, PING, PONG = 1, 2, 8, 9, 10
INPUT_WINDOW, OUTPUT_WINDOW = 64 << 10, 256 << 10
HANG_S = 180 * int(os.environ.get("FLY_SLOW", "1"))
origin, vm, *checks = sys.argv[1:]
url = urlsplit(origin)
UPGRADE = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
           "Sec-WebSocket-Key": "A" * 22 + "=="}
BEARER = {"Authorization": "Bearer " + os.environ["FLYRPC_TOKEN"]}


class Request:
    def __init__(self, method, path, headers, body=""):
        self.socket = socket.create_connection((os.environ.get("TERMINAL_ADDRESS", url.hostname), url.port or 443), HANG_S)
        if url.scheme == "https":
            context = ssl.create_default_context(cafile=os.environ["TERMINAL_CA"])
            self.socket = context.wrap_socket(self.socket, server_hostname=url.hostname)
        headers = {"Host": url.netloc} | headers | ({"Content-Length": len(body)} if body else {})
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        self.socket.sendall(f"{method} {path} HTTP/1.1\r\n{lines}\r\n{body}".encode())
        self.stream = self.socket.makefile("rb")
        self.head = b"".join(iter(lambda: self.stream.readline() or b"\r\n", b"\r\n")).decode()
        self.status = int(self.head.split()[1])


def sign_in():
    """Returns the headers of a browser."""
    answer = Request("POST", "/v1/session", {"Origin": origin}, json.dumps({"token": os.environ["FLYRPC_TOKEN"]}))
    return {"Cookie": re.search("(?i)set-cookie: ([^;]*)", answer.head)[1], "Origin": origin}


class Terminal(Request):
    def __init__(self, headers=BEARER, query="", target=vm):
        super().__init__("GET", f"/v1/vms/{target}/terminal{query}", UPGRADE | headers)
        self.output, self.messages, self.close_code = bytearray(), [], None
        self.room, self.unshown, self.confirms = INPUT_WINDOW, 0, True

    def send(self, kind, data):
        size = bytes([0x80 | len(data)]) if len(data) < 126 else struct.pack("!BH", 0xfe, len(data))
        self.socket.sendall(bytes([0x80 | kind]) + size + bytes(4) + data)

    def say(self, **message):
        self.send(TEXT, json.dumps(message).encode())

    def confirm(self):
        self.say(t="shown", bytes=self.unshown)
        self.unshown = 0

    def read(self):
        """Handles one frame, and returns its kind."""
        assert self.close_code is None, (self.close_code, self.messages, self.output[-300:])
        first, size = self.stream.read(2)
        data = self.stream.read(struct.unpack("!H", self.stream.read(2))[0] if size == 126 else size)
        kind = first & 15
        if kind == BINARY:
            self.output += data
            self.unshown += len(data)
            assert self.unshown <= OUTPUT_WINDOW
            if self.confirms and self.unshown >= OUTPUT_WINDOW // 8:
                self.confirm()
        elif kind == TEXT:
            self.messages.append(json.loads(data))
            self.room += self.messages[-1].get("bytes", 0)
        elif kind == PING:
            self.send(PONG, data)
        elif kind == CLOSE:
            self.close_code = struct.unpack("!H", data[:2])[0]
        return kind

    def type(self, data):
        while data:
            while self.room == 0:
                self.read()
            size = min(len(data), self.room, 60000)
            self.send(BINARY, data[:size])
            data, self.room = data[size:], self.room - size

    def expect(self, pattern):
        while not (found := re.search(pattern, bytes(self.output[-4096:]))):
            self.read()
        return found

    def end(self):
        while self.close_code is None:
            self.read()
        return self.close_code

    def occupy(self):
        """Runs a program that reads no input, and returns a function that waits for the end of that program."""
        self.type(b"stty raw -echo; echo pid=$$.; exec sleep 1000\n")
        pid = self.expect(rb"pid=(\d+)\.")[1].decode()

        def runs():
            answer = subprocess.run(["flyrpc", "exec", vm, "--", "sh", "-c", f"test -e /proc/{pid} && echo yes || echo no"],
                                    stdin=subprocess.DEVNULL, capture_output=True, text=True, check=True)
            return answer.stdout == "yes\n"

        def await_end():
            limit = time.monotonic() + HANG_S
            while runs():
                assert time.monotonic() < limit, "the program still runs"
                time.sleep(0.2)

        assert runs()
        return await_end


def session():
    terminal = Terminal(sign_in(), "?rows=31&columns=97")
    assert terminal.status == 101, terminal.head
    terminal.type("stty size; echo $TERM-é-$((6 * 7))\n".encode())
    terminal.expect("(?s)31 97.*xterm-256color-é-42".encode())
    terminal.say(t="size", rows=12, columns=34)
    terminal.type(b"until [ \"$(stty size)\" = '12 34' ]; do sleep 0.1; done; exit 7\n")
    assert terminal.end() == 1000
    assert terminal.messages == [{"t": "started"}, {"t": "exit", "code": 7}], terminal.messages


def flow():
    terminal = Terminal()
    terminal.confirms = False
    terminal.type(b"head -c 1000000 /dev/zero | tr '\\0' '\\045'; echo end-$((1 + 1))\n")
    while terminal.unshown < OUTPUT_WINDOW:
        terminal.read()
    terminal.send(PING, b"?")
    while terminal.read() != PONG:
        pass
    terminal.confirms = True
    terminal.confirm()
    terminal.expect(b"end-2")
    assert terminal.output.count(b"%") == 1000000

    data = bytes(range(256)) * 2000
    terminal.type(f"stty raw -echo -iexten; echo raw-$((1 + 2)); head -c {len(data)} | sha256sum\n".encode())
    terminal.expect(b"raw-3")
    terminal.type(data)
    assert terminal.expect(rb"([0-9a-f]{64}) ")[1].decode() == hashlib.sha256(data).hexdigest()


def refusals():
    cookie = sign_in()["Cookie"]
    assert Terminal({}).status == 401
    assert Terminal({"Cookie": cookie}).status == 403
    assert Terminal({"Cookie": cookie, "Origin": "http://other.example"}).status == 403
    assert Terminal(query="?rows=0").status == 400
    assert Request("GET", f"/v1/vms/{vm}/terminal", BEARER).status == 426
    missing = Terminal(target="zzzzzzzzzzzz")
    assert (missing.end(), [one["t"] for one in missing.messages]) == (4404, ["error"]), missing.messages
    for message in {"t": "size", "rows": 0, "columns": 1}, {"t": "shown", "bytes": OUTPUT_WINDOW}, {"t": "x" * 300}:
        terminal = Terminal()
        terminal.say(**message)
        assert terminal.end() == 1008, message


def endings():
    terminal = Terminal()
    await_end = terminal.occupy()
    terminal.type(bytes(terminal.room))
    terminal.socket.shutdown(socket.SHUT_RDWR)
    await_end()

    browser = sign_in()
    leaving, staying = Terminal(browser), Terminal(sign_in())
    await_end = leaving.occupy()
    assert Request("DELETE", "/v1/session", browser).status == 204
    assert leaving.end() == 4401
    await_end()
    staying.type(b"exit 0\n")
    assert staying.end() == 1000


def stop():
    """$TERMINAL_NODE is the node's process."""
    terminal = Terminal()
    terminal.occupy()
    os.kill(int(os.environ["TERMINAL_NODE"]), signal.SIGTERM)
    try:
        terminal.end()
    except (ValueError, ConnectionError):  # a stopping node does not wait for its close frames
        pass
    assert "exit" not in [one["t"] for one in terminal.messages], terminal.messages


for check in checks:
    {one.__name__: one for one in (session, flow, refusals, endings, stop)}[check]()
