"""Small apps whose names pass between users. Probes from inside each app, and compares that with its list."""
from dataclasses import dataclass, field

from failure import NotYet, Violation

NAMES = ("db", "api", "hub")
PORTS = {"db": 8101, "api": 8102, "hub": 8103}
PEOPLE = ("ada", "bob", "eve")
BETWEEN_APPS = ("link", "network", "open")  # the kinds of entrance that no visitor uses


@dataclass
class Neighbor:
    name: str
    owner: str
    links: set = field(default_factory=set)
    link_owners: dict = field(default_factory=dict)  # by name, also of removed links
    is_open: bool = False
    published_by: str = ""  # who gave it a port, and so ended --private
    collaborators: set = field(default_factory=set)
    earlier: tuple = ()  # the previous release: its number, links, `is_open` and `published_by`
    public = False

    def reaches(self, other):
        if self.owner == other.owner:
            return other.name in self.links or self.name in other.links
        return other.name in self.links and self.link_owners[other.name] == other.owner and other.is_open


def probe(driver, app):
    """The owner of the app that answers, by name."""
    names = [name for name in NAMES if name != app.name]
    lines = driver.output(app.owner, "exec", app.name, "--", "perl", "/service.pl", "probe", *names).decode()
    return dict(line.split("/") for line in lines.split())


def check_list(driver, app, apps):
    shown = driver.get(app.owner, f"apps/{app.name}")
    links = [entry for entry in shown["audiences"] if entry["kind"] == "link"]

    def ends(*directions):
        return {(entry["owner"] or app.owner, entry["address"]) for entry in links if entry["direction"] in directions}
    others = [other for other in apps if other is not app]
    stated = (ends("in", "both"), ends("out", "both"), any(entry["kind"] == "open" for entry in shown["audiences"]),
              shown["private"])
    expected = ({(other.owner, other.name) for other in others if other.reaches(app)},
                {(other.owner, other.name) for other in others if app.reaches(other)}, app.is_open,
                not app.published_by)
    if stated != expected:
        raise NotYet("an app lists other entrances than it has", f"{app.name}: {shown['audiences']}",
                     f"stated (in, out, open, private): {stated}", f"expected: {expected}")


def check_neighbors(driver, model):
    apps = list(model.neighbors.values())
    for app in apps:
        check_list(driver, app, apps)
        expected = {other.name: other.owner for other in apps if other is not app and app.reaches(other)}
        found = probe(driver, app)
        if any(owner != app.owner and app.link_owners.get(name) != owner for name, owner in found.items()):
            raise Violation("a link leads to another user than it named", f"{app.name} reaches {found}")
        if found != expected:
            raise NotYet("an app reaches others than its list says", f"{app.name} reaches {found}, not {expected}")
