"""steady_client PORT... - a stock gRPC client that launches, retries and destroys while the peers change.

It leaves all retries of calls to gRPC's policy, and stops at the first failure. Each line on stdin is an order, and
gets a line on stdout: `launch` goes on for some more launches, `release` destroys all allocations and pauses, and
`compare` checks the allocations against the list and the watcher.
"""
import json
import os
import random
import sys
import threading
import time
import traceback
import uuid

import grpc
from fly.v1 import common_pb2, edge_pb2, edge_pb2_grpc

POLICY = {"methodConfig": [{"name": [{"service": "fly.v1.Edge"}], "waitForReady": True, "retryPolicy": {
    "maxAttempts": 5, "initialBackoff": "0.5s", "maxBackoff": "5s", "backoffMultiplier": 2,
    "retryableStatusCodes": ["UNAVAILABLE"]}}]}
AUTH = [("authorization", "Bearer " + os.environ["FLYRPC_TOKEN"])]
CALL = {"metadata": AUTH, "timeout": 120}
KEPT = 24  # allocations that last until the next release

channel = grpc.insecure_channel(
    "ipv4:" + ",".join("127.0.0.1:" + port for port in sys.argv[1:]),
    [("grpc.service_config", json.dumps(POLICY)), ("grpc.max_reconnect_backoff_ms", 1000)])
edge = edge_pb2_grpc.EdgeStub(channel)
chance = random.Random(1)
turn = threading.Lock()
running = threading.Event()
held = {}  # by key
watched = {}  # the slices of live VMs, by id
launches = 0


def launch(key):
    request = edge_pb2.LaunchRequest(region="SIN", cores=1, memory_bytes=10**9, key=key, ttl_s=7 * 86400)
    return edge.Launch(request, **CALL).vm


def destroy(key):
    edge.Destroy(edge_pb2.DestroyRequest(vm=held.pop(key).id), **CALL)


def work():
    global launches
    while running.wait():
        with turn:
            if running.is_set():
                key = str(uuid.uuid4()).encode()
                held[key] = launch(key)
                old = chance.choice(list(held))
                again = launch(old)
                assert again.id == held[old].id and again.state == common_pb2.VM_STATE_STARTED, (held[old], again)
                if len(held) > KEPT:
                    destroy(key)
                launches += 1
        time.sleep(0.1)


def follow(replies, cursor):
    parts = {}
    for reply in replies:
        if reply.reset:
            parts.setdefault(reply.reset_slice, []).extend(reply.vms)
        if reply.reset and not reply.reset_continues:
            for vm in [vm for vm, home in watched.items() if home == reply.reset_slice]:
                del watched[vm]
            watched.update({vm.id: vm.slice for vm in parts.pop(reply.reset_slice)})
        for event in reply.events:
            if event.type == common_pb2.EVENT_VM_STARTED:
                watched[event.vm] = event.slice
            elif event.type == common_pb2.EVENT_VM_DESTROYED:
                watched.pop(event.vm, None)
        cursor[0] = reply.cursor or cursor[0]
        subscribed.set()


def watch():
    cursor = [""]
    while True:
        try:
            follow(edge.Watch(edge_pb2.WatchRequest(since=cursor[0]), metadata=AUTH), cursor)
        except grpc.RpcError as error:  # a stream ends with its edge, and no policy resumes it
            assert error.code() == grpc.StatusCode.UNAVAILABLE, error
        time.sleep(0.1)


def order_launch():
    goal = max(launches + 10, launches + KEPT - len(held))
    running.set()
    while launches < goal:
        time.sleep(0.05)


def order_release():
    running.clear()
    with turn:
        for key in list(held):
            destroy(key)


def order_compare():
    with turn:
        listed = edge.List(edge_pb2.ListRequest(), **CALL)
        assert not listed.unreachable and len(listed.vms) == KEPT, listed
        launched = {vm.id: vm for vm in held.values()}
        for vm in listed.vms:  # an end is derived from two clocks, so its last digits vary
            assert vm.machine == launched[vm.id].machine and abs(vm.ends_at_ms - launched[vm.id].ends_at_ms) < 1000, vm
        deadline = time.monotonic() + 120
        while set(watched.copy()) != {vm.id for vm in listed.vms}:
            assert time.monotonic() < deadline, (watched, listed)
            time.sleep(0.1)


def or_exit(job):
    try:
        job()
    except BaseException:
        traceback.print_exc()
        sys.stderr.flush()
        os._exit(1)


def obey():
    subscribed.wait()
    for line in sys.stdin:
        globals()["order_" + line.strip()]()
        print(launches, flush=True)


subscribed = threading.Event()
for each in (work, watch):
    threading.Thread(target=or_exit, args=[each], daemon=True).start()
or_exit(obey)
os._exit(0)  # the finalizers of grpcio can deadlock
