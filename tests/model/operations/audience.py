"""Changes who reaches the automatic ports: for the whole cluster, and for one app."""
from driver import Request
from failure import Violation
from turn import operation


@operation(weight=4)
def set_audience(t):
    """It mostly turns the limit on, because only then does it matter which apps are public."""
    audience = t.pick("audience", ["lan", "lan", "everyone"] if t.model.lan_only else ["lan"])
    t.user, t.explicit = "ada" if t.chance("not_admin", 10) else "admin", True
    t.model.lan_only = audience == "lan"
    result = t.send(["audience", audience], allowed=t.user == "admin").value
    if not t.refused and (result["warnings"] or any(t.model.apps[name].public for name in result["apps"])):
        raise Violation("the audience command misreports the apps", t.result.text)


def choose_public(t, public, body):
    """Returns the option of flyrpc, and whether the user may make this change."""
    allowed = t.user == t.app.owner or t.app.public or not public
    t.app.public = body["public"] = public
    return ["--public"] if public else ["--unset", "public"], allowed


@operation(weight=3)
def set_public(t):
    app, body = t.pick_app(), {}
    option, allowed = choose_public(t, not app.public, body)
    t.send(["apps", "set", app.name, *option], Request("POST", f"apps/{app.name}/ports", body),
           allowed and t.may_change())
