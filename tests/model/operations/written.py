"""A program that writes outside its volumes, and the command that keeps those files."""
import itertools
import re
import shlex

from failure import Violation
from model import Entry, Volume
from observer import program
from turn import operation

PAGES = "/app/pages"


def advised_commands(text):
    """The commands that a warning tells the user to run."""
    advice = re.search(r"keep them in a volume from now on, run: (.*)", text)
    if not advice or f"outside any volume: {PAGES} (" not in text:
        raise Violation("a command does not announce written files", text)
    return [shlex.split(command)[1:] for command in advice[1].split("&&")]


@operation(weight=2)
def keep_written_files(t):
    """The files come from the running replica, or from the trash after that replica was removed."""
    app = t.pick_app("cache", "site")
    t.require(app.counts["web"] == 1 and not app.stopped and t.may_change() and PAGES not in app.mounts("web"))
    files, t.explicit = {"note": t.fresh("written")}, True
    path = "pages/note" if app.name == "site" else f"{PAGES}/note"
    t.send(["exec", f"{app.name}/web", "--", *program(app.name), "write", path, files["note"]])
    reported = t.driver.get(t.user, f"apps/{app.name}/written")["written_files"]
    if [[(each["path"], each["bytes"]) for each in replica["directories"]] for replica in reported] != [
            [(PAGES, len(files["note"]))]]:
        raise Violation("an app's status does not name exactly its written files", str(reported))
    keep = ["apps", "keep", app.name]
    if t.chance("from_trash", 2):
        scale, keep = advised_commands(t.send(["scale", app.name, "web=0"]).text)
        t.send(scale)
    names = (f"{app.name}-pages" + f"-{number}" * (number > 1) for number in itertools.count(1))
    name = next(each for each in names if each not in t.model.volumes)
    t.model.volumes[name] = Volume(app.owner, files=dict(files))
    t.model.trash.append(Entry("written", app.name, app.owner, files))
    app.services["web"].mounts[PAGES] = name
    app.previous_deploy = 0
    t.start_app()
    t.send(keep, allowed=t.user == app.owner)
