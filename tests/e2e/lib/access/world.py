"""What the rows refer to. A public method of World is a placeholder: "{vm}" in a request becomes the result of vm().

ada owns everything, and shares her apps with bob. The app `shop` runs. The app `idle` has no replicas, so its releases
are cheap. The app `blog` follows a branch, but is stopped, so the cluster never asks for that branch. A placeholder for
something that a request can use up creates it again when necessary.
"""
import base64
import io
import os
import random
import re
import subprocess
import sys
import tarfile
import time

from wire import HANG_S, OK, Http, Rpc

SCOPES = "regions,launch,run,read,destroy,exec,watch"
PRIVATE = "hush"  # part of every variable, secret, command, log line and domain of ada's
DOMAIN = f"{PRIVATE}.example.org"
PROCFILE = f"worker: echo {PRIVATE}; exec sleep 1000\n"
SHARED_PROCFILE = b"worker: exec sleep 1000\n"  # what every user uploads


def wait_for(what, condition):
    deadline = time.monotonic() + HANG_S
    while not (result := condition()):
        if time.monotonic() > deadline:
            sys.exit(f"gave up waiting for {what}")
        time.sleep(0.1)
    return result


def text(data):
    return base64.b64encode(data).decode()


class World:
    def __init__(self, directory, state, grpc_address, http_address, openapi):
        self.directory, self.state, self.made = directory, state, {}
        self.tokens = {user: self.new_token(user) for user in ("ada", "bob", "eve")}
        self.tokens["admin"] = self.new_token("admin", SCOPES + ",admin")
        self.rpc, self.http = Rpc(grpc_address, self.tokens["ada"]), Http(http_address, openapi)

    def deploy(self):
        os.mkdir(self.directory + "/source")
        with open(self.directory + "/source/Procfile", "w") as file:
            file.write(PROCFILE)
        settings = ["--env", f"V_{PRIVATE}={PRIVATE}", "--secret", f"S_{PRIVATE}"]
        self._deploy("shop", "--volume", "data:/store:20MB", "--port", "8080", "--health", "none", *settings)
        self._deploy("idle", "--volume", "cold:/store:20MB", *settings)
        self.flyrpc("ada", "scale", "idle", "0")
        self._deploy("blog")
        self.flyrpc("ada", "stop", "blog")
        self.ask("Apps/Change", name="blog", change="APP_CHANGE_FOLLOW", id=self.number(), any_revision=True,
                 follow={"url": "https://git.invalid/blog.git", "branch": "main"})
        self.flyrpc("ada", "apps", "set", "shop", "--schedule", f"clean=0 3 1 1 * echo {PRIVATE}")

    # --- for the walk ---

    def flyrpc(self, user, *arguments):
        environment = os.environ | {"FLYRPC_TOKEN": self.tokens[user] if user else "", f"S_{PRIVATE}": PRIVATE}
        result = subprocess.run(["flyrpc", *arguments], env=environment, capture_output=True, text=True, timeout=HANG_S)
        if result.returncode != 0:
            sys.exit(f"flyrpc {' '.join(arguments)}: exit code {result.returncode}\n{result.stderr}")
        return result.stdout.strip()

    def new_token(self, user, scopes=SCOPES):
        return self.flyrpc(None, "token", "create", "--state", self.state, "--subject", user, "--scope", scopes)

    def ask(self, method, user="ada", /, **fields):
        answer = self.rpc.send(self.tokens[user], method, fields)
        if answer.outcome != OK:
            sys.exit(f"{method} {fields}: {answer.outcome}: {answer.data}")
        return answer.value

    def fill(self, value):
        if callable(value):
            return self.fill(value(self))
        if isinstance(value, dict):
            return {key: self.fill(item) for key, item in value.items()}
        if isinstance(value, list):
            return [self.fill(item) for item in value]
        if isinstance(value, str) and re.fullmatch(r"{\w+}", value):
            return getattr(self, value[1:-1])()
        return re.sub(r"{(\w+)}", lambda m: str(getattr(self, m[1])()), value) if isinstance(value, str) else value

    def settle(self):
        def settled():
            apps = self.ask("Apps/List").get("apps", [])
            return (all(app.get("settled") and "rollout" not in app["app"] for app in apps) and
                    not any(volume.get("busy") for volume in self._volumes()) and not spare_is_leaving(apps))

        def spare_is_leaving(apps):
            """The host moves a destroyed app to the trash, and only then drops its releases."""
            return (not any(app["app"]["name"] == "spare" and "current" in app["app"] for app in apps) and
                    any(each["release"]["app"] == "spare" for each in self.ask("Edge/Releases")["releases"]))

        wait_for("the apps to settle", settled)

    def facts(self):
        """What a refused request must leave unchanged."""
        return ([(app["app"]["name"], app["app"]["revision"]) for app in self.ask("Apps/List")["apps"]],
                [(vm["id"], vm.get("turn")) for vm in self.ask("Edge/List", name_prefix="shop").get("vms", [])],
                [(v["name"], v["size_bytes"], len(v.get("snapshots", []))) for v in self._volumes()],
                [(d["name"], d["revision"]) for d in self.ask("Domains/List").get("domains", [])],
                [(c["target"], c["changed_ms"]) for c in self.ask("Credentials/List").get("credentials", [])],
                sorted(entry["id"] for entry in self._trash()),
                len(self.ask("Edge/Releases")["releases"]))

    def _deploy(self, name, *options):
        self.flyrpc("ada", "deploy", self.directory + "/source", "--name", name, "--memory", "64MB", "--disk", "20MB",
                    "--stop-timeout", "1s", *options)
        self.flyrpc("ada", "apps", "share", name, "bob")

    def _status(self, name):
        return self.ask("Apps/Get", name=name)["status"]

    def _volumes(self):
        return self.ask("Edge/Volumes").get("volumes", [])

    def _trash(self, kind=None):
        entries = self.ask("Trash/List").get("entries", [])
        return [entry for entry in entries if kind in (None, entry["kind"])]

    def _work(self, kind, **fields):
        return self.ask("Work/Change", kind="WORK_KIND_" + kind, **fields)["jobs"][0]

    # --- placeholders ---

    def number(self):
        return random.randrange(1, 2**31)

    def key(self):
        return text(b"\0" + os.urandom(15))

    def public_key(self):
        return text(b"\x09" + bytes(31))

    def slice(self):
        return int(self.ask("Edge/Machines")["machines"][0]["slice"], 16)

    def vm(self):
        """The replica of shop, once it has written to its log."""
        def running():
            replicas = self._status("shop").get("replicas", [])
            return next((r["vm"]["id"] for r in replicas if r["vm"]["state"] == "VM_STATE_STARTED"), None)

        if not running():
            self.ask("Apps/Change", name="shop", change="APP_CHANGE_START", id=self.number(), any_revision=True)
        return wait_for("the replica", running)

    def logged_vm(self):
        vm = self.vm()
        wait_for("the log", lambda: PRIVATE.encode() in self.rpc.send(self.tokens["ada"], "Edge/Logs", {"vm": vm}).data)
        return vm

    def release(self):
        return self._status("idle")["app"]["current"]["number"]

    def revision(self):
        return self._status("idle")["app"]["revision"]

    def current(self):
        return self._status("idle")["app"]["current"]

    def larger_mb(self):
        return int(next(v for v in self._volumes() if v["name"] == "cold")["size_bytes"]) // 10**6 + 10

    def snapshot(self):
        def newest():
            return next(v for v in self._volumes() if v["name"] == "cold").get("snapshots", [None])[-1]

        if not newest():
            self.flyrpc("ada", "volume", "snapshot", "cold")
        return newest()["number"]

    def spare(self):
        """An app to destroy."""
        if self._status("spare")["state"] == "destroyed":
            self._deploy("spare")
        return "spare"

    def trashed_app(self):
        if not self._trash("TRASH_KIND_APP"):
            self.flyrpc("ada", "apps", "destroy", self.spare(), "--yes")
        return wait_for("the app in the trash", lambda: self._trash("TRASH_KIND_APP"))[0]["id"]

    def trashed_snapshot(self):
        if not self._trash("TRASH_KIND_SNAPSHOT"):
            self.ask("Edge/ChangeVolume", name="cold", change="VOLUME_CHANGE_REMOVE", snapshot=self.snapshot())
        return wait_for("the snapshot in the trash", lambda: self._trash("TRASH_KIND_SNAPSHOT"))[0]["id"]

    def domain(self):
        if not any(d["name"] == DOMAIN for d in self.ask("Domains/List").get("domains", [])):
            self.ask("Domains/Change", change="DOMAIN_CHANGE_ADD", app="shop", name=DOMAIN, id=self.number(),
                     method="DOMAIN_METHOD_NONE")
        return DOMAIN

    def credential(self):
        if not any(c["target"] == DOMAIN for c in self.ask("Credentials/List").get("credentials", [])):
            self.ask("Credentials/Set", target=DOMAIN, user="ada", secret="word", skip_verification=True)
        return DOMAIN

    def hook_secret(self):
        return self.ask("Deploys/GetHook", app="blog", with_secret=True)["secret"]

    def source_version(self):
        return self.http.send(self.tokens["ada"], "GET", {"url": "/v1/apps/idle/source"}).value["version"]

    def archive(self):
        packed = io.BytesIO()
        with tarfile.open(fileobj=packed, mode="w") as tar:
            info = tarfile.TarInfo("Procfile")
            info.size = len(SHARED_PROCFILE)
            tar.addfile(info, io.BytesIO(SHARED_PROCFILE))
        return packed.getvalue()

    def upload(self):
        """A plan of ada's that waits for its archive."""
        if "upload" not in self.made or "state" in self.ask("Deploys/Get", id=self.made["upload"]):
            self.made["upload"] = self.ask("Deploys/Start", action="DEPLOY_ACTION_PLAN", app="idle",
                                           archive_size=len(self.archive()))["id"]
        return self.made["upload"]

    def job(self):
        return self._work("PUT", queue="jobs", data=text(b"job"))["id"]

    def leased_job(self):
        queue = f"q{self.number()}"
        self._work("PUT", queue=queue, data=text(b"job"))
        self.made["job"] = self._work("LEASE", queue=queue, worker="walk")
        return self.made["job"]["id"]

    def lease(self):
        """Of the latest leased_job."""
        return f"{int(self.made['job']['lease']):016x}"

    def done_job(self):
        return self._work("DONE", id=self.leased_job(), lease=self.made["job"]["lease"], data=text(b"done"))["id"]

    def failed_job(self):
        return self._work("NEVER", id=self.leased_job(), lease=self.made["job"]["lease"])["id"]

    def schedule(self):
        return self._work("PLAN", queue="jobs", plan="nightly", times="0 3 1 1 *", data=text(b"job"))["id"]

    def app_queue(self):
        def find():
            queues = self.ask("Work/Read", kind="WORK_KIND_QUEUES").get("queues", [])
            return next((queue["name"] for queue in queues if queue["name"].startswith("flylight.")), None)

        return wait_for("the queue of shop's schedule", find)

    def port(self):
        return str(random.randrange(10000, 20000))
