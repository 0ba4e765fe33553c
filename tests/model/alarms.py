"""Checks throughout a sequence that doctor and the webhook report what visitors see, and nothing else."""
import json
import re
import threading
import time
import traceback

from failure import NotYet, Violation, eventually
from visitors import Visitor, Webhook

LIMIT_S = 60  # an outage that has lasted so long must have been reported
GRACE_S = 5  # for the check itself; it grows with the load
BLIP_S = 10  # a shorter outage is part of an ordinary deploy
SLOW_STEP_S = 30  # a longer step may have kept a service down that visitors do not see
ECHO_S = 90  # an alert can arrive so long after its cause
REPEAT_S = 10  # between two checks of one outage


class Alarms:
    """A thread judges long outages, also while the player waits for a command. `check` raises what it has found."""

    def __init__(self, driver, owners):
        self.driver, self.owners = driver, dict(owners)
        self.webhook = Webhook()
        self.visitors = {}  # by app
        self.outage = None  # the fault that a step has caused, until it is repaired
        self.reported = {}  # by app: when its outage was last found to be reported
        self.causes = {}  # by app: the last time at which it had a cause for an alert
        self.step_began = time.monotonic()
        self.calls_checked = 0
        self.violation = None

    def start(self):
        self.driver.output("admin", "notify", "set", self.webhook.url)
        threading.Thread(target=self.patrol, daemon=True).start()

    def follow(self, apps):
        """`apps` are the responses of GET /v1/apps/NAME, which the model has confirmed."""
        serving = {name for name, app in apps.items() if web_service(app)}
        for name in self.visitors.keys() - serving:
            self.visitors.pop(name).leave()
        self.visitors.update({name: Visitor(name) for name in serving - self.visitors.keys()})

    def allow_alerts(self, names=None):
        self.causes.update(dict.fromkeys(names or self.owners, time.monotonic()))

    def key(self, name):
        return f"app:{self.owners[name]}/{name}"

    def statuses(self, name):
        """Of the app's events. A node that is killed during a call repeats the call with the same ID."""
        calls = [call for call in list(self.webhook.calls) if call["key"] == self.key(name)]
        if self.driver.cluster.restarted_at:
            calls = {call["id"]: call for call in calls}.values()
        return [call["status"] for call in calls]

    def findings(self, user, name):
        """Doctor's exit code, and its complaints that name the app."""
        result = self.driver.run(user, ["doctor", "--json"])
        found = result.value if isinstance(result.value, list) else []
        return result, [each["what"] for each in found if not each["ok"] and each["about"] == "apps" and
                        re.search(rf"(?<![\w-]){name}(?![\w-])", each["what"])]

    def require_report(self, name, user, *details):
        result, complaints = self.findings(user, name)
        if result.code != 1 or not complaints:
            raise NotYet("doctor misses an outage", *details, f"{user}: exit code {result.code}", result.text)
        if self.statuses(name)[-1:] != ["firing"]:
            raise NotYet("the webhook misses an outage", *details, *complaints, f"its calls: {self.statuses(name)}")

    def is_taken_offline(self, name):
        """The present step may have stopped or destroyed the app. The model checks that after the step."""
        status, app = self.driver.http(self.owners[name], "GET", f"apps/{name}")
        return (status == 404 or status == 200 and not web_service(app)) and not (self.outage and self.outage.strict)

    def judge(self, name, visitor):
        """A node that restarts counts failed requests anew, and sends no alert at first."""
        lasted_s = min(visitor.failing_for(), time.monotonic() - self.driver.cluster.restarted_at)
        if lasted_s >= LIMIT_S and not visitor.left.is_set() and not self.is_taken_offline(name):
            self.require_report(name, "admin", f"requests to {name} have failed for {visitor.failing_for():.0f} s:"
                                f" {visitor.failure}")
            self.reported[name] = time.monotonic()

    def patrol(self):
        try:
            while True:
                time.sleep(0.5)
                if self.driver.cluster.clocks.prevent_work:  # doctor cannot be asked either
                    self.allow_alerts()
                    continue
                if self.outage:
                    self.allow_alerts(self.outage.victims)
                for name, visitor in list(self.visitors.items()):
                    if visitor.failing_for() >= BLIP_S:
                        self.allow_alerts([name])
                    if time.monotonic() >= self.reported.get(name, 0) + REPEAT_S:
                        eventually(lambda: self.judge(name, visitor), GRACE_S)
        except Violation as violation:
            self.violation = Violation(violation.rule, *violation.details)
        except Exception:
            self.violation = Violation("the test itself has failed", traceback.format_exc())

    def check(self):
        if self.violation:
            raise self.violation
        calls = self.webhook.calls[self.calls_checked:]
        self.calls_checked += len(calls)
        for call in [call for call in calls if call["event"] == "app_down"]:
            name = call["key"].rpartition("/")[2]
            if name not in self.owners:  # a copy that lived for one step
                continue
            statuses = self.statuses(name)
            if statuses != (["firing", "resolved"] * len(statuses))[:len(statuses)]:
                raise Violation("the webhook is called twice", f"{name}: {statuses}")
            if call["status"] == "firing" and call["received"] > self.causes.get(name, -ECHO_S) + ECHO_S:
                raise Violation("the webhook reports an outage that visitors did not see", json.dumps(call))

    def note_step(self, is_ordinary):
        if not is_ordinary or time.monotonic() - self.step_began >= SLOW_STEP_S:
            self.allow_alerts()

    def await_visitors(self):
        """Every app that should serve does so."""
        def all_serve():
            self.check()
            for name, visitor in self.visitors.items():
                if visitor.failure:
                    raise NotYet("an app does not serve its visitors", f"{name}: {visitor.failure}")
        eventually(all_serve)

    def await_calm(self):
        """Each alert has its recovery."""
        def is_calm():
            self.check()
            for name in self.owners:
                if self.statuses(name)[-1:] == ["firing"]:
                    raise NotYet("the webhook misses a recovery", f"{name}: {self.statuses(name)}")
        self.await_visitors()
        eventually(is_calm, 2 * LIMIT_S)

    def await_recovery(self):
        """Ends the outage, which has been repaired. One that was reported has caused exactly two calls."""
        name, earlier = self.outage.app, self.outage.earlier_calls
        self.await_calm()
        self.outage = None
        if len(self.statuses(name)) > earlier + 2:
            raise Violation("the webhook is called twice", f"{name}: {self.statuses(name)[earlier:]}")
        complaints = self.findings("admin", name)[1]
        if any("is stopped" not in each and "is protected" not in each for each in complaints):
            raise Violation("doctor reports an outage that has ended", *complaints)


def web_service(app):
    """The process that should serve the app's name, or None."""
    return next((each for each in app["processes"] if each["web"] and each["desired"]), None)
