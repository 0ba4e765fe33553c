"""The operations on any app that exists."""
from copy import deepcopy

from cluster import USERS
from driver import Request
from model import SECRETS, VARIABLES, WHOLE_APP, Entry
from operations.programs import fits_replicas
from registry import IMAGE_VOLUME
from turn import operation


def pick_target(t):
    """Returns the service or WHOLE_APP, its spelling for flyrpc, and its field for the HTTP API."""
    service = t.pick("service", [WHOLE_APP, *t.app.services] if t.app.is_project else [WHOLE_APP])
    return service, f"{t.app.name}/{service}".rstrip("/"), {"process": service} if service else {}


def change_variable(t, command, names, value):
    app = t.pick_app()
    service, target, body = pick_target(t)
    present = {name for each, variables in app.variables.items() if service in (WHOLE_APP, each) for name in variables}
    name = t.pick("name", [name for name in names if value or name in present])
    app.set_variable(service, name, value)
    if service:
        app.stopped.discard(service)
    else:
        t.start_app()
    body.update({"set": {name: value}} if value else {"unset": [name]})
    t.roll_out([command, "set", target, f"{name}={value}"] if value else [command, "unset", target, name],
               Request("POST", f"apps/{app.name}/{command}", body))


@operation(weight=8)
def set_secret(t):
    change_variable(t, "secrets", SECRETS, t.fresh("hush"))


@operation(weight=3)
def unset_secret(t):
    change_variable(t, "secrets", SECRETS, None)


@operation(weight=3)
def set_variable(t):
    change_variable(t, "env", VARIABLES, t.fresh("value"))


@operation(weight=2)
def unset_variable(t):
    change_variable(t, "env", VARIABLES, None)


@operation(weight=4)
def scale(t):
    app = t.pick_app()
    name = t.pick("service", app.services)
    count = app.counts[name] = t.pick("count", [1, 1, 1, 2, 0] if name not in app.stopped else [1, 2])
    t.start_app(untouched=app.services.keys() - {name})
    if app.name == "cache" and set(app.services[name].mounts) == {IMAGE_VOLUME} and count > 1:
        app.detached = True
    elif count == 1 and t.user == app.owner:
        app.detached = False
    t.send(["scale", app.name, f"{name}={count}"],
           Request("POST", f"apps/{app.name}/scale", {"processes": {name: count}}),
           t.may_change() and fits_replicas(app))


@operation(weight=1)
def resize(t):
    app = t.pick_app()
    name = t.pick("service", app.services)
    size = app.memory[name] = t.pick("memory", [size for size in (64, 96) if size != app.memory.get(name)])
    t.start_app(untouched=app.services.keys() - {name})
    t.roll_out(["scale", app.name, "--process", name, "--memory", f"{size}MB"],
               Request("POST", f"apps/{app.name}/scale", {"process": name, "memory_mb": size}))


@operation(weight=2)
def switch_network(t):
    app = t.pick_app()
    app.release.network = "relayed" if app.release.network == "routed" else "routed"
    app.previous_deploy = app.number
    t.start_app()
    t.roll_out(["apps", "set", app.name, "--network", app.release.network])


def stop_or_start(t, verb):
    """Returns the names of the services."""
    service, target, _ = pick_target(t)
    t.only_history = True
    t.send([verb, target], not service and Request("POST", f"apps/{t.app.name}/{verb}"), t.may_change())
    return {service} if service else set(t.app.services)


@operation(weight=3)
def stop(t):
    app = t.pick_app()
    t.require(all(app.counts.values()))  # the stop of a service without replicas cannot be observed
    app.stopped |= stop_or_start(t, "stop")


@operation(weight=3)
def start(t):
    app = t.pick_app()
    t.require(app.stopped)
    app.stopped -= stop_or_start(t, "start")


def stored_releases(t, app):
    return [each["release"] for each in t.driver.get(app.owner, f"apps/{app.name}/releases")]


def earlier_release(t, app):
    """Chooses a release that the hosts still store, by the step that made it."""
    stored = stored_releases(t, app)
    numbers = {app.releases[each].step: each for each in stored if each in app.releases and each != app.number}
    return numbers[t.pick("release_of_step", numbers)]


