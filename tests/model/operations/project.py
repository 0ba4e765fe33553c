"""Edits and deploys the Compose project."""
import functools
import json
from copy import deepcopy

from driver import Request
from failure import Violation
from model import SECRETS, UPLOADS, WHOLE_APP, App, Entry, Service, derived_volume
from operations.audience import choose_public
from sources import CONFIG, PORTS, PROFILE, check_out, pack
from turn import operation

NAMES = ("web", "db", "jobs", "front", "store", "mail")
VOLUMES = ("rows", "queue", "shared")
EDITS = {}  # functions by name


def begin_deploy(t, name):
    """Chooses who deploys the app, and returns the app, which may be new."""
    t.require(name in t.model.owners)
    if name in t.model.apps:
        return t.pick_app(name)
    t.user = t.model.owners[name]
    t.app = t.model.apps[name] = App(name, t.user)
    return t.app


def add_secret(t, words, body):
    name = t.pick("secret", [None] * 10 + list(SECRETS))
    if name:
        t.app.set_variable(WHOLE_APP, name, t.fresh("hush"))
        words += ["--secret", f"{name}={t.fresh('hush')}"]
        body["secrets"] = {name: t.fresh("hush")}


def finish_deploy(t, words, body, files, crashes, allowed=True):
    """`words` or `body` None: flyrpc or the HTTP API has no such deploy. `files` None: the source is an image."""
    archive = b""
    public = t.pick("public", [None] * 8 + [True, True, False])
    if public is not None:
        option, may_choose = choose_public(t, public, {} if body is None else body)
        words, allowed = words and [*words, *option], allowed and may_choose
    if files:
        check_out(t.cluster.directory / t.app.name, files)
        archive = pack(t.cluster.directory / t.app.name)
    request = body is not None and Request("POST", "apps", {"name": t.app.name, **body,
                                                            **({"archive_size": len(archive)} if files else {})},
                                           archive)
    words = words and ["deploy", *words, "--name", t.app.name]
    if words and allowed and t.may_release() and t.chance("plan", 4):
        t.plan = t.command([*words, "--plan"])
        t.expect(True)
    expect_deploy(t)
    t.roll_out(words, request, allowed, crashes)


def expect_deploy(t):
    """After the app has got its new release."""
    old = t.before.apps.get(t.app.name)
    t.app.previous_deploy = t.app.number if differs_in_code(old, t.app) else 0
    expect_snapshots(t, old, t.app)


def expect_snapshots(t, old, new):
    """Predicts the snapshots of the plain case: one running service changes its image, and shares no volume."""
    upgraded = [name for name in new.services.keys() & (old.services if old else ())
                if new.services[name].image != old.services[name].image]
    if len(upgraded) != 1 or not old.runs(upgraded[0]) or old.mounts(upgraded[0]) != new.mounts(upgraded[0]):
        return
    volumes = sorted(old.mounts(upgraded[0]).values())
    others = {volume for app in (old, new) for name in app.services.keys() - upgraded
              for volume in app.mounts(name).values()}
    if volumes and others.isdisjoint(volumes):
        new.upgrade = old.number, t.step["id"], volumes
        t.model.trash += [Entry("snapshot", name, new.owner, deepcopy(t.model.volumes[name]), automatic=True)
                          for name in volumes]


def differs_in_code(old, new):
    def code(app):
        return {name: (service.image, service.files, service.uploads) for name, service in app.services.items()}
    return old is not None and code(old) != code(new)


@operation(weight=4)
def deploy_project(t):
    app, words, body = begin_deploy(t, "shop"), ["shop"], {}
    profile = t.pick("profile", [None] * 3 + [True, False] * any(s.optional for s in t.sources.services.values()))
    if profile:
        words, body = [*words, "--profile", PROFILE], {"profiles": [PROFILE]}
    elif profile is False:
        words += ["--unset", "profile"]
    app.replace_project(t.sources, app.release.profile if profile is None else profile)
    add_secret(t, words, body)
    crashing = t.pick("crashing", [None] * 25 + [name for name in app.services if app.runs(name)])
    if crashing:
        t.log(f"# this version of {crashing} exits at its start")
    files = t.sources.project_files(crashing, app.name not in t.before.apps)
    finish_deploy(t, words, None if profile is False else body, files, bool(crashing))


