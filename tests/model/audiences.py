"""Probes every name and port from three places, and compares the result with the audiences that the apps state."""
import ctypes
import os
import socket
import struct
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from failure import NotYet
from neighbors import BETWEEN_APPS
from registry import output_of

DOMAIN = "apps.test"  # the edge's --domain
ROUTED = ".routes.test"  # follows an app's name in the domain that routes.py visits
PROXY_PORT = 7480
NODE_PORTS = {80, 443, *range(5000, 5010), *range(7400, 7500)}  # the nodes' own, and those of the test's servers
SOURCES = {"lan": "192.168.9.2", "everyone": "203.0.113.2"}  # in a second network namespace, behind a veth pair
PLACES = ["machine", *SOURCES]  # an audience includes the places up to its own
NAMESPACE = "visitors"
CLONE_NEWNET = 0x40000000


def enter_namespace():
    with open(f"/run/netns/{NAMESPACE}") as file:
        if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def ask(source, address, port, host):
    """The name of the app that answers, or None."""
    try:
        with socket.create_connection((address, port), 30, (source, 0)) as connection:
            connection.sendall(f"GET / HTTP/1.0\r\nHost: {host}\r\n\r\n".encode())
            head, _, body = connection.makefile().read().partition("\n\n")
            return body.partition("/")[0] if head.split()[1:2] == ["200"] else None
    except OSError:
        return None


def listeners():
    """The addresses of the TCP ports that listen in the cluster's namespace, by port."""
    found = {}
    for fields in map(str.split, Path("/proc/net/tcp").read_text().splitlines()[1:]):
        address, port = (int(part, 16) for part in fields[1].split(":"))
        if fields[3] == "0A" and port not in NODE_PORTS:
            found[port] = socket.inet_ntoa(struct.pack("=I", address))
    return found


def is_closed(model, app, entry, first_process):
    """The password of a route closes all host ports, and the app's address if that leads to the same service."""
    if app.name not in model.apps or not app.route or app.public:
        return False
    is_address = entry["kind"] in ("name", "stable_port")
    return entry["kind"] == "host_port" or is_address and app.route.service == first_process


def predict(model, app, entry, first_process):
    if is_closed(model, app, entry, first_process):
        return "nobody"
    if entry["kind"] in ("stable_port", "host_port"):
        return "lan" if model.lan_only and not app.public else "everyone"
    if entry["kind"] == "published_port":
        port = int(entry["address"].partition("/")[0])
        is_local = app.name in model.apps and app.services[entry["process"]].ports[port] == "local"
        return "machine" if is_local else "everyone"
    return "lan" if entry["address"].endswith((".local", ".localhost")) else "everyone"


def for_visitors(shown):
    return [entry for entry in shown["audiences"] if entry["kind"] not in BETWEEN_APPS]


def target_of(entry):
    """A host name, or a port."""
    if entry["kind"] in ("name", "domain"):
        return entry["address"]
    return int(entry["address"].rpartition(":")[2].partition("/")[0])


class Prober:
    """It needs the namespaces of tests/runner/isolate, so no packet leaves the test."""

    def __init__(self, driver, owners):
        self.driver, self.owners, self.edge = driver, owners, driver.cluster.edge
        output_of("ip", "netns", "add", NAMESPACE)
        output_of("ip", "link", "add", "inner", "up", "type", "veth", "peer", "name", "outer", "netns", NAMESPACE)
        output_of("ip", "-n", NAMESPACE, "link", "set", "outer", "up")
        for source in SOURCES.values():
            gateway = source.removesuffix("2") + "1"
            output_of("ip", "address", "add", gateway + "/24", "dev", "inner")
            output_of("ip", "-n", NAMESPACE, "address", "add", source + "/24", "dev", "outer")
        output_of("ip", "-n", NAMESPACE, "route", "add", "default", "via", gateway)
        self.outside = ThreadPoolExecutor(1, initializer=enter_namespace)

    def probe(self, target, listening):
        """The answering app for each place. A stable port refuses clients at 127.0.0.1, but not at 127.0.0.2."""
        port, host = (PROXY_PORT, target) if isinstance(target, str) else (target, "probe")
        bound = listening.get(port, "0.0.0.0")
        near = "127.0.0.2" if bound == "0.0.0.0" else bound
        far = self.edge if near.startswith("127.") else bound
        return [ask("127.0.0.1", near, port, host),
                *(self.outside.submit(ask, source, far, port, host).result() for source in SOURCES.values())]

    def read_statements(self, model):
        """By target: the app, its entry, and whether a replica should answer there."""
        stated = {}
        for name, app in (model.apps | model.neighbors).items():
            shown = self.driver.get(app.owner, f"apps/{name}")
            running = {each["name"] for each in shown["processes"] if each["desired"]}
            for entry in for_visitors(shown):
                if entry["audience"] != predict(model, app, entry, shown["processes"][0]["name"]):
                    raise NotYet("an app states another audience than the model", f"{name}: {entry}")
                if ROUTED not in entry["address"]:
                    process = entry["process"] or shown["processes"][0]["name"]
                    stated[target_of(entry)] = name, entry, process in running
        return stated

    def check(self, model, sleepers=()):
        """Edges and hosts follow a change after its command has returned, so a difference raises NotYet."""
        stated, listening = self.read_statements(model), listeners()
        names = {f"{name}.{suffix}" for name in self.owners for suffix in ("localhost", "local", DOMAIN)}
        spared = {target_of(entry) for name in sleepers  # a probe would wake them
                  for entry in for_visitors(self.driver.get("admin", f"apps/{name}"))}
        for target in sorted({*stated, *listening, *names} - spared, key=str):
            answers = self.probe(target, listening)
            name, entry, runs = stated.get(target, (None, None, False))
            if name is None and any(answers):
                raise NotYet("an app answers where it states no audience", f"{target}: {answers}")
            is_open = runs and entry["audience"] != "nobody"
            if runs and not is_open and entry["kind"] == "host_port" and answers[0] == name:
                answers[0] = None  # this process may have the user ID of the proxy, which the port accepts
            reach = PLACES.index(entry["audience"]) + 1 if is_open else 0
            if answers != [name] * reach + [None] * (len(PLACES) - reach):
                raise NotYet("a name or port has another audience than its app states", f"{name}: {entry}",
                             *(f"from {place}: {answer}" for place, answer in zip(PLACES, answers)))
