"""private_git ROOT ADDRESS PORT CERTIFICATE KEY TOKEN - git-http-backend over TLS. Only /public needs no token.

/acme/moved.git redirects to /other/shop.git. Each request is printed as "PATH PASSWORD".
"""
import base64
import http.server
import os
import ssl
import subprocess
import sys

root, address, port, certificate, key, token = sys.argv[1:]


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, status, headers, body=b""):
        self.send_response(status)
        for name, value in [*headers, ("Content-Length", len(body))]:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        path, _, query = self.path.partition("?")
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        password = base64.b64decode(self.headers.get("Authorization", " ").split(" ")[1]).decode().partition(":")[2]
        print(path, password, flush=True)
        if password != token and not path.startswith("/public/"):
            return self.answer(401, [("WWW-Authenticate", 'Basic realm="git"'), ("Content-Type", "text/plain")],
                               f"{password} is wrong\n".encode())
        if path.startswith("/acme/moved.git/"):
            return self.answer(301, [("Location", self.path.replace("/acme/moved.git/", "/other/shop.git/"))])
        variables = {"PATH": os.environ["PATH"], "GIT_PROJECT_ROOT": root, "GIT_HTTP_EXPORT_ALL": "1", "PATH_INFO": path,
                     "QUERY_STRING": query, "REQUEST_METHOD": self.command,
                     "CONTENT_TYPE": self.headers.get("Content-Type", ""),
                     "GIT_PROTOCOL": self.headers.get("Git-Protocol", "")}
        output = subprocess.run(["git", "http-backend"], input=body, env=variables, stdout=subprocess.PIPE).stdout
        head, _, body = output.partition(b"\r\n\r\n")
        headers = dict(line.split(": ", 1) for line in head.decode().split("\r\n"))
        return self.answer(int(headers.pop("Status", "200")[:3]), headers.items(), body)

    do_POST = do_GET


server = http.server.ThreadingHTTPServer((address, int(port)), Handler)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(certificate, key)
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
