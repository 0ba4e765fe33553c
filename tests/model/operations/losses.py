"""Data that is about to be lost: a volume that has vanished from its host, and a database outside any volume."""
import json
import re

from failure import NotYet, Violation, eventually
from model import Entry
from observer import program
from turn import operation


@operation(weight=1)
def hide_volume(t):
    """As if its disk were not mounted. No start may create an empty volume in its place."""
    app = t.pick_app()
    service = t.pick("service", [name for name in app.services if app.counts[name] == 1])
    others = {volume for name in app.services.keys() - {service} for volume in app.mounts(name).values()}
    name, t.explicit = t.pick("volume", sorted(set(app.mounts(service).values()) - others)), True
    t.require(not app.stopped and t.may_change())
    place, hidden = t.cluster.directory / "host/volumes" / app.owner / name, t.cluster.directory / "hidden"

    def is_released():
        if any(each["vm"] for each in json.loads(t.driver.output("admin", "volume", "list", "--json"))
               if each["name"] == name):
            raise NotYet("a volume stays busy", name)
    t.send(["scale", app.name, f"{service}=0"])
    eventually(is_released)
    t.log(f"# the directory of the volume {name} vanishes")
    place.rename(hidden)
    refusal = t.command(["scale", app.name, f"{service}=1"])
    if place.exists():
        raise Violation("a host replaces a volume that has vanished", name)
    if refusal.code == 0 or "has vanished" not in refusal.text:
        raise Violation("a start without its volume does not fail, or does not say why")
    t.log("# the directory returns")
    hidden.rename(place)
    t.alarms.allow_alerts([app.name])
    t.send(["scale", app.name, f"{service}=0"])
    t.send(["scale", app.name, f"{service}=1"])


@operation(weight=1)
def write_database(t):
    """The removal of the replica must announce the database, and bring it to the trash."""
    app = t.pick_app("cache", "site")
    t.require(app.counts["web"] == 1 and not app.stopped and t.may_change())
    rows, t.explicit = t.fresh("rows"), True
    t.send(["exec", f"{app.name}/web", "--", *program(app.name), "write", "own.sqlite", rows])
    if t.chance("destroy", 3) and t.user == app.owner:
        del t.model.apps[app.name]
        app.follow = None
        t.model.trash.append(Entry("app", app.name, app.owner, app))
        t.send(["apps", "destroy", app.name])
    else:
        app.counts["web"] = 0
        t.send(["scale", app.name, "web=0"])
    announced = re.search(r"outside any volume.*flyrpc trash restore (\w+)", t.result.text)
    if not announced:
        raise Violation("a command does not announce a database")

    def is_in_trash():
        if announced[1] not in [each["id"] for each in t.driver.get(app.owner, "trash")["entries"]]:
            raise NotYet("deleted data is not in the trash", f"the database of {app.name}")
    eventually(is_in_trash)
    t.model.trash.append(Entry("database", app.name, app.owner, {"own.sqlite": rows}))
