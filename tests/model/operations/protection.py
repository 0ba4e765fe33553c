"""Turns an app's protection on and off."""
import json

from failure import Violation
from turn import operation

INTERVALS_S = (1, 5)


def replicas(t):
    return {each["id"] for each in t.driver.get(t.app.owner, f"apps/{t.app.name}")["replicas"]}


@operation(weight=2)
def protect(t):
    """A single host stores the setting, and says that it has no effect yet."""
    app, t.explicit = t.pick_app(), True
    app.protection_s = t.pick("interval", INTERVALS_S)
    words, before = ["protect", app.name, "--interval", f"{app.protection_s}s"], replicas(t)
    runs = all(map(app.runs, app.services))
    if not t.may_change():
        t.send(words, allowed=False)
    elif len(t.cluster.hosts) > 1 and runs:
        if t.command(words).code != 75 or "it links to" not in t.result.text:  # the model does not follow links
            t.expect(True)
    elif t.command(words).code != 75:
        t.expect(True)
        if len(t.cluster.hosts) == 1 and any(map(app.runs, app.services)):
            raise Violation("protect succeeds on a single host", t.result.text)
    if t.result.code == 0 and not t.result.value["host_loss"]["survives"]:
        raise Violation("protect succeeds, but the app would not survive", json.dumps(t.result.value))
    if (t.refused or len(t.cluster.hosts) == 1) and replicas(t) != before:
        raise Violation("protect replaces replicas without protecting them")


@operation(weight=1)
def unprotect(t):
    app, t.explicit = t.pick_app(), True
    t.require(app.protection_s)
    app.protection_s = 0
    t.send(["protect", app.name, "--off"], allowed=t.user == app.owner)
