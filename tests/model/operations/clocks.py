"""Wrong clocks, their correction, and a year that passes."""
import json
import shutil
import time
from datetime import datetime

from clocks import DAY_S
from failure import NotYet, Violation, eventually
from operations.backups import back_up
from registry import PROGRAM
from turn import operation
from visitors import visit

ERRORS_S = {"200 days ahead": 200 * DAY_S, "300 days ahead": 300 * DAY_S, "two years ahead": 730 * DAY_S,
            "two years back": -730 * DAY_S}
QUEUE = "minutes"
RECENT_S = 600
SWEEP_S = 65  # nodes look for expired data once a minute
SEASON_S = 122 * DAY_S  # a node renews its credential within two of these


def read(t, *words):
    return json.loads(t.driver.output("admin", *words, "--json"))


def seconds_until(t, text):
    return datetime.fromisoformat(text).timestamp() - t.cluster.clocks.now()


def prepare(t):
    """A schedule and a backup from before the clocks change."""
    t.driver.output("admin", "work", "cron", QUEUE, "tick", "* * * * *", "--data", "tick")
    if not t.model.backup_settings:
        back_up(t)


def has_run(t):
    """Cancels the jobs that wait, because the schedule submits no other meanwhile."""
    jobs = read(t, "work", "list", QUEUE, "--status", "pending")
    for job in jobs:
        t.driver.output("admin", "work", "cancel", job["id"])
    return jobs


def check_deploy(t):
    """The app lives only within this step, and has a replica on each host."""
    name, source = t.fresh("site-probe"), t.cluster.directory / "probe"
    source.mkdir(exist_ok=True)
    shutil.copy(PROGRAM, source)
    result = t.driver.run("admin", ["deploy", source, "--name", name, "--count", len(t.cluster.hosts), "--", "perl",
                                    PROGRAM.name, "serve"])
    if result.code != 0:
        raise Violation("a deploy fails after a change of the clocks", result.text)

    def serves():
        if failure := visit(name):
            raise NotYet("a new app does not serve after a change of the clocks", failure)
    eventually(serves)
    t.driver.output("admin", "apps", "destroy", name, "--purge")


def check_backup(t):
    back_up(t)
    backups, status = read(t, "backup", "list"), read(t, "backup", "status")
    newest, listed = backups[0], {each["id"] for each in backups}
    if lost := [backup.id for backup in t.model.backups if backup.id not in listed]:
        raise Violation("a backup is lost after a change of the clocks", *lost)
    if any(abs(seconds_until(t, each)) > RECENT_S for each in (newest["time"], status["last"]["started_at"])):
        raise Violation("the newest backup has a wrong date", json.dumps(newest), json.dumps(status))
    if seconds_until(t, status["next_at"]) > status["settings"]["interval_s"]:
        raise Violation("the next backup is late", json.dumps(status))


def check_recovery(t):
    """The step's check of the model follows."""
    def runs():
        if not any(abs(seconds_until(t, job["put_at"])) < RECENT_S for job in has_run(t)):
            raise NotYet("a schedule stops after a change of the clocks", json.dumps(read(t, "work", "cron")))
    t.cluster.clocks_changed()
    t.wait_for_cluster()
    eventually(lambda: has_run(t))
    check_deploy(t)
    check_backup(t)
    eventually(runs, 150)


@operation(weight=0)
def set_clocks(t):
    """If all clocks are wrong, so is that of the users' machine."""
    clocks = t.cluster.clocks
    t.require(clocks.shiftable and not clocks.are_wrong)
    node, error = t.pick("node", ["all", "all", *t.cluster.names]), t.pick("error", [*ERRORS_S, "1970"])
    prepare(t)
    clocks.valid_s = min(seconds_until(t, each["credential_expires_at"]) for each in read(t, "members")) - DAY_S
    t.log(f"# the clock of {node}: {error}")
    clocks.set(clocks.errors if node == "all" else [node], ERRORS_S.get(error, DAY_S - int(clocks.now())))
    t.cluster.clocks_changed()
    t.only_waits = True


@operation(weight=0)
def keep_wrong_clocks(t):
    t.require(t.cluster.clocks.are_wrong)
    t.log(f"# the clocks stay wrong for {SWEEP_S} seconds")
    time.sleep(SWEEP_S)
    t.only_waits = True


@operation(weight=0)
def correct_clocks(t):
    clocks = t.cluster.clocks
    t.require(clocks.are_wrong)
    t.log("# the clocks are corrected")
    clocks.set(clocks.errors, 0)
    check_recovery(t)


@operation(weight=0)
def let_year_pass(t):
    """The nodes restart in each season, because they look at their credentials only once an hour."""
    def are_renewed():
        members = read(t, "members")
        if any(seconds_until(t, each["credential_expires_at"]) < SEASON_S + DAY_S for each in members):
            raise NotYet("a node does not renew its credential", json.dumps(members))

    def trash_is_empty():
        if entries := [each for each in t.driver.get("admin", "trash")["entries"] if each["id"] in expired]:
            raise NotYet("the trash keeps an entry for a year", json.dumps(entries))
    t.require(t.cluster.clocks.shiftable and not t.cluster.clocks.are_wrong)
    prepare(t)
    t.log("# a year passes")
    for _ in range(3):
        for name in t.cluster.names:
            t.cluster.stop(name, "SIGTERM")
        t.cluster.clocks.let_pass(SEASON_S)
        t.cluster.start_all()
        t.cluster.clocks_changed()
        eventually(are_renewed, 60)
    expired, t.model.trash = {entry.id for entry in t.model.trash}, []
    eventually(trash_is_empty, 2 * SWEEP_S)
    check_recovery(t)
