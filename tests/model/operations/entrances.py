"""An owner, a collaborator and a stranger reuse names, add entrances and get removed. See neighbors.py."""
from failure import NotYet, Violation, eventually
from neighbors import NAMES, PEOPLE, PORTS, Neighbor
from registry import ADDRESS
from turn import operation


def pick_neighbor(t):
    """Chooses an app, and who acts on it."""
    app = t.model.neighbors[t.pick("app", t.model.neighbors)]
    t.user, t.explicit = t.pick("user", [app.owner] * 3 + [*app.collaborators] * 3 + list(PEOPLE)), True
    return app


def may_change(t, app):
    return t.user == app.owner or t.user in app.collaborators


def begin_release(t, app):
    number = t.driver.get(app.owner, f"apps/{app.name}")["release"]
    app.earlier = number, set(app.links), app.is_open, app.published_by


def deploy(t, app, *options, allowed):
    t.send(["deploy", f"{ADDRESS}/plain:1", "--name", app.name, "--env", f"WHO={app.owner}", *options], allowed=allowed)


def keeper_of(model, name):
    """The user whose trash keeps the name; None: it is free."""
    return next((app.owner for app in model.trashed_neighbors if app.name == name), None)


@operation(weight=0)
def take_name(t):
    name = t.pick("app", [name for name in NAMES if name not in t.model.neighbors])
    t.user, t.explicit = t.pick("user", PEOPLE), True
    app = t.model.neighbors[name] = Neighbor(name, t.user, is_open=t.chance("open", 2))
    keeper = keeper_of(t.model, name)
    deploy(t, app, "--private", *["--open"] * app.is_open, allowed=keeper in (None, t.user))
    if t.refused and f"trash of the user {keeper}" not in t.result.text:
        raise Violation("a refusal does not say who keeps the name", t.result.text)


@operation(weight=0)
def link_or_unlink(t):
    app = pick_neighbor(t)
    name = t.pick("target", [name for name in NAMES if name != app.name])
    adds = name not in app.links
    begin_release(t, app)
    app.links ^= {name}
    if adds:
        app.link_owners[name] = t.model.neighbors.get(name, app).owner
    deploy(t, app, "--link" if adds else "--unlink", name, allowed=t.user == app.owner if adds else may_change(t, app))


@operation(weight=0)
def open_or_close(t):
    app = pick_neighbor(t)
    begin_release(t, app)
    app.is_open = not app.is_open
    deploy(t, app, *(["--open"] if app.is_open else ["--unset", "open"]),
           allowed=t.user == app.owner if app.is_open else may_change(t, app))


def notices(t, app):
    return [call["summary"] for call in t.alarms.webhook.calls
            if call["event"] == "entrance_added" and call["key"].startswith(f"entrance:{app.owner}/{app.name}/")]


@operation(weight=0)
def publish_or_hide(t):
    app = pick_neighbor(t)
    begin_release(t, app)
    app.published_by = "" if app.published_by else t.user
    options = ["--unset", "private", "--publish", f"{PORTS[app.name]}:8080"] if app.published_by else ["--private"]
    earlier = len(notices(t, app))
    deploy(t, app, *options, allowed=may_change(t, app))

    def is_notified():
        if not any(t.user in text for text in notices(t, app)[earlier:]):
            raise NotYet("the webhook does not hear that a collaborator has opened an app")
    if app.published_by not in ("", app.owner) and not t.refused:
        eventually(is_notified, 90)


@operation(weight=0)
def roll_neighbor_back(t):
    """Later links stay, a removed link returns with its owner, and --open does not return."""
    app = pick_neighbor(t)
    t.require(app.earlier and app.earlier[3] == app.published_by)
    number, links, was_open, _ = app.earlier
    allowed = t.user == app.owner or (may_change(t, app) and links <= app.links)
    app.links, app.is_open, app.earlier = app.links | links, app.is_open and was_open, ()
    t.send(["rollback", app.name, number], allowed=allowed)


@operation(weight=0)
def share_neighbor(t):
    """The removal of a collaborator names the entrances that this user has added."""
    app = pick_neighbor(t)
    user = t.pick("collaborator", [user for user in PEOPLE if user != app.owner])
    adds = user not in app.collaborators
    app.collaborators ^= {user}
    result = t.send(["apps", "share" if adds else "unshare", app.name, user], allowed=t.user == app.owner)
    if not adds and not t.refused:
        named = {entry["kind"] for entry in result.value["entrances"]}
        if named != ({"name", "domain", "stable_port", "host_port", "published_port"} if app.published_by == user
                     else set()):
            raise Violation("unshare does not name the user's entrances", result.text)


@operation(weight=0)
def destroy_neighbor(t):
    app, purges = pick_neighbor(t), t.chance("purge", 2)
    t.require(purges or keeper_of(t.model, app.name) is None)  # a name then identifies one entry
    del t.model.neighbors[app.name]
    t.model.trashed_neighbors += [app] * (not purges)
    t.send(["apps", "destroy", app.name, *["--purge"] * purges], allowed=t.user == app.owner)


def take_trashed(t):
    apps = {app.name: app for app in t.model.trashed_neighbors}
    app = apps[t.pick("app", apps)]
    t.model.trashed_neighbors.remove(app)
    t.user, t.explicit = app.owner, True
    return app


@operation(weight=0)
def purge_neighbor(t):
    t.send(["trash", "empty", take_trashed(t).name])


@operation(weight=0)
def restore_neighbor(t):
    """The app returns with its entrances, and the command names them."""
    app = take_trashed(t)
    t.require(app.name not in t.model.neighbors)
    t.model.neighbors[app.name], app.earlier = app, ()
    text = t.send(["trash", "restore", app.name]).text
    wanted = [*["--open"] * app.is_open, *[f"port {PORTS[app.name]}/tcp"] * bool(app.published_by), *app.links]
    lines = [line.partition("connected again")[2] for line in text.splitlines()]
    if not all(any(each in line for line in lines) for each in wanted):
        raise Violation("a restore does not name the entrances that return", text)
