"""Removes a machine, and adds it again. Puts a firewall before a machine."""
import json
import os

from cluster import ADDRESSES
from failure import NotYet, Violation, eventually
from registry import output_of
from turn import operation

MACHINE = "spare"


@operation(weight=0)
def block_gossip(t):
    """All later steps must work as before. The rule exists only in the network namespace of tests/runner/isolate."""
    t.require(MACHINE in t.cluster.hosts and os.environ.get("FLY_ISOLATED"))
    t.log("# a firewall drops the gossip for the first host")
    output_of("nft", "add table ip gossip; add chain ip gossip input { type filter hook input priority 0; };"
              f"add rule ip gossip input ip daddr {ADDRESSES['host']} udp dport 7400 drop")

    def is_reported():
        text = t.driver.run("admin", ["doctor"]).text
        if "to host, but UDP to port 7400 does not" not in text:
            raise NotYet("doctor misses a firewall", text)
    eventually(is_reported, 60)
    t.only_waits = True


@operation(weight=0)
def replace_machine(t):
    """Apps and their data must stay. Only the guarantee of failover may go, so a step that would lose more ends with
    the refusal."""
    t.require(MACHINE in t.cluster.hosts and not t.alarms.outage)
    t.user, t.explicit = "ada" if t.chance("no_admin", 6) else "admin", True
    words = ["machines", "remove", MACHINE, "--accept-loss", "failover"]
    if t.user != "admin":
        t.send(words, allowed=False)
        return

    def has_machines(count):
        names = [each["name"] for each in json.loads(t.driver.output("admin", "machines", "--json"))]
        if len(names) != count or (MACHINE in names) != (count == 3):
            raise NotYet("the list of machines is wrong", *names)
        if count == 3 and b"Any one node may die" not in t.driver.output("admin", "store"):
            raise NotYet("the cluster's state is not replicated")
    eventually(lambda: has_machines(3), 180)
    t.alarms.allow_alerts()
    if t.command(words).code != 0:
        losses = [each["name"] for each in (t.result.value or {}).get("losses", []) if not each["accepted"]]
        if not losses or any(name.startswith(("volume:", "release:", "unchecked")) for name in losses):
            raise Violation("a machine is not removed", t.result.text)
        t.driver.output("admin", "uncordon", MACHINE)
    else:
        eventually(lambda: has_machines(2))
        t.log(f"# the machine {MACHINE} joins again, with an empty disk")
        t.cluster.join_again(MACHINE)
        eventually(lambda: has_machines(3), 180)
    t.only_waits = True
