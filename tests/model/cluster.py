"""The nodes of one sequence. They need the namespaces of tests/runner/isolate, which also ends them."""
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
from pathlib import Path

from audiences import DOMAIN
from clocks import Clocks
from failure import NotYet, Violation, eventually
from private import PrivateServer
from registry import Registry, output_of

USERS = ("ada", "bob")
STRANGER = "eve"
SCOPES = "regions,launch,run,read,destroy,exec,watch"
DASHBOARD = ("127.0.0.1", 7403)
# Not loopback addresses, so that ports have two audiences.
ADDRESSES = {"host": "10.9.0.1", "edge": "10.9.0.2", "spare": "10.9.0.3"}

# While the file "trap" names a volume, the second reading of that volume, which follows the verification, kills the
# restore.
RESTIC = """#!/bin/sh
if [ -e {0}/trap ] && read -r volume <{0}/trap; then
    case "$*" in *dump*/volume.*."$volume") mkdir {0}/verified 2>/dev/null || {{ kill -KILL $PPID; exit 1; }} ;; esac
fi
exec {1} "$@"
"""


class Cluster:
    """A host, and with `separate_edge` a second node through which the users reach it. With three hosts,
    the edge is one of them."""

    def __init__(self, directory, separate_edge, variant):
        self.directory = directory
        self.names = ["host", "spare", "edge"] if variant.hosts == 3 else ["host", "edge"][:1 + separate_edge]
        self.hosts = self.names[:variant.hosts]
        self.edge = ADDRESSES[self.names[-1]]
        self.processes = {}
        self.user = "nobody" if variant.has_agent else "root"  # of the nodes
        self.restarted = False
        self.restarted_at = 0  # when a process was last killed or returned
        self.edge_holds_keys = variant.edge_holds_keys
        self.prepare_machine()
        self.clocks = Clocks(directory, self.names, variant.shifts_clocks)
        self.registry = Registry(directory)
        self.private = PrivateServer(directory, self.registry)
        founded = output_of("flynode", "init", *self.identity("host"), "--advertise", ADDRESSES["host"], "--region",
                            "SIN", "--roles-for-join", "peer,edge,dash" + ",admit" * variant.edge_holds_keys,
                            "--json")
        if variant.has_agent:
            self.start_agent()
        self.start("host")
        for name in self.names[1:]:
            output_of("flynode", "join", *self.identity(name), json.loads(founded)["join_token"])
            self.start(name)
        self.make_tokens()
        os.environ.update(FLYRPC_EDGE=self.edge, FLYRPC_CA=str(directory / "host/tls-ca.pem"))

    def prepare_machine(self):
        for name in list(os.environ):
            if name.startswith(("FLYRPC_", "FLYNODE_", "RESTIC_", "GIT_")) or name.lower().endswith("_proxy"):
                del os.environ[name]
        for name in self.names:
            output_of("ip", "address", "add", ADDRESSES[name], "dev", "lo")
        tools = self.directory / "tools"
        tools.mkdir()
        (tools / "restic").write_text(RESTIC.format(self.directory, shutil.which("restic")))
        (tools / "restic").chmod(0o755)
        if len(self.hosts) == 3:
            (tools / "etcd").symlink_to(os.environ["FLY_ETCD"])
        os.environ.update(PATH=f"{os.environ['FLY_BIN']}:{tools}:/usr/sbin:/usr/bin", HOME=str(self.directory),
                          XDG_CONFIG_HOME=str(self.directory / "config"), LC_ALL="C", FLYNODE_GRPC="off",
                          FLYNODE_NNG="off", FLYNODE_MEMBERS="3" if len(self.hosts) == 3 else "0",
                          FLYNODE_STORE_TRIGGER=str(self.directory / "store-trigger"))

    def identity(self, name):
        return "--state", self.directory / name, "--name", name

    def make_token(self, user, scopes):
        return output_of("flyrpc", "token", "create", "--state", self.directory / "host", "--subject", user, "--scope",
                         scopes, "--ttl", "1d", env=os.environ | self.clocks.environment()).strip()

    def make_tokens(self):
        self.tokens = {user: self.make_token(user, SCOPES + ",admin" * (user == "admin"))
                       for user in (*USERS, STRANGER, "admin")}

    def clocks_changed(self):
        """Tokens expire by the wall clock. As after a restart, the nodes need a moment to serve again."""
        self.make_tokens()
        self.restarted, self.restarted_at = True, time.monotonic()

    def can_start(self, name):
        """Only a key holder can replace its credential after that has expired."""
        return name != "edge" or self.edge_holds_keys or self.clocks.errors[name] < self.clocks.valid_s

    def trusts_etcd(self, name):
        """A node whose clock alone is past the end of the others' credentials cannot open its slice in etcd."""
        errors = self.clocks.errors
        return len(self.hosts) < 3 or errors[name] < self.clocks.valid_s or errors[name] == min(errors.values())

    def log(self, name):
        return (self.directory / f"{name}.log").read_text(errors="replace")

    def hand_over(self, path):
        output_of("chown", "-R", self.user, path)

    def start_agent(self):
        with open(self.directory / "agent.log", "a") as log:
            starts = self.log("agent").count(" agent.listens ")
            self.processes["agent"] = subprocess.Popen(
                ["flyagent", "--user", self.user, "--state", self.directory / "agent"], stdin=subprocess.DEVNULL,
                stdout=log, stderr=log, start_new_session=True)
        self.await_log("agent", " agent.listens ", starts)

    def await_log(self, name, text, earlier):
        def is_logged():
            self.check()
            if self.log(name).count(text) == earlier:
                raise NotYet("a node does not start", self.log(name)[-2000:])
        eventually(is_logged, 60)

    def spawn(self, name):
        """Returns how often the node has served before."""
        if name not in self.processes:
            self.hand_over(self.directory / name)
        ports = 20000 + 1000 * self.names.index(name)
        options = ["--host", "--host-cores", "64", "--region", "SIN", "--vm-ports", f"{ports}-{ports + 999}"]
        options *= name in self.hosts
        if name == self.names[-1]:
            options += ["--http", "http://%s:%d" % DASHBOARD, "--launches-per-minute", "10000", "--domain", DOMAIN]
        else:
            options += ["--roles", "peer,admit", "--http", "off"]
        # A node without root cannot read the private directory that flyrpc creates, and would refuse to start.
        environment = os.environ | self.clocks.environment(name) | {"XDG_CONFIG_HOME": "/nonexistent"}
        with open(self.directory / f"{name}.log", "a") as log:
            starts = self.log(name).count(" node.serving ")
            self.processes[name] = subprocess.Popen(
                [self.clocks.flynode(name), "run", "--state", self.directory / name, "--rpc", ADDRESSES[name],
                 "--beacon=off", "--mdns=off", *options], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=True, user=self.user, env=environment)
        return starts

    def start(self, name):
        self.await_log(name, " node.serving ", self.spawn(name))

    def start_all(self):
        for name, starts in [(name, self.spawn(name)) for name in self.names]:
            self.await_log(name, " node.serving ", starts)

    def form_quorum(self):
        def has_quorum():
            moved = [file.read_text() for file in self.directory.glob("*/slices/*/moved")]
            if sum("etcd members" in text for text in moved) < len(self.hosts):
                raise NotYet("the hosts do not form a quorum")
        (self.directory / "store-trigger").touch()
        eventually(has_quorum, 150)

    def stop(self, name, how):
        self.restarted_at = time.monotonic()
        self.processes[name].send_signal(signal.Signals[how])
        code = self.processes[name].wait()
        if how == "SIGTERM" and code != 0:
            raise Violation("a node does not stop cleanly", f"exit code {code}", self.log(name)[-2000:])

    def restart(self, name, how):
        self.stop(name, how)
        if name == "agent":
            self.start_agent()
        elif self.trusts_etcd(name):
            self.start(name)
        else:  # it must serve after the correction, without another restart
            refusals = self.log(name).count(" node.hello_refused ")
            self.spawn(name)
            self.await_log(name, " node.hello_refused ", refusals)
        self.restarted, self.restarted_at = True, time.monotonic()

    def join_again(self, name):
        """After a removal, with an empty disk. A machine's HAProxy outlives its node, and would keep its ports."""
        self.processes.pop(name).wait(60)
        state = self.directory / name
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                words = (process / "cmdline").read_text(errors="replace")
                if f"{state}/" in words or (process / "cwd").resolve().is_relative_to(state):
                    os.kill(int(process.name), signal.SIGKILL)
        state.rename(tempfile.mkdtemp(dir=self.directory))
        token = output_of("flyrpc", "join-token", "create", "--roles", "peer,edge,dash,admit", "--json",
                          env=os.environ | {"FLYRPC_TOKEN": self.tokens["admin"]})
        output_of("flynode", "join", *self.identity(name), json.loads(token)["token"])
        self.start(name)
        self.restarted, self.restarted_at = True, time.monotonic()

    def has_outage(self):
        """Whether a process has ended or is frozen. flyrpc retries such a node for its whole timeout."""
        def state(process):
            with open(f"/proc/{process.pid}/stat") as stat:
                return stat.read().rpartition(") ")[2][0]
        return any(process.poll() is not None or state(process) in "TZ" for process in self.processes.values())

    def check(self):
        for name, process in self.processes.items():
            bug = re.search(r"(?s)(check failed:|ERROR: \w+Sanitizer|runtime error:).*", self.log(name))
            if bug or process.poll() is not None:
                raise Violation("a node has crashed", bug[0][:3000] if bug else self.log(name)[-2000:])
