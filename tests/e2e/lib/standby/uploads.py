"""A web app that stores uploads as most apps do: it writes, closes and answers, without a sync.

GET /put/NAME stores a file, and GET /list names the files that are whole. With SYNC=1, the app does sync.
"""
import http.server
import os
import pathlib

VOLUME = pathlib.Path("/v")


def content_of(name):
    return name * 500


def sync(path):
    descriptor = os.open(path, os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)


class Uploads(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = ""
        if self.path.startswith("/put/"):
            name = self.path.removeprefix("/put/")
            (VOLUME / name).write_text(content_of(name))
            if os.environ.get("SYNC"):
                sync(VOLUME / name)
                sync(VOLUME)
            body = name + "\n"
        elif self.path == "/list":
            body = "".join(f"{file.name}\n" for file in VOLUME.iterdir() if file.read_text() == content_of(file.name))
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_):
        pass


if __name__ == "__main__":
    http.server.ThreadingHTTPServer(("", int(os.environ["PORT"])), Uploads).serve_forever()
