"""Reserves a whole machine until Ctrl-C, and meanwhile keeps a file with all VMs of the cluster.

    GRPC_EDGES=ada:7408,bob:7408 python3 reserve.py vms.json --where gpu

It needs the stubs of ../grpc/generate.sh, and FLYRPC_TOKEN with the scopes launch, read, watch and destroy. For TLS,
set FLYRPC_CA to the path of the cluster's tls-ca.pem.
"""
import argparse
import json
import os
import signal
import sys
import threading
import time
import uuid
from pathlib import Path
from typing import Any

import grpc
from fly.v1 import common_pb2, edge_pb2, edge_pb2_grpc

AUTH = [("authorization", "Bearer " + os.environ["FLYRPC_TOKEN"])]
CALL_S = 5
TTL_S = 60  # frees the machine if this program dies
SILENCE_S = 25  # an edge sends a message at least every 10 s
OPTIONS = [
    ("grpc.keepalive_time_ms", 10_000),  # otherwise a connection to an edge without power stays in use
    ("grpc.keepalive_timeout_ms", 5_000),
    ("grpc.http2.max_pings_without_data", 0),
    ("grpc.ssl_target_name_override", "flylight"),  # every edge's certificate has this name
]
Code = grpc.StatusCode
stopping = threading.Event()


def say(text: str) -> None:
    sys.stderr.write(text + "\n")


def may_retry(error: grpc.RpcError) -> bool:
    """A proxy that cuts a call causes INTERNAL or CANCELLED. The trailer marks a refusal that every edge would give."""
    is_final = dict(error.trailing_metadata() or ()).get("grpc-retry-pushback-ms") == "-1"
    return not is_final and error.code() in (Code.UNAVAILABLE, Code.DEADLINE_EXCEEDED, Code.INTERNAL, Code.CANCELLED)


class Edges:
    """Stays with one edge until it fails."""

    def __init__(self, addresses: list[str]) -> None:
        ca = os.environ.get("FLYRPC_CA")
        tls = grpc.ssl_channel_credentials(Path(ca).read_bytes()) if ca else None
        self.channels = [grpc.secure_channel(each, tls, OPTIONS) if tls else grpc.insecure_channel(each, OPTIONS)
                         for each in addresses]
        self.current = 0

    def start(self, method: str, request: Any, timeout: float | None) -> Any:
        stub = edge_pb2_grpc.EdgeStub(self.channels[self.current])
        return getattr(stub, method)(request, metadata=AUTH, timeout=timeout)

    def leave(self, failed: int) -> None:
        self.current = (failed + 1) % len(self.channels)
        time.sleep(0.5)

    def call(self, method: str, request: Any) -> Any:
        """Repeats the very same request, so it must be safe to repeat."""
        until = time.monotonic() + TTL_S / 2
        while True:
            asked = self.current
            try:
                return self.start(method, request, CALL_S)
            except grpc.RpcError as error:
                if not may_retry(error) or time.monotonic() > until:
                    raise
            self.leave(asked)


