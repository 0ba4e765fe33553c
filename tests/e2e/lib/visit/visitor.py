"""visitor ADDRESS PORT CERTIFICATE DOMAIN STEP [ARGUMENT...] - one step of a visit, as a browser makes it over HTTPS."""
import http.client
import json
import re
import socket
import ssl
import sys
import time
import urllib.parse
from pathlib import Path

ADDRESS, PORT, CERTIFICATE, DOMAIN, STEP, *ARGUMENTS = sys.argv[1:]
ORIGIN = f"https://{DOMAIN}"
cookies = {}


def connect():
    connection = http.client.HTTPConnection(DOMAIN)
    connection.sock = ssl.create_default_context(cafile=CERTIFICATE).wrap_socket(
        socket.create_connection((ADDRESS, int(PORT)), 120), server_hostname=DOMAIN)
    return connection


def receive(connection, *statuses):
    response = connection.getresponse()
    response.text = response.read().decode(errors="replace")
    assert response.status in statuses, f"status {response.status}: {response.text[:500]}"
    cookies.update(line.split(";")[0].split("=", 1) for line in response.headers.get_all("Set-Cookie", []))
    return response


def ask(path, *statuses, body=None, headers=()):
    connection = connect()
    jar = "; ".join(f"{name}={value}" for name, value in cookies.items())
    connection.request("POST" if body else "GET", path, body, {"Accept": "text/html", "Cookie": jar, **dict(headers)})
    return receive(connection, *statuses)


def sign_in(password):
    assert ask("/me", 200).text == "nobody"
    hidden = re.findall(r'type="hidden" name="(\w+)" value="(\w+)"', ask("/login", 200).text)
    response = ask("/login", 302, 303, body=urllib.parse.urlencode([*hidden, ("password", password)]), headers={
        "Origin": ORIGIN, "Referer": ORIGIN + "/login", "Content-Type": "application/x-www-form-urlencoded"})
    assert response.headers["Location"] == ORIGIN + "/me", response.headers["Location"]
    assert ask("/me", 200).text == "ada"


def send_cookies(path, kilobytes):
    cookies.update({f"c{i:03}": "x" * 193 for i in range(5 * int(kilobytes))})
    ask(path, 200)


def forge_prefix():
    """The app must see the path by which the proxy has chosen the route, and thus its password."""
    ask("/public/me", 404, headers={"SCRIPT_NAME": "/public"})


def upload(megabytes):
    """The upload cannot end before a second visitor has got a page. Its first part exceeds all buffers on the way, so
    the app has begun to read it by then."""
    connection, size = connect(), int(megabytes) * 10**6
    connection.request("PUT", "/upload", headers={"Content-Length": size, "Content-Type": "video/mp4"})
    for left in range(int(megabytes), 0, -1):
        if left == 1:
            ask("/me", 200)
        connection.send(bytes(10**6))
    assert receive(connection, 200).text == str(size)


def open_socket():
    connection = connect()
    connection.request("GET", "/socket", headers={
        "Connection": "Upgrade", "Upgrade": "websocket", "Origin": ORIGIN, "Sec-WebSocket-Version": 13,
        "Sec-WebSocket-Key": "A" * 22 + "=="})
    stream = connection.sock.makefile("rb")
    assert b" 101 " in stream.readline()
    http.client.parse_headers(stream)
    connection.send(b"\x81\x85\0\0\0\0hello")
    assert stream.read(7) == b"\x81\x05hello"


def provoke():
    assert "provoked" not in ask("/fault", 500).text


def use_cache(path, cache, wanted):
    """The file `cache` has the conditions from the previous visit, if there was one."""
    conditions = json.loads(Path(cache).read_text()) if Path(cache).exists() else {}
    response = ask(path, 200, headers=conditions)
    assert wanted in response.text, response.text
    conditions = {condition: response.headers[name] for name, condition in
                  [("ETag", "If-None-Match"), ("Last-Modified", "If-Modified-Since")] if name in response.headers}
    ask(path, 304, headers=conditions)
    Path(cache).write_text(json.dumps(conditions))


def seek(path: str) -> None:
    """A player repeats the tag of its first response, whichever replica gets the request."""
    tag = ask(path, 206, headers={"Range": "bytes=0-9"}).headers["ETag"]
    for start in range(10**5, 2 * 10**6, 10**5):
        assert len(ask(path, 206, headers={"Range": f"bytes={start}-{start + 9}", "If-Range": tag}).text) == 10


def revalidate(path: str) -> None:
    for encoding in "gzip", "identity":
        whole = ask(path, 200, headers={"Accept-Encoding": encoding}).headers
        again = ask(path, 304, headers={"Accept-Encoding": encoding, "If-None-Match": whole["ETag"]}).headers
        for name in "ETag", "Vary":
            assert again.get_all(name) == whole.get_all(name), f"{whole}{again}"


def download(path: str, mark: str) -> None:
    """Creates the file `mark`, and downloads at 8 MB/s, again and again, until that file is gone."""
    has_begun = False
    while not has_begun or Path(mark).exists():
        connection = connect()
        connection.request("GET", path)
        response = connection.getresponse()
        assert response.status == 200, response.status
        if not has_begun:
            Path(mark).touch()
        has_begun = True
        while response.read(400000):
            time.sleep(0.05)
        assert response.length == 0, f"the download lacks {response.length} bytes"


globals()[STEP](*ARGUMENTS)
