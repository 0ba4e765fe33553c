"""The registry of tests/stored, with TLS at port 5000, and a heartbeat service at port 9099.

    stored_registry.py DIRECTORY ADDRESS

Paths with "private" need ada's login. Each request prints a line "PATH USER:PASSWORD".
"""
import base64
import http.server
import ssl
import sys
import threading
from pathlib import Path

DIRECTORY, ADDRESS = sys.argv[1:]


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        login = base64.b64decode(self.headers.get("Authorization", "Basic ")[6:]).decode()
        print(self.path, login, flush=True)
        file, body = Path(DIRECTORY + self.path.replace("/private/", "/serve/")), b""
        if (self.path == "/v2/" or "private" in self.path) and login != "ada:lantern":
            status = 401
        elif file.is_file():
            status, body = 200, file.read_bytes()
        else:
            status = 200 if self.path in ("/v2/", "/beat/abc") else 404
        self.send_response(status)
        self.send_header("WWW-Authenticate", 'Basic realm="outside"')
        self.send_header("Content-Type", "application/vnd.oci.image.manifest.v1+json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body)

    do_HEAD = do_GET


plain, secure = (http.server.ThreadingHTTPServer((ADDRESS, port), Handler) for port in (9099, 5000))
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(f"{DIRECTORY}/cert.pem", f"{DIRECTORY}/key.pem")
secure.socket = context.wrap_socket(secure.socket, server_side=True, do_handshake_on_connect=False)
threading.Thread(target=plain.serve_forever, daemon=True).start()
secure.serve_forever()
