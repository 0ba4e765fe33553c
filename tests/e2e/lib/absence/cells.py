"""cells - makes the core's calls at once, in the state that states.sh has caused.

One rule judges each cell: the answer is true, or it is temporary and names a peer that is away. A false answer fails
at once. A busy machine may give no answer in the short time, so only that is asked again, with more time.
"""
import argparse
import json
import os
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from ways import Answer, command, over_grpc, over_http, over_nng

SIZE = ("--cores", "2", "--memory", "2")  # fits only on a peer's main machine
FIELDS = {"cores": 2, "memory_bytes": 2 * 10**9}
Vm = dict[str, Any]


@dataclass
class Cell:
    name: str
    ask: Callable[[int], Answer]  # takes a timeout in seconds
    is_true: Callable[[Any], bool]  # of a successful answer's value
    gone: bool = False  # the subject was removed, so the true answer is a denial


def cli(*words: str) -> Callable[[int], Answer]:
    return lambda seconds: command(seconds, *words)


def prepare(peer: str, rounds: int) -> dict[str, Any]:
    def launch(machine: str, *words: str) -> Vm:
        answer = command(60, "launch", "--candidates", f"{peer[0]}-{machine}", *words)
        assert answer.ok, answer.words
        return answer.value

    return {"kept": launch("main", *SIZE, "--name", "kept-" + peer[0], "--key", "kept-" + peer[0]),
            "doomed": [launch("main", *SIZE) for _ in range(rounds)],
            "drained": [launch(str(i), "--cores", "1", "--memory", "1") for i in range(rounds)]}


def lists(vms: list[Vm], vm: Vm) -> bool:
    return any(each["id"] == vm["id"] for each in vms)


def command_cells(peer: str, own: dict[str, Any]) -> Iterator[Cell]:
    vm, doomed, drained = own["kept"], own["doomed"][options.round], own["drained"][options.round]
    region, machine, gone = vm["region"], vm["machine"], peer == options.removed

    def is_placed(new: Vm) -> bool:
        return new["machine"] == machine

    def is_kept(found: Vm) -> bool:
        return found["id"] == vm["id"] and found.get("state") != "destroyed"

    yield Cell("regions", cli("regions"), lambda v: any(r["code"] == region and r["machines"] for r in v) != gone)
    yield Cell("machines", cli("machines"), lambda v: any(m["name"] == machine for m in v) != gone)
    yield Cell("list", cli("list"), lambda v: lists(v, vm) != gone)
    yield Cell("candidates", cli("candidates", "--region", region, *SIZE), lambda v: is_placed(v["candidates"][0]), gone)
    for name, words in {"": ("--region", region),
                        " with a key": ("--region", region, "--key", f"key-{machine}-{options.round}"),
                        " in two regions": ("--region", "AMS," + region),
                        " on a machine": ("--candidates", machine)}.items():
        yield Cell("launch" + name, cli("launch", *SIZE, *words), is_placed, gone)
    if not options.removed:  # a removal may free the key
        yield Cell("launch again", cli("launch", *SIZE, "--candidates", machine, "--name", vm["name"], "--key", vm["name"]),
                   is_kept)
    yield Cell("status", cli("status", vm["id"]), is_kept, gone)
    yield Cell("status by name", cli("status", vm["name"]), is_kept, gone)
    yield Cell("destroy", cli("destroy", doomed["id"]), lambda v: v["state"] == "destroyed", gone)
    yield Cell("cordon", cli("machines", "cordon", peer[0] + "-spare"), lambda v: v["cordoned"], gone)
    # A drain waits half a minute for the home of its keys, which the cell "launch with a key" has already.
    if peer == "alpha" or "alpha" not in away or peer in away:
        yield Cell("drain", cli("machines", "drain", drained["machine"]),
                   lambda _: command(30, "status", drained["id"]).value["state"] == "destroyed", gone)
    if not gone:
        yield Cell("watch", partial(watch_for_end, vm), lambda ended: not ended)


