"""The nodes of one sequence. They need the namespaces of tests/runner/isolate, which also ends them."""
import json
import os
import re
import shutil
import signal
import subprocess

from audiences import DOMAIN
from failure import NotYet, Violation, eventually
from registry import Registry, output_of

USERS = ("ada", "bob")
SCOPES = "regions,launch,run,read,destroy,exec,watch"
DASHBOARD = ("127.0.0.1", 7403)
ADDRESSES = {"host": "10.9.0.1", "edge": "10.9.0.2"}  # not loopback addresses, so that ports have two audiences

# While the file "trap" names a volume, the second reading of that volume, which follows the verification, kills the
# restore.
RESTIC = """#!/bin/sh
if [ -e {0}/trap ] && read -r volume <{0}/trap; then
    case "$*" in *dump*/volume.*."$volume") mkdir {0}/verified 2>/dev/null || {{ kill -KILL $PPID; exit 1; }} ;; esac
fi
exec {1} "$@"
"""


class Cluster:
    """A host, and with `separate_edge` a second node through which the users reach it."""

    def __init__(self, directory, separate_edge):
        self.directory = directory
        self.names = ["host", "edge"] if separate_edge else ["host"]
        self.edge = ADDRESSES[self.names[-1]]
        self.processes = {}
        self.restarted = False
        self.prepare_machine()
        self.registry = Registry(directory)
        founded = output_of("flynode", "init", *self.identity("host"), "--advertise", ADDRESSES["host"], "--region",
                            "SIN", "--roles-for-join", "peer,edge,dash", "--json")
        self.start("host")
        if separate_edge:
            output_of("flynode", "join", *self.identity("edge"), json.loads(founded)["join_token"])
            self.start("edge")
        self.tokens = {user: self.make_token(user, SCOPES) for user in USERS}
        self.tokens["admin"] = self.make_token("admin", SCOPES + ",admin")
        os.environ.update(FLYRPC_EDGE=self.edge, FLYRPC_CA=str(directory / "host/tls-ca.pem"))

    def prepare_machine(self):
        for name in list(os.environ):
            if name.startswith(("FLYRPC_", "FLYNODE_", "RESTIC_")) or name.lower().endswith("_proxy"):
                del os.environ[name]
        for name in self.names:
            output_of("ip", "address", "add", ADDRESSES[name], "dev", "lo")
        tools = self.directory / "tools"
        tools.mkdir()
        (tools / "restic").write_text(RESTIC.format(self.directory, shutil.which("restic")))
        (tools / "restic").chmod(0o755)
        os.environ.update(PATH=f"{os.environ['FLY_BIN']}:{tools}:/usr/sbin:/usr/bin", HOME=str(self.directory),
                          XDG_CONFIG_HOME=str(self.directory / "config"), LC_ALL="C", FLYNODE_MEMBERS="0",
                          FLYNODE_GRPC="off", FLYNODE_NNG="off")

    def identity(self, name):
        return "--state", self.directory / name, "--name", name

    def make_token(self, user, scopes):
        return output_of("flyrpc", "token", "create", "--state", self.directory / "host", "--subject", user, "--scope",
                         scopes, "--ttl", "1d").strip()

    def log(self, name):
        return (self.directory / f"{name}.log").read_text(errors="replace")

    def start(self, name):
        options = ["--host", "--host-cores", "64"] if name == "host" else []
        if name == self.names[-1]:
            options += ["--http", "http://%s:%d" % DASHBOARD, "--launches-per-minute", "10000", "--domain", DOMAIN]
        else:
            options += ["--roles", "peer,admit", "--http", "off"]
        with open(self.directory / f"{name}.log", "a") as log:
            starts = self.log(name).count(" node.serving ")
            self.processes[name] = subprocess.Popen(
                ["flynode", "run", "--state", self.directory / name, "--rpc", ADDRESSES[name], "--beacon=off",
                 "--mdns=off", *options], stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

        def serves():
            self.check()
            if self.log(name).count(" node.serving ") == starts:
                raise NotYet("a node does not start", self.log(name)[-2000:])
        eventually(serves, 60)

    def restart(self, name, how):
        self.processes[name].send_signal(signal.Signals[how])
        code = self.processes[name].wait()
        if how == "SIGTERM" and code != 0:
            raise Violation("a node does not stop cleanly", f"exit code {code}", self.log(name)[-2000:])
        self.start(name)
        self.restarted = True

    def check(self):
        for name, process in self.processes.items():
            bug = re.search(r"(?s)(check failed:|ERROR: \w+Sanitizer|runtime error:).*", self.log(name))
            if bug or process.poll() is not None:
                raise Violation("a node has crashed", bug[0][:3000] if bug else self.log(name)[-2000:])