def content(release):
    return {name: (service.image, service.ports) for name, service in release.services.items()}


def open_ports(app, ports):
    for name, port in ports:
        app.services[name].ports[port] = "public"


def allow_open_ports(t, ports):
    if ports:
        t.outcomes.append(deepcopy(t.model))
        open_ports(t.outcomes[-1].apps[t.app.name], ports)


def restore_release(app, number):
    """Volumes that were added later stay. Returns the ports that open again if only one deploy has followed the
    release, where the model cannot tell that."""
    undoes_deploy = number == app.previous_deploy == app.number - 1
    may_undo = all(content(later) == content(app.release) for each, later in app.releases.items() if each > number)
    release = deepcopy(app.releases[number])
    if not app.is_project:
        old, live = release.services["web"], app.services["web"]
        old.mounts, old.sizes = live.mounts | old.mounts, live.sizes | old.sizes
    replaced = app.services
    app.replace_release(release, rolls_back=True)
    closed = app.keep_audiences(replaced)
    open_ports(app, closed * undoes_deploy)
    app.previous_deploy = 0
    return closed * (may_undo and not undoes_deploy)


@operation(weight=8)
def rollback(t):
    app = t.pick_app()
    named = not (app.previous_deploy and t.chance("without_number", 2))
    number = earlier_release(t, app) if named else app.previous_deploy
    # After the restore of an older backup, only the services that return get the database's secret again.
    t.require(app.has_database or not app.releases[number].has_database)
    uncertain = restore_release(app, number)
    t.start_app()
    allow_open_ports(t, uncertain)
    t.roll_out(["rollback", app.name, *[number] * named],
               Request("POST", f"apps/{app.name}/rollback", {"release": number} if named else {}), fits_replicas(app))


@operation(weight=10)
def rollback_with_data(t):
    app = t.pick_app()
    t.require(app.upgrade and app.upgrade[0] in stored_releases(t, app))
    number, step, volumes = app.upgrade
    saved = {entry.name: entry.content for entry in t.model.trash if entry.automatic and entry.step == step}
    t.require(saved.keys() == set(volumes) and saved.keys() <= app.volumes() and not app.stopped)
    t.require(all(app.counts.values()))
    uncertain = restore_release(app, number)
    for name in volumes:
        t.model.replace_data(name, saved[name], automatic=True)
    t.model.trash = [entry for entry in t.model.trash if not (entry.automatic and entry.step == step)]
    allow_open_ports(t, uncertain)
    t.send(["rollback", app.name, number, "--with-data"],
           Request("POST", f"apps/{app.name}/rollback", {"release": number, "with_data": True}),
           t.user == app.owner and fits_replicas(app))


@operation(weight=4)
def share_or_unshare(t):
    app = t.pick_app()
    user = next(user for user in USERS if user != app.owner)
    adds = user not in app.collaborators
    app.collaborators ^= {user}
    if app.follow and app.follow.by == user:
        t.model.end_following(app)
    for backup in t.model.backups if not adds else ():
        if app.name in backup.apps:  # no restore may undo this
            backup.apps[app.name].collaborators.discard(user)
    t.send(["apps", "share" if adds else "unshare", app.name, user],
           Request("POST", f"apps/{app.name}/collaborators", {"add" if adds else "remove": [user]}),
           t.user == app.owner)


@operation(weight=2)
def destroy(t):
    app, purges = t.pick_app(), t.chance("purge", 6)
    del t.model.apps[app.name]
    app.follow = None
    if not purges:
        t.model.trash.append(Entry("app", app.name, app.owner, app))
    t.send(["apps", "destroy", app.name, *["--purge"] * purges],
           Request("DELETE", f"apps/{app.name}", {"purge": purges}), t.user == app.owner)


@operation(weight=2)
def restart_node(t):
    name, how = t.pick("node", t.cluster.names), t.pick("signal", ["SIGKILL", "SIGTERM"])
    t.require(t.cluster.can_start(name))
    t.log(f"# the node {name} gets {how}, and starts again")
    t.cluster.restart(name, how)
