"""`flyrpc database`. The model does not know a database's own app, so these operations check it themselves."""
from failure import Violation
from model import DATABASE
from operations.units import expect_row, write_row
from registry import ADDRESS
from turn import operation


def pick_database(t):
    app = t.pick_app()
    t.require(app.has_database and app.reaches_database)
    t.user, t.explicit = app.owner, True
    return app.name + DATABASE


def describe(t, name, option):
    return t.driver.run(t.user, ["add", "postgres", "--name", name, option]).text


@operation(weight=0)
def update_database(t):
    """The stand-in's tag is its version, so another tag is an older or a new major version."""
    name = pick_database(t)
    options = t.pick("options", [[], ["--to", "2"], ["--to", "0"], ["--image", f"{ADDRESS}/plain:1"]])
    t.send(["database", "update", name, *options], allowed=not options)
    if f"image: {ADDRESS}/database:1" not in describe(t, name, "--print-compose"):
        raise Violation("an update changes a database's image", name)


@operation(weight=0)
def change_database_password(t):
    name = pick_database(t)
    before = describe(t, name, "--print-url")
    result = t.send(["database", "password", name])
    if describe(t, name, "--print-url") == before or f'"{t.app.name}"' not in result.text:
        raise Violation("a new password does not reach the database and its app", result.text)


@operation(weight=0)
def upgrade_database(t):
    """The stand-in cannot copy its data, so each major upgrade fails, and must leave the old version running."""
    name = pick_database(t)
    write_row(t, name, t.fresh("kept"))
    t.send(["database", "upgrade", name, "--to", "2"], allowed=False)
    if "the old version runs again" not in t.result.text:
        raise Violation("a failed upgrade does not bring the old version back", t.result.text)
    expect_row(t, name, t.fresh("kept"))
