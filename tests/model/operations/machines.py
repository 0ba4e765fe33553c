"""Removes a machine, and adds it again."""
import json

from failure import NotYet, Violation, eventually
from turn import operation

MACHINE = "spare"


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
