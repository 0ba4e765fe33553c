"""`flyrpc add`. The model knows that an app has a database, but not the database's own app."""
from driver import Request
from registry import ADDRESS
from turn import operation


@operation(weight=0)
def add_database(t):
    app = t.pick_app()
    if not app.has_database:
        app.previous_deploy = app.previous_deploy if app.is_project else app.number
    app.has_database = app.reaches_database = True
    image = f"{ADDRESS}/database:1"
    t.send(["add", "postgres", "--to", app.name, "--image", image],
           Request("POST", f"apps/{app.name}/databases", {"kind": "postgres", "image": image}), t.user == app.owner)
