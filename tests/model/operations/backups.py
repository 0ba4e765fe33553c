"""Backups, which an admin makes and restores."""
import sys
from copy import deepcopy
from pathlib import Path

from failure import Violation
from model import App, Backup
from registry import output_of
from turn import operation

DEFAULTS = {"every": "24h", "keep-last": 3, "keep-daily": 7, "keep-weekly": 4, "keep-monthly": 6}
CHOICES = {"every": ["12h", "48h"], "keep-last": [200, 300], "keep-daily": [0, 10], "keep-weekly": [0, 9]}


@operation(weight=1)
def set_up_backups(t):
    """No backup is ever old enough for pruning."""
    t.user, t.explicit, repository = "admin", True, t.cluster.directory / "repository"
    is_first = not t.model.backup_settings
    option = "keep-last" if is_first else t.pick("option", CHOICES)
    value = t.pick("value", CHOICES[option])
    t.model.backup_settings = (t.model.backup_settings or DEFAULTS) | {option: value}
    names_repository = is_first or t.chance("names_repository", 2)
    if is_first:
        output_of(sys.executable, Path(__file__).parents[2] / "e2e/lib/quick_repository.py", repository, "hush-restic")
        t.cluster.hand_over(repository)
    t.send(["backup", "setup", *[repository] * names_repository, f"--{option}", value])
    if is_first:  # otherwise the schedule would begin one in the middle of a later step
        save(t)


def save(t):
    made = t.send(["backup", "now"]).value["backup"]
    t.model.backups.append(Backup(deepcopy(t.model.apps), deepcopy(t.model.volumes), t.step["id"], made))


@operation(weight=1)
def back_up(t):
    t.user = "admin"
    if t.model.backup_settings:
        save(t)
    else:
        set_up_backups(t)


def pick_backup(t):
    t.user = "admin"
    backups = {backup.step: backup for backup in t.model.backups}
    backup = deepcopy(backups[t.pick("backup_of_step", backups)])
    for name, app in backup.apps.items():  # no restore over an app widens an audience
        if name in t.model.apps:
            app.keep_audiences(t.model.apps[name].services)
    return backup


@operation(weight=1)
def restore_volume(t):
    backup = pick_backup(t)
    name = t.pick("volume", backup.volumes)
    t.model.replace_data(name, backup.volumes[name])
    t.app = App("", backup.volumes[name].owner)
    t.send(["backup", "restore", "--volume", name, "--from", backup.id, "--yes"])


def break_off(t, words, volume):
    """Kills the restore when it begins to write the volume. The app must not start on a mix of two backups."""
    trap = t.cluster.directory / "trap"
    trap.write_text(volume + "\n")
    t.log(f"# the restore is killed when it writes {volume}")
    if t.command(words).code == 0:
        raise Violation("a killed restore reports success", t.result.text)
    trap.unlink()
    (t.cluster.directory / "verified").rmdir()
    if t.chance("restart", 2):
        t.log("# the node host is killed and started again")
        t.cluster.restart("host", "SIGKILL")
        t.wait_for_cluster()
    if t.command(["start", t.app.name]).code == 0:
        raise Violation("a partly restored app starts", t.result.text)


@operation(weight=3)
def restore_app(t):
    backup = pick_backup(t)
    app = t.app = backup.apps[t.pick("app", backup.apps)]
    live, volumes = t.model.apps.get(app.name), sorted(app.volumes() & backup.volumes.keys())
    t.model.apps[app.name] = app
    app.forget_releases()
    for name in volumes:
        t.model.replace_data(name, backup.volumes[name])
    if live and live.route:
        app.route = live.route
    elif app.route:  # a restore refuses a domain that has had a later password
        t.require(app.route.step == t.model.route_steps[app.name])
        t.model.last_routes[app.name] = app.route
    if live:  # access, the followed branch and stops are today's decisions
        app.collaborators, app.releases, app.public = live.collaborators, live.releases, live.public
        app.protection_s, app.max_loss_s, app.follow = live.protection_s, live.max_loss_s, live.follow
        app.sync = live.sync
        app.stopped = live.stopped & app.services.keys()
        if live.stopped == live.services.keys():  # the user has stopped either the app or each service
            t.may_stay_stopped = app.services.keys() - app.stopped
    elif app.collaborators or app.follow:  # the history may be too short to show that they still had access
        t.outcomes.append(deepcopy(t.model))
        t.outcomes[-1].apps[app.name].collaborators, t.outcomes[-1].apps[app.name].follow = set(), None
        if app.follow:  # a later commit would replace the restored release at once
            t.cluster.private.set_branch(app.name, app.follow.branch, app.follow.commit)
    words = ["backup", "restore", "--app", app.name, "--from", backup.id]
    if len(volumes) > 1 and t.cluster.user == "root" and t.chance("break_off", 3):
        t.plan, t.only_plan = t.command([*words, "--dry-run"]), True
        planned = [each.split()[1] for each in t.plan.value["planned"] if each.startswith("volume ")]
        break_off(t, [*words, "--yes"], planned[-1])
        t.send([*words, "--skip-existing"])
    else:
        t.send([*words, "--yes"])
