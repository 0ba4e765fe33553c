"""A server on loopback with private git repositories and images, and the users' commits."""
import base64
import http.server
import os
import re
import subprocess
import threading

import registry
from sources import check_out

ADDRESS = "127.0.0.1:5002"
PASSWORD = "hush-login"  # of any user name


def repository_url(app):
    return f"https://{ADDRESS}/acme/{app}.git"


class Handler(registry.Handler):
    def answer(self, status, headers, body=b""):
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(body)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        login = base64.b64decode(self.headers.get("Authorization", "").removeprefix("Basic ")).decode()
        if login.partition(":")[2] != PASSWORD:
            self.answer(401, {"WWW-Authenticate": 'Basic realm="private"', "Content-Type": "application/json"},
                        b'{"errors": [{"code": "UNAUTHORIZED", "message": "authentication required"}]}')
        elif self.path.startswith("/v2/"):  # acme/store:1-ANYTHING is the public store:1
            self.path = re.sub(r"^/v2/acme(/.*/manifests/\d)-.*", r"/v2\1", self.path)
            super().do_GET()
        else:
            self.serve_git(body)

    do_POST = do_GET

    def serve_git(self, body):
        path, _, query = self.path.partition("?")
        variables = {"PATH": os.environ["PATH"], "GIT_PROJECT_ROOT": str(self.server.root), "GIT_HTTP_EXPORT_ALL": "1",
                     "PATH_INFO": path, "QUERY_STRING": query, "REQUEST_METHOD": self.command,
                     "CONTENT_TYPE": self.headers.get("Content-Type", ""),
                     "GIT_PROTOCOL": self.headers.get("Git-Protocol", "")}
        output = subprocess.run(["git", "http-backend"], input=body, env=variables, capture_output=True).stdout
        head, _, body = output.partition(b"\r\n\r\n")
        headers = dict(line.split(": ", 1) for line in head.decode().split("\r\n"))
        self.answer(int(headers.pop("Status", "200")[:3]), headers, body)


class PrivateServer(http.server.ThreadingHTTPServer):
    """It has the certificate and the images of the public registry, and a repository for each app with files."""

    def __init__(self, directory, public):
        host, port = ADDRESS.split(":")
        super().__init__((host, int(port)), Handler)
        self.root, self.contents = directory / "git", public.contents
        self.parents = {}  # for each app, the options that make its newest commit a parent
        for app in "shop", "site":
            registry.output_of("git", "init", "--quiet", "--bare", "--template=", self.repository(app))
        self.socket = public.context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, args=(60,), daemon=True).start()

    def handle_error(self, *_):
        """An interrupted deploy drops its connection."""

    def repository(self, app):
        return self.root / f"acme/{app}.git"

    def git(self, app, *words):
        return registry.output_of("git", "--git-dir", self.repository(app), "-c", "user.name=model", "-c",
                                  "user.email=model@example.org", *words).strip()

    def commit(self, app, files, subject):
        """Returns the ID of a commit that is on no branch yet. It has all earlier commits in its history, because
        the cluster refuses a push that lacks the live one."""
        check_out(self.root / "work", files)
        self.git(app, "--work-tree", self.root / "work", "add", "--all")
        commit = self.git(app, "commit-tree", *self.parents.get(app, []), "-m", subject, self.git(app, "write-tree"))
        self.parents[app] = ["-p", commit]
        return commit

    def set_branch(self, app, branch, commit):
        self.git(app, "update-ref", f"refs/heads/{branch}", commit)
