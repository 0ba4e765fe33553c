"""Faults that visitors notice, and an app that sleeps. alarms.py judges what the cluster reports meanwhile."""
import os
import signal
import time
from dataclasses import dataclass

from alarms import LIMIT_S, web_service
from cluster import ADDRESSES, USERS
from failure import NotYet, Violation, eventually
from registry import ADDRESS, output_of
from turn import operation
from visitors import visit

PROXIES_PORT = 7406
SLEEPER = "nap"  # not an app of the model, so that no visitor and no observation wakes it
PROXY_OUTLIVES_NODE_S = 60


@dataclass
class Outage:
    """The player repairs it after the command of the next step."""
    app: str
    victims: list  # the apps that may alert
    repair: object
    earlier_calls: int
    strict: bool = True  # no step is running that could have taken the app offline


def pick_serving_app(t):
    t.require(not t.alarms.outage)
    app = t.pick_app(*t.alarms.visitors or [None])
    return app, t.driver.get(app.owner, f"apps/{app.name}")


def pause(t, seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        t.alarms.check()
        time.sleep(0.5)


def begin(t, victims, repair):
    t.alarms.await_calm()
    t.alarms.outage = Outage(t.app.name, victims, repair, len(t.alarms.statuses(t.app.name)))


def await_report(t, restarts=None, delay_s=0):
    """Waits until the outage has lasted long enough to be judged. Returns False if visitors are served instead."""
    name, alarms = t.app.name, t.alarms
    began = fault_began = time.monotonic()
    if restarts:
        pause(t, 25)
        t.log(f"# after 25 s, the node {restarts} is killed and started again")
        t.cluster.restart(restarts, "SIGKILL")
        began = time.monotonic()
    while alarms.reported.get(name, 0) < began:
        pause(t, 0.5)
        if not alarms.visitors[name].failure and time.monotonic() > began + delay_s + LIMIT_S / 2:
            t.log("# the visitors are served")
            return False
    for user in USERS:  # each user can list all apps
        eventually(lambda: alarms.require_report(name, user), 10)
    first = next(call for call in reversed(alarms.webhook.calls) if call["key"] == alarms.key(name))
    t.log(f"# after {first['received'] - fault_began:.0f} s, the webhook hears: {first['summary']}")
    if alarms.statuses(name)[alarms.outage.earlier_calls:] != ["firing"]:
        raise Violation("the webhook is called twice", f"{name}: {alarms.statuses(name)}")
    return True


def pick_restart(t):
    return t.pick("restart", [None, None, *t.cluster.names])


def take_down(t, name, how):
    t.log(f"# the process {name} gets {how}, and stays down")
    t.cluster.processes[name].send_signal(signal.Signals[how])


def bring_back(t, name, how):
    t.log(f"# the process {name} returns")
    if how == "SIGSTOP":
        t.cluster.processes[name].send_signal(signal.SIGCONT)
        t.cluster.restarted = True
    else:
        t.cluster.restart(name, how)


@operation(weight=0)
def break_service(t):
    """The fault stays on the replica's own disk, so it outlasts restarts, and a new replica does not have it."""
    app, shown = pick_serving_app(t)
    service = web_service(shown)
    t.require(service["desired"] == 1)
    fault = t.pick("fault", ["deaf", "exit0", "exit1", "hang", "errors", *["loop"] * (not app.is_project)])
    restarts = pick_restart(t)
    agent = not restarts and t.chance("agent_dies", 4) and t.pick("agent_signal", ["SIGKILL", "SIGSTOP"])
    replica = next(each["id"] for each in shown["replicas"] if each["process"] == service["name"])

    def repair():
        shown = t.driver.get(app.owner, f"apps/{app.name}", 404)
        if shown and any(each["id"] == replica for each in shown["replicas"]):
            t.log(f"{app.owner}$ flyrpc destroy {replica}")
            t.driver.output(app.owner, "destroy", replica)
    begin(t, None if agent else [app.name], repair)
    t.log(f"# {app.name}/{service['name']} gets the fault {fault}")
    if agent:
        take_down(t, "agent", agent)
    if visit(app.name, f"/fault/{fault}", 60):
        raise Violation("an app does not serve its visitors", app.name)
    if fault == "loop":  # some requests succeed
        eventually(lambda: t.alarms.require_report(app.name, app.owner), 3 * LIMIT_S)
    elif not await_report(t, restarts):
        raise Violation("the test itself has failed", "the fault has no effect")
    if agent:
        bring_back(t, "agent", agent)
        t.only_waits = True  # an agent that returns may need time before it accepts a command


@operation(weight=0)
def block_path(t):
    """The rule exists only in the network namespace of tests/runner/isolate."""
    t.require("edge" in t.cluster.names and os.environ.get("FLY_ISOLATED"))
    pick_serving_app(t)
    verdict, restarts = t.pick("verdict", ["reject with tcp reset", "drop"]), pick_restart(t)
    begin(t, None, lambda: output_of("nft", "delete table ip model"))
    t.log(f"# a firewall between the edge and the host's proxy: {verdict}")
    output_of("nft", "add table ip model; add chain ip model input { type filter hook input priority 0; };"
              f"add rule ip model input ip daddr {ADDRESSES['host']} tcp dport {PROXIES_PORT} {verdict}")
    if not await_report(t, restarts):
        raise Violation("the test itself has failed", "the firewall has no effect")


@operation(weight=0)
def lose_node(t):
    """No other command works without the host, so this step also ends the fault."""
    t.require("edge" in t.cluster.names)
    pick_serving_app(t)
    how = t.pick("signal", ["SIGKILL", "SIGTERM", "SIGSTOP"])
    begin(t, None, lambda: None)
    take_down(t, "host", how)
    await_report(t, delay_s=PROXY_OUTLIVES_NODE_S)
    bring_back(t, "host", how)
    t.only_waits = True


@operation(weight=0)
def wait(t):
    t.require(t.alarms.outage)
    t.only_waits = True


def sleeps(t):
    app = t.driver.get("ada", f"apps/{SLEEPER}")
    if app["state"] != "sleeping":
        raise NotYet("an app does not sleep", app["state"], str(app["cause"]))


@operation(weight=0)
def let_app_sleep(t):
    t.require(SLEEPER not in t.alarms.owners)
    t.user, t.explicit = "ada", True
    t.send(["deploy", f"{ADDRESS}/plain:1", "--name", SLEEPER, "--sleep", "2s"])
    t.alarms.owners[SLEEPER] = t.user
    eventually(lambda: sleeps(t))
    t.last_checks.append(lambda began=time.monotonic(): check_sleep(t, began))


@operation(weight=0)
def wake_app(t):
    t.require(SLEEPER in t.alarms.owners)
    t.log(f"# a visitor wakes {SLEEPER}")
    failure = visit(SLEEPER, patience=120)
    if failure:
        raise Violation("a sleeping app does not wake", failure)
    eventually(lambda: sleeps(t))
    t.only_waits = True


def check_sleep(t, began):
    """The app has slept long enough for a false alert, and only visitors have woken it."""
    pause(t, began + LIMIT_S - time.monotonic())
    eventually(lambda: sleeps(t))
    complaints = t.alarms.findings("ada", SLEEPER)[1]
    if complaints:
        raise Violation("doctor reports a sleeping app", *complaints)
    log = t.driver.output("ada", "logs", SLEEPER).decode()
    if log.count("waking") != t.operations.count("wake_app"):
        raise Violation("an app wakes without a visitor", log)
