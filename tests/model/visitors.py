"""The cluster from the outside: a visitor for each app, and the receiver of its webhook."""
import http.client
import http.server
import json
import threading
import time

from audiences import ROUTED

PROXY = ("127.0.0.1", 7480)
WEBHOOK = ("127.0.0.1", 5001)
PATIENCE_S = 3  # of a visitor


def visit(app, path="/", patience=PATIENCE_S, suffix=".localhost"):
    """Returns None if the app answers a request for its name, and otherwise what the visitor gets. If a password has
    closed the name, the visitor takes the exempt path of the app's route."""
    connection = http.client.HTTPConnection(*PROXY, timeout=patience)
    try:
        connection.request("GET", path, headers={"Host": app + suffix})
        response = connection.getresponse()
        if response.status == 403 and suffix != ROUTED:
            return visit(app, "/in/open" + path, patience, ROUTED)
        is_right = response.status == 200 and response.read().startswith(f"{app}/".encode())
        return None if is_right else f"status {response.status}"
    except (OSError, http.client.HTTPException) as error:
        return repr(error)
    finally:
        connection.close()


class Visitor(threading.Thread):
    """Sends a request every second, until `leave`."""

    def __init__(self, app):
        super().__init__(daemon=True)
        self.app, self.left = app, threading.Event()
        self.failure = None  # of the last request
        self.failing_since = None
        self.start()

    def run(self):
        while not self.left.is_set():
            self.failure = visit(self.app)
            self.failing_since = self.failure and (self.failing_since or time.monotonic())
            self.left.wait(1)

    def failing_for(self):
        since = self.failing_since
        return time.monotonic() - since if since else 0

    def leave(self):
        self.left.set()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        event = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.calls.append({**event, "received": time.monotonic()})
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class Webhook(http.server.HTTPServer):
    url = "http://%s:%d/" % WEBHOOK

    def __init__(self):
        super().__init__(WEBHOOK, Handler)
        self.calls = []
        threading.Thread(target=self.serve_forever, args=(60,), daemon=True).start()

    def handle_error(self, *_):
        """A node that is killed drops its connection."""