def watch_for_end(vm: Vm, seconds: int) -> Answer:
    """The VM lives, so the true answer is that the time runs out."""
    answer = command(seconds, "watch", "--for", f"vm={vm['id']}:destroyed")
    return Answer(True, False, answer.words, answer.ok) if answer.ok or answer.words.startswith("exit 124:") else answer


def protocol_cells(peer: str, vm: Vm) -> Iterator[Cell]:
    gone = peer == options.removed
    for name, way in {"gRPC": partial(over_grpc, options.grpc), "nng": partial(over_nng, options.nng)}.items():
        key = f"{name}-{vm['machine']}-{options.round}".encode()
        yield Cell(name + " Status", partial(way, method="Status", vm=vm["id"]), lambda v: v["vm"]["id"] == vm["id"], gone)
        yield Cell(name + " List", partial(way, method="List"), lambda v: lists(v["vms"], vm) != gone)
        yield Cell(name + " Launch", partial(way, method="Launch", region=vm["region"], key=key, **FIELDS),
                   lambda v: v["vm"]["machine"] == vm["machine"], gone)
    yield Cell("HTTP status", lambda _: over_http(options.http, "/v1/vms/" + vm["id"]), lambda v: vm["id"] in str(v), gone)
    yield Cell("HTTP list", lambda _: over_http(options.http, "/v1/vms?name=kept"), lambda v: lists(v["vms"], vm) != gone)
    yield Cell("HTTP candidates",
               lambda _: over_http(options.http, "/v1/candidates?cores=2&memory=2000000000&region=" + vm["region"]),
               lambda v: bool(v["candidates"]) != gone)


def invite_and_sign_in(seconds: int) -> Answer:
    answer = command(seconds, "users", "invite", "guest")
    if not answer.ok:
        return answer
    with tempfile.TemporaryDirectory() as config:
        env = {name: value for name, value in os.environ.items() if not name.startswith("FLYRPC_")}
        env |= {"XDG_CONFIG_HOME": config}
        return command(seconds, "login", answer.value["invite"], timed=False, env=env)


def is_denial(answer: Answer) -> bool:
    """A replicated first slice outlives its peer, and shows that peer's VMs as destroyed."""
    return not answer.ok or answer.value.get("vm", answer.value).get("state") in ("destroyed", "VM_STATE_DESTROYED")


def judge(cell: Cell) -> tuple[str, str]:
    for seconds in (2, 4, 8, 16):
        answer = cell.ask(seconds)
        if not answer.temporary:
            is_true = is_denial(answer) if cell.gone else answer.ok and cell.is_true(answer.value)
            return "true" if is_true else "FALSE", f"{answer.words} {answer.value}"
        if any(peer in answer.words for peer in away):
            return "named", answer.words
        time.sleep(seconds / 4)
    return "UNNAMED", answer.words


def run_cells() -> bool:
    cells = {"invite": Cell("invite", invite_and_sign_in, lambda v: "guest" in str(v)),
             "launch anywhere": Cell("launch", cli("launch", "--region", "any", *SIZE), lambda v: "id" in v)}
    for peer, own in json.loads(options.vms.read_text()).items():
        for cell in (*command_cells(peer, own), *(protocol_cells(peer, own["kept"]) if options.grpc else ())):
            cells[f"{cell.name} ({peer})"] = cell
    with ThreadPoolExecutor(len(cells)) as pool:
        verdicts = dict(zip(cells, pool.map(judge, cells.values())))
    for name, (verdict, words) in verdicts.items():
        if verdict != "true":
            print(f"  {verdict} {name}: {' '.join(words.split())[:300]}")
    return all(verdict in ("true", "named") for verdict, _ in verdicts.values())


parser = argparse.ArgumentParser()
parser.add_argument("vms", type=Path)
parser.add_argument("--round", type=int)
for option in ("prepare", "away", "removed", "grpc", "nng", "http"):
    parser.add_argument("--" + option, default="")
options = parser.parse_args()
away = options.away.split(",") if options.away else []
if options.prepare:
    options.vms.write_text(json.dumps({peer: prepare(peer, options.round) for peer in options.prepare.split(",")}))
else:
    passed = run_cells()
    sys.stdout.flush()
    os._exit(not passed)  # the finalizers of grpcio can deadlock
