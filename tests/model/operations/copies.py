"""Rehearses a restore: `backup restore --as` starts a copy, which the step examines and then removes."""
import json
from copy import deepcopy

from failure import NotYet, Violation, eventually
from model import Model
from observer import Observation, Observer, program
from operations.backups import pick_backup, save
from prediction import describe, differences, plural
from turn import operation


def expected_copy(backup, name):
    """Has the names of the original."""
    app = deepcopy(backup.apps[name])
    app.schedules, app.collaborators, app.protection_s, app.public = {}, set(), 0, False
    app.max_loss_s, app.sync = 0, False
    app.reaches_database, app.follow = False, None
    app.stopped = app.stopped if app.is_project else set()  # a copy starts, except for its stopped services
    for service in app.services.values():
        service.ports = {}
    volumes = {volume: deepcopy(backup.volumes[volume]) for volume in app.volumes() & backup.volumes.keys()}
    copy = Model({}, {name: app}, volumes)
    copy.start_replicas()
    return copy


def observe_copy(t, name):
    shown, seen = t.driver.get(t.app.owner, f"apps/{name}"), Observation()
    if not shown["settled"] or shown["healthy"] != shown["desired"]:
        raise NotYet("a copy does not settle", json.dumps({**shown, "history": []}))
    observer = Observer(t.driver, {name: t.app.owner})
    observer.read_app(seen, shown)
    observer.read_volumes(seen, t.model.volumes)
    seen.facts.update({("port", name, each["process"], each["port"]): True for each in shown["published"]})
    return seen.facts


def compare_copy(t, name, expected, facts):
    """Returns the copy's volumes. Each stands for the volume that the original has at the same path."""
    wanted, names = expected.facts(), {name: t.app.name}
    for (kind, _, service, path), volume in facts.items():
        if kind == "mount" and volume in t.model.volumes:
            raise Violation("a copy mounts a volume that is not its own", f"{service}: {volume}")
        if kind == "mount":
            names[volume] = wanted.get((kind, t.app.name, service, path), volume)
    found = differences(wanted, {(kind, names.get(scope, scope), *rest): names[value] if kind == "mount" else value
                                 for (kind, scope, *rest), value in facts.items()})
    if len(set(names.values())) != len(names):
        raise Violation("a copy has two volumes in place of one", json.dumps(names))
    if found:
        raise Violation(f"the copy differs from the backup in the {plural(found[0][0][0])}",
                        *(f"{describe(key)}: expected {old}, found {new}" for key, old, new in found))
    return [scope for kind, scope, _, _ in facts if kind == "volume"]


def record_of(t, name):
    """Apps/Get is the only call that shows links."""
    result = t.driver.run(t.app.owner, ["rpc", "call", "--json", "fly.v1.Apps/Get", json.dumps({"name": name})])
    return result.value["status"]["app"] if result.code == 0 else None


def domains(t):
    return sorted((each["name"], each["app"]) for each in t.driver.run("admin", ["domains", "list", "--json"]).value)


def with_domain(t):
    """A domain exists only within this step, so the step makes a backup of its own, which no other step restores."""
    t.driver.output(t.app.owner, "domains", "add", t.app.name, f"{t.app.name}.test", "--no-https")
    t.log(f"# {t.app.name} has the domain {t.app.name}.test")
    save(t)
    return t.model.backups.pop()


@operation(weight=2)
def restore_copy(t):
    backup = pick_backup(t)
    app = t.app = backup.apps[t.pick("app", backup.apps)]
    # The model cannot tell a project that is stopped from one whose services are all stopped.
    t.require(not app.is_project or app.stopped != app.services.keys())
    t.require(not (app.name in t.model.apps and t.model.apps[app.name].follow))  # a poll may change its record
    has_domain = app.name in t.alarms.visitors and t.chance("domain", 3)
    backup = with_domain(t) if has_domain else backup
    name, expected, t.explicit = t.fresh(f"{app.name}-copy"), expected_copy(backup, app.name), True
    live = record_of(t, app.name), domains(t)
    t.send(["backup", "restore", "--app", app.name, "--from", backup.id, "--as", name])
    compare_copy(t, name, expected, eventually(lambda: observe_copy(t, name)))
    t.driver.output(app.owner, "env", "set", name, "COPY=1")  # nothing may return with the next release
    expected.apps[app.name].stopped = set()
    expected.start_replicas()
    volumes = compare_copy(t, name, expected, eventually(lambda: observe_copy(t, name)))
    if any(process.get("links") for process in record_of(t, name)["current"]["processes"]):
        raise Violation("a copy has links", json.dumps(record_of(t, name)))
    if (record_of(t, app.name), domains(t)) != live:
        raise Violation("a copy changes the live app or a domain", json.dumps(live),
                        json.dumps([record_of(t, app.name), domains(t)]))
    copy = expected.apps[app.name]
    for service in filter(copy.runs, copy.services):  # the model then finds the live app's files unchanged
        for path in copy.mounts(service):
            t.driver.output(app.owner, "exec", f"{name}/{service}", "--", *program(name), "write", f"{path}/own", name)
    t.driver.output(app.owner, "apps", "destroy", name, "--purge")
    for volume in volumes:
        eventually(lambda: t.driver.output(app.owner, "volume", "remove", volume, "--purge"))
    if has_domain:
        t.driver.output(app.owner, "domains", "remove", f"{app.name}.test")
