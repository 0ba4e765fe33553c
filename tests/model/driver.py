"""Sends a user's command through flyrpc, git or the HTTP API, and can interrupt it."""
import contextlib
import functools
import http.client
import json
import os
import signal
import subprocess
import tempfile
import time
from dataclasses import dataclass

from cluster import DASHBOARD
from failure import NotYet, Violation

PATIENCE_S = 600  # ends a command that hangs
GIT = ["git", "-c", "credential.helper=!f() { echo username=any; echo password=$FLYRPC_TOKEN; }; f"]


@dataclass
class Request:
    method: str
    path: str  # below /v1/
    body: object = None
    archive: bytes = b""  # follows a deploy's settings
    headers: dict = None  # in place of the user's token


@dataclass
class Result:
    code: int  # the exit code, or the HTTP status of a refused request
    value: object  # the JSON result
    text: str  # all that the user saw


def parse(text):
    try:
        return json.loads(text)
    except ValueError:
        return None


class Driver:
    """An interruption is a function that polls: it gets a function to send a signal, and returns True when done."""

    def __init__(self, cluster):
        self.cluster = cluster

    def spawn(self, user, words, stdin=subprocess.DEVNULL, **options):
        """`words` follow "flyrpc", unless they begin with "git"."""
        environment = {**os.environ, "FLYRPC_TOKEN": self.cluster.tokens[user], "RESTIC_PASSWORD": "hush-restic",
                       "FLYRPC_TIMEOUT": "" if self.cluster.has_outage() else "30s", **self.cluster.clocks.environment()}
        command = [*GIT, *words[1:]] if words[0] == "git" else ["flyrpc", *map(str, words)]
        return subprocess.Popen(command, env=environment, cwd=self.cluster.directory, stdin=stdin, **options)

    def run(self, user, words, interruption=None, text=None):
        """`text` is the command's input."""
        is_git = words[0] == "git"
        with tempfile.TemporaryFile("w+") as out, tempfile.TemporaryFile("w+") as err:
            process = self.spawn(user, words, subprocess.PIPE if text else subprocess.DEVNULL, stdout=out, stderr=err,
                                 start_new_session=is_git, bufsize=0)
            if text:
                with contextlib.suppress(BrokenPipeError), process.stdin:
                    process.stdin.write(text.encode())
            # As from a terminal, a signal also reaches git's helpers.
            send_signal = functools.partial(os.killpg, process.pid) if is_git else process.send_signal
            while interruption and process.poll() is None and not interruption(send_signal):
                time.sleep(0.03)
            try:
                process.wait(PATIENCE_S)
            except subprocess.TimeoutExpired:
                raise Violation("a command hangs", " ".join(map(str, words))) from None
            out.seek(0)
            err.seek(0)
            printed = out.read()
            if "--json" in words and printed and parse(printed) is None:
                raise Violation("a command prints more than its JSON result", printed)
            text = err.read() + printed
            return Result(403 if is_git and "error: 403" in text else process.returncode, parse(printed), text)

    def output(self, user, *words):
        """The bytes that a command prints. It changes nothing, so it can be repeated."""
        process = self.spawn(user, words, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        out, err = process.communicate(timeout=PATIENCE_S)
        if process.returncode != 0:
            raise NotYet(f"flyrpc {words[0]} fails", " ".join(words), err.decode(errors="replace"))
        return out

    def http(self, user, method, path, body=None, headers=None):
        """Returns the status and the JSON. The server closes each connection."""
        headers = dict({"Authorization": "Bearer " + self.cluster.tokens[user]} if headers is None else headers)
        if isinstance(body, dict):
            body, headers["Content-Type"] = json.dumps(body), "application/json"
        connection = http.client.HTTPConnection(*DASHBOARD, timeout=PATIENCE_S)
        try:
            connection.request(method, "/v1/" + path, body, headers)
            response = connection.getresponse()
            return response.status, parse(response.read())
        except (OSError, http.client.HTTPException) as error:
            return 503, {"error": str(error)}
        finally:
            connection.close()

    def get(self, user, path, *accepted):
        """None for the accepted statuses."""
        status, value = self.http(user, "GET", path)
        if status != 200 and status not in accepted:
            raise NotYet("a request fails", f"GET {path}: {status} {value}")
        return value if status == 200 else None

    def request(self, user, request, interruption=None):
        status, value = self.http(user, request.method, request.path, request.body, request.headers)
        if status != 202:
            return Result(0 if status == 200 else status, value, json.dumps(value))
        change = "changes/" + value["change"]
        if request.archive:
            self.http(user, "PUT", change + "/archive", request.archive)

        def cancel(number):
            if number == signal.SIGINT:
                self.http(user, "DELETE", change)
        while interruption and not interruption(cancel) and not self.get(user, change)["ended"]:
            time.sleep(0.03)
        status, value = self.http(user, "GET", f"{change}?wait={PATIENCE_S}s")
        return Result(value.get("exit_code", status), value.get("result"), json.dumps(value))
