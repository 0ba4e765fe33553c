"""Gives services domains, with paths, passwords, redirects and their options."""
from driver import Request
from failure import Violation, eventually
from model import Route
from routes import PASSWORD, REDIRECT, expect_answer, routed_host
from turn import operation


@operation(weight=2)
def protect_route(t):
    """The domain exists only within this step, which sets its password later and tries wrong ones."""
    app = t.pick_app()
    t.require(not t.alarms.outage)
    service, t.explicit = t.pick("service", filter(app.runs, app.services)), True
    host, may = t.fresh(app.name) + ".test", t.may_change()
    edge, served = t.cluster.edge, ("200", f"{app.name}/{service * app.is_project}")
    body = {"name": host, "path": "/in", "service": service, "port": 8080, "method": "none"}
    t.send(["domains", "add", f"{app.name}/{service}:8080", f"{host}/in", "--no-https"],
           Request("POST", f"apps/{app.name}/domains", body), may)
    if not may:
        return
    eventually(lambda: expect_answer(edge, served, host, "/in/x"))
    result = t.driver.request(t.user, Request("POST", f"apps/{app.name}/domains",
                                              {"name": host, "path": "/in", "password": PASSWORD}))
    if result.code != 0 or PASSWORD in result.text:
        raise Violation("a password is refused or returned", result.text)
    eventually(lambda: expect_answer(edge, ("401", None), host, "/in"))
    eventually(lambda: expect_answer(edge, served, host, "/in", PASSWORD))
    for path, status in ("/in/x", "401"), ("/inner", "404"), ("//in", "400"):
        eventually(lambda: expect_answer(edge, (status, None), host, path, PASSWORD + "x"))
    t.driver.output(t.user, "domains", "remove", app.name, f"{host}/in")
    eventually(lambda: expect_answer(edge, ("404", None), host, "/in", PASSWORD))


@operation(weight=0)
def add_route(t):
    """The domain stays, and `check_routes` visits it after each step. A second route to it only changes the service."""
    app = t.pick_app()
    service, host, t.explicit = t.pick("service", app.services), routed_host(app.name), True
    is_new = app.route is None
    app.route = Route(service, t.step["id"] if is_new else app.route.step)
    t.model.route_steps[app.name], t.input = app.route.step, PASSWORD
    t.model.last_routes[app.name] = app.route
    body = {"name": host, "path": "/in", "service": service, "port": 8080, "method": "none"}
    options = ["--password", "--exempt", "/in/open", "--strip-prefix"] if is_new else []
    fields = {"password": PASSWORD, "exempt_paths": ["/in/open"], "strip_prefix": True} if is_new else {}
    t.send(["domains", "add", f"{app.name}/{service}:8080", f"{host}/in", "--no-https", *options],
           Request("POST", f"apps/{app.name}/domains", body | fields), t.may_change())
    if is_new and not t.refused:
        t.send(["domains", "add", app.name, f"{host}/old", "--redirect", REDIRECT])


@operation(weight=0)
def remove_route(t):
    app = t.pick_app()
    t.require(app.route)
    app.route, t.model.last_routes[app.name], t.explicit = None, None, True
    t.send(["domains", "remove", app.name, routed_host(app.name)],
           Request("DELETE", f"domains/{routed_host(app.name)}?app={app.name}"), t.may_change())
