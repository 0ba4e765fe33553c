"""Visits the routes of domains."""
import base64
import re
import socket

from audiences import PROXY_PORT, ROUTED
from failure import NotYet

PASSWORD = "hush-route"
REDIRECT = "https://example.org/new"


def routed_host(app):
    return app + ROUTED


def visit(edge, host, path, password=None):
    """The status, and the answer of the service or the target of the redirect."""
    login = f"Authorization: Basic {base64.b64encode(f'admin:{password}'.encode()).decode()}\r\n" if password else ""
    try:
        with socket.create_connection((edge, PROXY_PORT), 30) as connection:
            connection.sendall(f"GET {path} HTTP/1.0\r\nHost: {host}\r\n{login}\r\n".encode())
            head, _, body = connection.makefile().read().partition("\n\n")
    except OSError as error:
        raise NotYet("the proxy does not answer", str(error)) from None
    status, location = "".join(head.split()[1:2]), re.search(r"(?im)^location: (.*)", head)
    return status, body if status == "200" else location and location[1]


def expect_answer(edge, expected, *request):
    found = visit(edge, *request)
    if found != expected:
        raise NotYet("a route gives the wrong answer", f"{request[:2]}: expected {expected}, found {found}")


def check_routes(edge, model):
    """For the apps that have ever had a route. A route keeps the name of its service through a rename."""
    for name in model.route_steps:
        app, host = model.apps.get(name), routed_host(name)
        if not app or not app.route:
            expect_answer(edge, ("404", None), host, "/in", PASSWORD)
            continue
        service = app.route.service
        is_up = service in app.services and app.runs(service)
        served = ("200", f"{name}/{service * app.is_project}") if is_up else ("503", None)
        expect_answer(edge, served, host, "/in/x", PASSWORD)
        expect_answer(edge, served, host, "/in/open/x")
        expect_answer(edge, ("400", None), host, "/in/open/%2e%2e/x")
        expect_answer(edge, ("308", "/in/"), host, "/in", PASSWORD)  # only for a stripped prefix
        expect_answer(edge, ("401", None), host, "/in/x")
        expect_answer(edge, ("308", f"{REDIRECT}/x?y"), host, "/old/x?y")
