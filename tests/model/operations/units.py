"""An app with its own database: a failover, and the commands that have the option --with-databases."""
import json

from failure import NotYet, Violation, eventually
from model import DATABASE
from observer import program
from operations.backups import restore_app, save
from operations.apps import destroy, share_or_unshare
from operations.protection import force_promotion, group_of
from turn import operation

ROW = "/var/lib/postgresql/data/row"


def pick_unit(t):
    names = [name for name, app in t.model.apps.items() if app.reaches_database]
    t.require(names)
    app = t.pick_app(*names)
    shown = t.driver.get(app.owner, f"apps/{app.name}")
    if shown["databases"] != [app.name + DATABASE]:
        raise Violation("an app does not have its database", json.dumps(shown["databases"]))
    return app, app.name + DATABASE


def run_with(t, other_operation, options):
    """Runs another operation for the app and the user of this step, and adds the options to its command."""
    send, random = t.send, t.random

    def send_with_options(words, request=None, allowed=True):
        if request and "--with-databases" in options:
            request.body["with_databases"] = True
        return send([*words, *options], request, allowed)
    t.chance("http", 3)
    t.send = send_with_options
    t.step["app"], t.random = t.app.name, None
    try:
        other_operation(t)
    finally:
        t.send, t.random = send, random


def pick_options(t):
    return [] if t.chance("alone", 3) else ["--with-databases"]


def show(t, name):
    return t.driver.get(t.app.owner, f"apps/{name}", 404)


def in_database(t, name, *words):
    result = t.driver.run(t.app.owner, ["exec", name, "--", *words])
    if result.code != 0:
        raise NotYet("a database does not run", result.text)


def write_row(t, name, text):
    eventually(lambda: in_database(t, name, *program(name), "write", ROW, text))


def expect_row(t, name, text):
    read = ["perl", "-e", f"open(my $file, '<', '{ROW}') or exit; print <$file>"]
    eventually(lambda: in_database(t, name, *read))
    found = t.driver.output(t.app.owner, "exec", name, "--", *read).decode()
    if found != text:
        raise Violation("a database has the wrong data", f"{name}: expected {text}, found {found}")


def expect_named(t, database):
    if database not in t.result.text:
        raise Violation("a command does not name the database that it leaves alone", t.result.text)


@operation(weight=0)
def share_unit(t):
    (app, database), options = pick_unit(t), pick_options(t)
    before = set(show(t, database)["collaborators"])
    run_with(t, share_or_unshare, options)
    expected = app.collaborators if options and not t.refused else before
    if set(show(t, database)["collaborators"]) != expected:
        raise Violation("a database has the wrong collaborators", json.dumps(show(t, database)))
    if not t.refused and expected != app.collaborators:
        expect_named(t, database)


@operation(weight=0)
def restore_unit(t):
    t.require(t.model.backup_settings)
    (_, database), options = pick_unit(t), pick_options(t)
    write_row(t, database, t.fresh("saved"))
    t.user = "admin"
    save(t)
    write_row(t, database, t.fresh("later"))
    t.step["backup_of_step"] = t.step["id"]
    run_with(t, restore_app, options)
    expect_named(t, database)
    expect_row(t, database, t.fresh("saved" if options else "later"))


@operation(weight=0)
def copy_unit(t):
    """The copy must reach its own database, and no other."""
    t.require(t.model.backup_settings)
    app, database = pick_unit(t)
    t.require(not app.stopped)
    name, t.explicit, t.user = t.fresh(f"{app.name}-copy"), True, "admin"
    write_row(t, database, t.fresh("saved"))
    save(t)
    write_row(t, database, t.fresh("later"))
    t.send(["backup", "restore", "--app", app.name, "--as", name, "--with-databases"])
    expect_row(t, name + DATABASE, t.fresh("saved"))
    expect_row(t, database, t.fresh("later"))
    units = [show(t, name), show(t, name + DATABASE)]
    if (units[0]["databases"], show(t, app.name)["databases"]) != ([name + DATABASE], [database]):
        raise Violation("a copy does not have its own database", json.dumps(units))
    t.driver.output(app.owner, "apps", "destroy", name, "--with-databases", "--purge")
    for volume in {volume for each in units for process in each["processes"] for volume in process["volumes"]}:
        eventually(lambda: t.driver.output(app.owner, "volume", "remove", volume, "--purge"))


@operation(weight=0)
def destroy_unit(t):
    """The model has no app for the database, so the step brings a destroyed one back."""
    (app, database), options = pick_unit(t), pick_options(t)
    write_row(t, database, t.fresh("kept"))
    run_with(t, destroy, [*options, "--yes"])
    is_destroyed = bool(options) and not t.refused
    if is_destroyed == bool((show(t, database) or {}).get("processes")):
        raise Violation("a database does not share the fate that the command states", t.result.text)
    if is_destroyed:
        t.driver.output(app.owner, "trash", "restore", database)
    elif not t.refused:
        expect_named(t, database)
    expect_row(t, database, t.fresh("kept"))


@operation(weight=0)
def fail_over_unit(t):
    """A promotion of the app's volume takes the database to the same host, with its data."""
    app, database = pick_unit(t)
    t.require(app.protection_s and not app.stopped)

    def has_one_group():
        groups = [group_of(t, volume) for volume in [*app.volumes(), database + "_data"]]
        if not all(groups) or len({(group["primary"], group["machine"]) for group in groups}) != 1:
            raise NotYet("an app and its database have different primaries or standbys", json.dumps(groups))
    eventually(has_one_group, 120)
    write_row(t, database, t.fresh("kept"))
    run_with(t, force_promotion, [])
    eventually(has_one_group, 120)
    expect_row(t, database, t.fresh("kept"))