@operation(weight=0)
def edit_kept_files(t):
    """The dashboard's editor, and its redeploy without an edit. The user's own directory stays as it is."""
    app = t.pick_app("shop")
    source, sources = t.driver.get(app.owner, "apps/shop/source"), deepcopy(app.release.sources)
    if (source["kind"] == "files") != bool(sources):
        raise Violation("a release has another kind of source than the model", json.dumps(source))
    t.require(sources)
    kept, before = {file["path"]: file["text"] for file in source["files"]}, sources.project_files()
    if "compose.yaml" not in kept or any(before.get(path) != text for path, text in kept.items()):
        raise Violation("a release keeps other files than its own", json.dumps(kept), json.dumps(before))
    name = t.pick("edit", ["edit_environment", "rename_service", "edit_image", "edit_ports", None])
    if name:
        t.log("# edit: " + EDITS[name](t, sources.services))
    edits = {path: text for path, text in sources.project_files().items() if text != before[path]}
    app.replace_project(sources, app.release.profile)
    expect_deploy(t)
    t.roll_out([], Request("POST", "apps", {"name": "shop", "source_version": source["version"], "edits": edits}))


def edit(weight):
    """Registers a function that edits the project and describes the edit. Most edits are deployed at once."""
    def register(function):
        EDITS[function.__name__] = function

        @operation(weight)
        @functools.wraps(function)
        def edit_and_deploy(t):
            t.require("shop" in t.model.owners)
            t.log("# edit: " + function(t, t.sources.services))
            if not t.chance("deploy_later", 4):
                deploy_project(t)
    return register


def pick_service(t, services):
    name = t.pick("service", services)
    return name, services[name]


def unused_names(services):
    return [name for name in NAMES if name not in services]


@edit(weight=2)
def add_service(t, services):
    t.require(len(services) < 3)
    name, volume = t.pick("name", unused_names(services)), t.pick("volume", [None, *VOLUMES])
    services[name] = Service(t.pick("image", ["plain:1", "plain:1", "store:1"]),
                             mounts={f"/m/{volume}": f"shop_{volume}"} if volume else {})
    return f"add the service {name}: {services[name].image}, volume {volume}"


@edit(weight=2)
def remove_service(t, services):
    name, _ = pick_service(t, services)
    del services[name]
    t.require(not all(service.optional for service in services.values()))
    return f"remove the service {name}"


@edit(weight=3)
def rename_service(t, services):
    old, new = t.pick("service", services), t.pick("name", unused_names(services))
    services[new] = services.pop(old)
    return f"rename the service {old} to {new}"


@edit(weight=1)
def edit_profile(t, services):
    name, service = pick_service(t, services)
    service.optional = not service.optional
    t.require(not all(each.optional for each in services.values()))
    return f"{name} is {'' if service.optional else 'not '}in the profile {PROFILE}"


@edit(weight=2)
def edit_image(t, services):
    name, service = pick_service(t, services)
    repository, _, tag = service.image.partition(":")
    service.image = f"{repository}:{3 - int(tag)}"
    return f"{name} has the image {service.image}"


@edit(weight=3)
def edit_mounts(t, services):
    name, service = pick_service(t, services)
    path = t.pick("path", [UPLOADS, CONFIG, *(f"/m/{volume}" for volume in VOLUMES)])
    mounts = service.files if path == CONFIG else service.mounts
    if path in mounts:
        del mounts[path]
        return f"{name} does not mount {path}"
    t.require(path != UPLOADS or not any(path in each.mounts for each in services.values()))
    mounts[path] = derived_volume("shop_dir/uploads") if path == UPLOADS else path.replace("/m/", "shop_")
    return f"{name} mounts {path}"


@edit(weight=2)
def edit_ports(t, services):
    name, service = pick_service(t, services)
    port, audience = t.pick("port", PORTS["shop"]), t.pick("audience", ["local", "public", None])
    for each in services.values():
        each.ports.pop(port, None)
    if audience:
        service.ports[port] = audience
    return f"{name} publishes port {port} as {audience}" if audience else f"no service publishes port {port}"


@edit(weight=2)
def edit_environment(t, services):
    name, service = pick_service(t, services)
    service.environment = {} if t.chance("without_log", 3) else {"LOG": t.fresh("file")}
    service.fills = t.chance("fills", 2)
    return f"{name} has the environment {service.environment}" + " and a URL with ${TOKEN}" * service.fills


@edit(weight=4)
def edit_files(t, _):
    path = t.pick("file", ["a", "b", "c", "photos/d", "config"])
    if path == "config":
        t.sources.config = t.fresh("config")
        return f"./config contains {t.sources.config}"
    t.sources.uploads[path] = t.fresh("project")
    return f"./uploads/{path} contains {t.fresh('project')}"


@edit(weight=3)
def remove_files(t, _):
    """A fresh checkout may lack all of the files."""
    path = t.pick("file", [*t.sources.uploads, "*"])
    t.sources.uploads = {each: text for each, text in t.sources.uploads.items() if path not in (each, "*")}
    return f"remove ./uploads/{path}"
