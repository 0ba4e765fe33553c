"""Plays one sequence on a new cluster, inside tests/runner/isolate.

Its argument is {"seed", "length"} or {"seed", "steps"}, optionally with a "variant". It prints a report.
Both are JSON.
A given step must apply, unless it is "optional", such as one that needs a snapshot which a busy host may skip.
"""
import importlib
import itertools
import json
import os
import sys
import time
import traceback
from pathlib import Path
from random import Random

from alarms import Alarms
from audiences import Prober
from cluster import USERS, Cluster
from driver import Driver
from failure import NotYet, Violation, eventually
from model import Model
from neighbors import check_neighbors
from observer import Observer
from prediction import check_trash, learn_releases, match
from registry import output_of
from routes import check_routes
from sources import Sources
from summary import check_summaries
from turn import OPERATIONS, Skip, Turn
from variants import DURING_CLOCK_ERROR, DURING_OUTAGE, VARIANTS

APPS = (("shop",), ("cache", "site"), ("shop", "cache"), ("shop", "site"))
# Each seed favours one group of operations, so that rare ones meet. A new operation need not be in any.
THEMES = (
    {"set_secret", "rename_service", "remove_service", "add_service", "edit_profile", "rollback"},
    {"back_up", "set_up_backups", "restore_app", "share_or_unshare", "stop"},
    {"edit_files", "remove_files", "write_file", "restore_from_trash", "rollback"},
    {"scale", "remove_volume", "edit_mounts", "set_ports_or_mounts", "destroy", "restore_from_trash"},
    {"edit_image", "deploy_image", "write_file", "rollback_with_data", "edit_ports"},
)