class Cache:
    """The live VMs by id, and the cursor up to which they are current. Both survive a restart in one file."""

    def __init__(self, path: Path) -> None:
        saved = json.loads(path.read_text()) if path.exists() else {"cursor": "", "vms": {}}
        self.path = path
        self.cursor: str = saved["cursor"]
        self.vms: dict[str, dict[str, str]] = saved["vms"]
        self.stream: Any = None

    @staticmethod
    def entry(vm: common_pb2.Vm | common_pb2.Event) -> dict[str, str]:
        return {"slice": vm.slice, "name": vm.name, "machine": vm.machine, "state": common_pb2.VmState.Name(vm.state)}

    def save(self) -> None:
        draft = self.path.with_name(self.path.name + ".new")
        draft.write_text(json.dumps({"cursor": self.cursor, "vms": self.vms}))
        draft.replace(self.path)

    def fill(self, edges: Edges) -> None:
        """A list has no cursor. One from before the list repeats some changes, but misses none."""
        cursor = edges.call("Events", edge_pb2.EventsRequest(wait_ms=1000)).cursor
        request = edge_pb2.ListRequest()
        self.vms = {}
        while True:
            page = edges.call("List", request)
            if page.unreachable or not cursor:
                say("waiting for a slice that does not answer")
                stopping.wait(CALL_S)
                return
            self.vms |= {vm.id: self.entry(vm) for vm in page.vms}
            request.after = page.next
            if not page.next:
                break
        self.cursor = cursor
        self.save()

    def take(self, reply: edge_pb2.WatchReply, resets: dict[str, list[common_pb2.Vm]]) -> None:
        if reply.reset:
            resets.setdefault(reply.reset_slice, []).extend(reply.vms)
        if reply.reset and not reply.reset_continues:
            vms = resets.pop(reply.reset_slice)
            self.vms = {key: vm for key, vm in self.vms.items() if vm["slice"] != reply.reset_slice}
            self.vms |= {vm.id: self.entry(vm) for vm in vms}
            say(f"reset with {len(vms)} VMs: {reply.reset_reason}")
        for event in reply.events:
            if event.type == common_pb2.EVENT_VM_DESTROYED:
                self.vms.pop(event.vm, None)
            elif event.vm:
                self.vms[event.vm] = self.entry(event)
        if reply.cursor and reply.cursor != self.cursor:
            self.cursor = reply.cursor
            self.save()

    def watch(self, edges: Edges) -> None:
        resets: dict[str, list[common_pb2.Vm]] = {}  # the next stream starts an unfinished reset again
        self.stream = edges.start("Watch", edge_pb2.WatchRequest(since=self.cursor), None)
        while not stopping.is_set():
            # A proxy answers keepalive pings itself, so only silence shows that the edge behind it is dead.
            silence = threading.Timer(SILENCE_S, self.stream.cancel)
            silence.start()
            try:
                reply = next(self.stream)
            finally:
                silence.cancel()
            self.take(reply, resets)

    def follow(self, edges: Edges) -> None:
        while not stopping.is_set():
            asked = edges.current
            try:
                if self.cursor:
                    self.watch(edges)
                else:
                    self.fill(edges)
            except grpc.RpcError as error:
                if not may_retry(error):
                    raise
                if not stopping.is_set():
                    say(f"the watch ended with {error.code().name}, and moves to the next edge")
                    edges.leave(asked)


def reserve(edges: Edges, region: str, where: str) -> None:
    key = str(uuid.uuid4()).encode()  # all attempts have this key, so they make one VM
    request = edge_pb2.LaunchRequest(key=key, region=region, where=where, whole_machine=True, ttl_s=TTL_S)
    vm = edges.call("Launch", request).vm
    print(vm.id, vm.machine, vm.machine_address, flush=True)
    while not stopping.wait(TTL_S / 4):
        edges.call("Extend", edge_pb2.ExtendRequest(vm=vm.id, ttl_s=TTL_S))
    edges.call("Destroy", edge_pb2.DestroyRequest(vm=vm.id))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cache", type=Path)
    parser.add_argument("--region", default="any")
    parser.add_argument("--where", default="")
    arguments = parser.parse_args()
    edges = Edges(os.environ.get("GRPC_EDGES", "127.0.0.1:7408").split(","))
    cache = Cache(arguments.cache)
    failed = threading.Event()

    def run(work: Any, *values: Any) -> None:
        try:
            work(edges, *values)
        except (grpc.RpcError, OSError) as error:
            say(f"{error.code().name}: {error.details()}" if isinstance(error, grpc.RpcError) else str(error))
            failed.set()
        finally:
            stopping.set()

    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda *_: stopping.set())
    watcher = threading.Thread(target=run, args=(cache.follow,))
    holder = threading.Thread(target=run, args=(reserve, arguments.region, arguments.where))
    watcher.start()
    holder.start()
    holder.join()
    if cache.stream:
        cache.stream.cancel()
    watcher.join()
    for channel in edges.channels:
        channel.close()
    return int(failed.is_set())


sys.exit(main())
