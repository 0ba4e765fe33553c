"""Volumes that no app mounts, on hosts that are shut down, die, or are removed. No volume may start empty in place of
one that had data, and every other name must work."""
import json
import tarfile

from failure import NotYet, Violation, eventually
from model import Volume
from registry import ADDRESS, TAGS
from turn import operation

NAMES = ("v1", "v2", "v3")
MACHINE = "spare"
USER = "ada"


def hosts_of(t, name):
    """Of the hosts that answer. The command exits 75 if another does not."""
    listed = t.driver.run(USER, ["volume", "list", "--json"]).value
    if not isinstance(listed, list) or any(each["vm"] or each["busy"] for each in listed):
        raise NotYet("a volume stays busy", json.dumps(listed))
    return [each["machine"] for each in listed if each["name"] == name]


def launch(t, name, away=None):
    """`away` is the host that is absent."""
    is_away = name in t.model.volumes and t.model.volume_hosts[name] == away
    result = t.command(["launch", "--region", "SIN", "--cores", "0.1", "--memory", "64MB", "--image",
                        f"{ADDRESS}/plain:{TAGS[0]}", "--volume", f"{name}:/m/v", "--timeout",
                        "3s" if is_away else "60s"])
    if is_away or name in t.model.lost_volumes:
        if result.code == 0:
            raise Violation("a volume starts empty", name)
        if result.code != (75 if is_away else 64) or MACHINE not in result.text:
            raise Violation("a refusal does not name the volume's host", f"exit code {result.code}")
        return
    if result.code != 0:
        raise Violation("a volume is refused needlessly", name, f"exit code {result.code}")
    t.send(["destroy", result.value["id"]])
    hosts = eventually(lambda: hosts_of(t, name))
    if name not in t.model.volumes:
        t.model.volumes[name], t.model.volume_hosts[name] = Volume(USER), hosts[0]
    if hosts != [t.model.volume_hosts[name]]:
        raise Violation("a volume starts empty", name, *hosts)


@operation(weight=0)
def import_volume(t):
    name = t.pick("volume", [name for name in NAMES if name not in t.model.volumes])
    host, text = t.pick("host", [MACHINE, MACHINE, "host"]), t.fresh("imported")
    (t.cluster.directory / "own").write_text(text)
    with tarfile.open(t.cluster.directory / "import.tar", "w") as archive:
        archive.add(t.cluster.directory / "own", "own")
    t.model.volumes[name], t.model.volume_hosts[name] = Volume(USER, files={"own": text}), host
    t.model.lost_volumes.discard(name)
    t.user, t.explicit = USER, True
    t.send(["volume", "import", name, "import.tar", "--machine", host])


@operation(weight=0)
def launch_with_volume(t):
    t.user, t.explicit = USER, True
    launch(t, t.pick("volume", NAMES))


@operation(weight=0)
def drop_volume(t):
    name = t.pick("volume", sorted(t.model.volumes.keys() | t.model.lost_volumes))
    t.model.volumes.pop(name, None)
    t.model.lost_volumes.discard(name)
    t.user, t.explicit = USER, True
    t.send(["volume", "remove", name, "--purge"])


def remove_host(t):
    words = ["machines", "remove", MACHINE, "--yes", "--json"]

    def is_removed():
        plan = t.driver.run("admin", words)
        losses = [each["name"] for each in (plan.value or {}).get("losses", []) if not each["accepted"]]
        result = t.driver.run("admin", [*words, "--accept-loss", ",".join(losses)]) if losses else plan
        if result.code != 0:
            raise NotYet("a machine is not removed", result.text)
    t.log(f"# an admin removes {MACHINE}, and accepts the losses")
    eventually(is_removed, 120)
    for name in [name for name in t.model.volumes if t.model.volume_hosts[name] == MACHINE]:
        del t.model.volumes[name]
        t.model.lost_volumes.add(name)


@operation(weight=0)
def take_host_away(t):
    """Every name is tried while the host is absent. It then returns, or another machine takes its name."""
    how, is_removed = t.pick("signal", ["SIGTERM", "SIGKILL"]), t.chance("removed", 2)

    def is_replicated():
        if b"Any one node may die" not in t.driver.output("admin", "store"):
            raise NotYet("the cluster's state is not replicated")

    def is_noticed():
        members = json.loads(t.driver.output("admin", "members", "--json"))
        if any(each["name"] == MACHINE and each["state"] not in ("dead", "left") for each in members):
            raise NotYet("gossip misses an absent host", json.dumps(members))
    eventually(is_replicated, 180)
    t.user, t.explicit = USER, True
    t.log(f"# the node {MACHINE} gets {how}")
    t.cluster.stop(MACHINE, how)
    eventually(is_noticed)
    for name in NAMES:
        launch(t, name, MACHINE)
    if is_removed:
        remove_host(t)
        t.cluster.join_again(MACHINE)
    else:
        t.cluster.start(MACHINE)
        t.cluster.restarted = True