class Player:
    """The seed chooses the apps, their owners and the nodes, also when the steps are given."""

    def __init__(self, seed, variant, directory):
        self.seed, self.variant = seed, VARIANTS[variant]
        owners = {name: Random(f"{seed} {name}").choice(USERS) for name in APPS[seed % len(APPS)]}
        self.model, self.sources = Model(owners), Sources()
        self.cluster = Cluster(directory, seed % 3 in ((0,) if variant == "plain" else (0, 2)), self.variant)
        self.driver = Driver(self.cluster)
        self.observer = Observer(self.driver, owners)
        self.alarms = Alarms(self.driver, owners)
        self.last_checks = []  # functions that operations leave for the end of the sequence
        self.prober = Prober(self.driver, owners)
        self.steps, self.lines, self.operations, self.summaries = [], [], [], 0
        self.trash_ids, self.histories = set(), {}
        self.last_turn = None

    def log(self, line):
        self.lines.append(line)

    def wait_for_cluster(self):
        def has_host():
            machines = self.driver.get("admin", "machines")["machines"]
            if sum(bool(each.get("host")) for each in machines) < len(self.cluster.hosts):
                raise NotYet("the host is not ready", json.dumps(machines))
            self.driver.output("admin", "volume", "list")
            self.driver.output("admin", "trash", "list")
        eventually(has_host, 60)

    def begin(self):
        if len(self.cluster.hosts) > 1:
            self.cluster.form_quorum()
        self.wait_for_cluster()
        self.alarms.start()

    def play(self, step, random=None):
        """Returns whether the step has applied."""
        t, line_count = Turn(self, step, random), len(self.lines)
        self.last_turn = t
        self.steps.append(step)
        outage, self.alarms.step_began = self.alarms.outage, time.monotonic()
        if outage:
            outage.strict = False
        try:
            OPERATIONS[step["op"]][0](t)
        except Skip:
            del self.steps[-1], self.lines[line_count:]
            return False
        self.sources = t.sources
        if self.cluster.clocks.prevent_work:  # the check follows the correction
            self.operations.append(step["op"])
            self.model = t.model
        elif t.result or t.only_waits or step["op"] == "restart_node":
            self.operations.append(step["op"])
            self.check(t)
        elif self.alarms.outage and not outage:  # the next step meets the fault
            self.operations.append(step["op"])
        return True

    def check(self, t):
        def look():
            self.cluster.check()
            seen = self.observer.observe()
            return seen, match(t, seen)
        outage, is_ordinary = self.alarms.outage, not (t.unfinished or self.cluster.restarted)
        if self.cluster.restarted:
            self.wait_for_cluster()
            self.cluster.restarted = False
        if outage:
            eventually(outage.repair)
        seen, state = eventually(look)
        self.alarms.note_step(is_ordinary)
        self.alarms.follow(seen.apps)
        self.alarms.check()
        check_trash(t, state, seen, self.trash_ids)
        eventually(lambda: self.prober.check(state, self.alarms.owners.keys() - state.owners.keys()))
        eventually(lambda: check_routes(self.cluster.edge, state))
        eventually(lambda: check_neighbors(self.driver, state))
        learn_releases(t, state, seen)
        histories = {name: app["history"] for name, app in seen.apps.items()}
        name = t.app and t.app.name
        known = {(event["time"], event["text"]) for event in self.histories.get(name, [])}
        events = [event for event in histories.get(name, []) if (event["time"], event["text"]) not in known]
        self.summaries += check_summaries(t, state, events)
        self.model, self.trash_ids, self.histories = state, set(seen.trash), self.histories | histories
        if outage:
            self.alarms.await_recovery()

    def play_random(self, length):
        """The operations draw their own lots, so a new operation changes only the steps that it wins."""
        theme = THEMES[self.seed % len(THEMES)]
        weights = {name: weight * (5 if name in theme else 1) for name, (_, weight) in OPERATIONS.items()}
        usual = self.variant.weights or {name: weight for name, weight in weights.items() if weight}
        for number in itertools.count(1):
            if len(self.operations) >= length and not self.alarms.outage:
                return
            weights = DURING_OUTAGE if self.alarms.outage else usual
            if self.cluster.clocks.prevent_work:
                weights = DURING_CLOCK_ERROR
            randoms = {name: Random(f"{self.seed} {number} {name}") for name in weights}
            for name in sorted(weights, key=lambda each: randoms[each].expovariate(weights[each])):
                if self.play({"id": number, "op": name}, randoms[name]):
                    break

    def recover_all(self):
        """Restores what is left in the trash, and starts all services, which shows their secrets."""
        def play(op, **choices):
            return self.play({"id": self.steps[-1]["id"] + 1, "op": op, **choices})

        def start_all():
            for app in list(self.model.apps.values()):
                for service in [name for name, count in app.counts.items() if count == 0]:
                    play("scale", app=app.name, service=service)
                play("start", app=app.name)
        play("correct_clocks")
        start_all()
        for entry in list(self.model.trash):
            if entry.kind == "app":
                play("destroy", app=entry.name, purge=True)
            play("restore_from_trash", entry=f"{entry.kind} {entry.name} of step {entry.step}", new_name=True)
            start_all()

    def finish(self):
        if self.alarms.outage:
            self.play({"id": self.steps[-1]["id"] + 1, "op": "wait"})
        for check in self.last_checks:
            check()
        self.alarms.await_calm()


def main():
    importlib.import_module("operations")
    order = json.loads(sys.argv[1])
    variant = order.get("variant", "plain")
    # Memory makes the many syncs cheap. No step cuts the power.
    directory = Path(os.environ["TMPDIR"]) / "m"
    directory.mkdir()
    output_of("mount", "-t", "tmpfs", "-o", "size=6G,mode=755", "model", directory)
    player, report = Player(order["seed"], variant, directory), {}
    try:
        player.begin()
        if "steps" in order:
            report["skipped"] = [step for step in order["steps"] if not player.play(step) and not step.get("optional")]
        else:
            player.play_random(order["length"])
            player.recover_all()
        player.finish()
    except Violation as violation:
        report.update(rule=violation.rule, details=violation.details)
    except Exception:
        report.update(rule="the test itself has failed", details=[traceback.format_exc()])
    if "rule" in report:
        result = player.last_turn and player.last_turn.result
        report.update(output=result.text if result else "", log=player.cluster.log("host").splitlines()[-25:])
    json.dump({**report, "seed": player.seed, "variant": variant, "steps": player.steps, "lines": player.lines,
               "operations": player.operations, "summaries": player.summaries}, sys.stdout)


if __name__ == "__main__":
    main()
