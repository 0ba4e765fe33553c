"""The services' own writes, the removal of volumes, and the trash."""
from driver import Request
from model import Entry, Volume
from observer import program
from turn import operation


@operation(weight=10)
def write_file(t):
    app = t.pick_app()
    service = t.pick("service", [name for name in app.services if app.runs(name)])
    path = t.pick("path", app.mounts(service))
    files, name = t.model.volumes[app.mounts(service)[path]].files, t.pick("file", ["own", "a", "b"])
    if name in files and t.chance("delete", 4):
        del files[name]
        action = ["delete", f"{path}/{name}"]
    else:
        files[name] = t.fresh("written")
        action = ["write", f"{path}/{name}", files[name]]
    t.explicit = True
    if action[0] == "write" and app.name != "site" and t.chance("cp", 3):
        (t.cluster.directory / "copied").write_text(files[name])
        t.send(["cp", "copied", f"{app.name}/{service}:{path}/{name}"], allowed=t.may_change())
        return
    t.send(["exec", f"{app.name}/{service}", "--", *program(app.name), *action], allowed=t.may_change())


@operation(weight=3)
def remove_volume(t):
    mounted = {volume for app in t.model.apps.values() for volume in app.volumes()}
    name = t.pick("volume", [name for name in t.model.volumes for _ in range(1 if name in mounted else 4)])
    volume, purges = t.model.volumes.pop(name), t.chance("purge", 6)
    t.pick_user(volume.owner)
    t.model.trash = [entry for entry in t.model.trash if not (purges and entry.automatic and entry.name == name)]
    if not purges:
        t.model.trash.append(Entry("volume", name, volume.owner, volume))
    t.explicit = True
    t.send(["volume", "remove", name, *["--purge"] * purges], allowed=t.user == volume.owner and name not in mounted)


def take_entry(t):
    """Takes an entry out of the model's trash, and chooses who acts on it."""
    entries = {f"{entry.kind} {entry.name} of step {entry.step}": entry for entry in t.model.trash}
    entry = entries[t.pick("entry", entries)]
    t.model.trash.remove(entry)
    t.pick_user(entry.owner)
    t.emptied = [entry.id]
    return entry


def restore_app(t, entry):
    """The volumes that were removed after the app return with it. Earlier releases do not."""
    app = t.app = t.model.apps[entry.name] = entry.content
    app.forget_releases()
    # The cluster keeps only the latest version of a domain, and none after its removal.
    t.require(not app.route or t.model.last_routes.get(app.name) == app.route)
    for name in app.volumes() - t.model.volumes.keys():
        later = [each for each in t.model.trash
                 if (each.kind, each.name) == ("volume", name) and each.step > entry.step]
        if later:
            t.model.trash.remove(later[-1])
            t.model.volumes[name] = later[-1].content
    stopped, app.stopped = app.stopped, set()
    t.model.start_replicas()
    app.stopped = stopped


@operation(weight=6)
def restore_from_trash(t):
    entry, volumes = take_entry(t), t.model.volumes
    is_free, name = entry.name not in (t.model.apps if entry.kind == "app" else volumes), None
    if entry.kind == "files":
        is_free = not is_free and not entry.content.keys() & volumes[entry.name].files.keys()
    needs_name = entry.kind in ("snapshot", "database", "written") or (entry.kind == "files" and not is_free)
    if entry.kind != "app" and (t.chance("new_name", 4) or needs_name):
        name, is_free = t.fresh("copy"), True
    if entry.kind == "app":
        restore_app(t, entry)
    elif entry.kind in ("volume", "snapshot"):
        volumes[name or entry.name] = entry.content
    else:
        volumes.setdefault(name or entry.name, Volume(entry.owner)).files.update(entry.content)
    t.explicit = entry.kind != "app"
    t.send(["trash", "restore", entry.id, *["--name", name] * bool(name)],
           Request("POST", f"trash/{entry.id}/restore", {"name": name} if name else {}),
           t.user == entry.owner and is_free)


@operation(weight=1)
def empty_trash(t):
    entry = take_entry(t)
    # For another user's entry, the HTTP API succeeds with an empty list of what it has deleted.
    t.send(["trash", "empty", entry.id], t.user == entry.owner and Request("DELETE", f"trash/{entry.id}"),
           t.user == entry.owner)
