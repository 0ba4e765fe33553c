"""line_program wait|detach|fill grpc|nng ADDRESS - uses the line as a program would.

wait   Waits for its turn, reserves a whole machine, and prints the VM's id as JSON.
detach Lets the edge wait, and prints the VM's id from the notice of its turn.
fill   Takes places until the line refuses, and keeps them.
"""
import json
import os
import subprocess
import sys
import tempfile
import time

import grpc
from fly.v1 import edge_pb2, line_pb2, nng_pb2

TOKEN = os.environ["FLYRPC_TOKEN"]
ACTION, PROTOCOL, ADDRESS = sys.argv[1:]
CHANNEL = grpc.insecure_channel(ADDRESS) if PROTOCOL == "grpc" else None


def call(method, request, reply_type):
    body = request.SerializeToString()
    if CHANNEL:
        send = CHANNEL.unary_unary("/fly.v1." + method)
        return reply_type.FromString(send(body, metadata=[("authorization", "Bearer " + TOKEN)], timeout=60))
    with tempfile.NamedTemporaryFile(buffering=0) as file:
        file.write(nng_pb2.NngRequest(method="fly.v1." + method, token=TOKEN, body=body).SerializeToString())
        words = ["nngcat", "--req", "--dial", "tcp://" + ADDRESS, "--file", file.name, "--raw"]
        reply = nng_pb2.NngReply.FromString(subprocess.check_output(words))
    assert reply.status == 0, reply.message
    return reply_type.FromString(reply.body)


launch = edge_pb2.LaunchRequest(region="any", whole_machine=True, name=PROTOCOL, key=PROTOCOL.encode())


def ask(ticket="", wait_ms=0):
    request = line_pb2.WaitRequest(demand=line_pb2.Demand(launch=launch), ticket=ticket, wait_ms=wait_ms)
    return call("Line/Wait", request, line_pb2.WaitReply)


def wait():
    place = ask()
    while not place.turn:
        place = ask(place.ticket, 2000)
    launch.candidates.extend(place.candidates)
    vm = call("Edge/Launch", launch, edge_pb2.LaunchReply).vm
    call("Line/Leave", line_pb2.LeaveLineRequest(ticket=place.ticket), line_pb2.LeaveLineReply)
    print(json.dumps({"id": vm.id}))


def detach():
    launch.name, launch.key, launch.ttl_s = "detached", b"detached", 3600
    news = call("Edge/Notices", edge_pb2.NoticesRequest(), edge_pb2.NoticesReply)
    request = line_pb2.DetachRequest(demand=line_pb2.Demand(launch=launch), wait_s=3600)
    position = call("Line/Detach", request, line_pb2.DetachedWaiter).position
    while True:
        news = call("Edge/Notices", edge_pb2.NoticesRequest(since=news.cursor, wait_ms=2000), edge_pb2.NoticesReply)
        turns = [one.vm for one in news.notices if one.kind == edge_pb2.NOTICE_KIND_TURN and one.name == launch.name]
        if turns:
            print(json.dumps({"id": turns[0]}))
            return
        # By now it has waited long enough for its turn to be news.
        print(f"position {position}", file=sys.stderr, flush=True)


def fill():
    tickets = []
    try:
        while True:
            tickets.append(ask().ticket)
    except grpc.RpcError as error:
        assert error.code() == grpc.StatusCode.RESOURCE_EXHAUSTED, error
    print(f"refused after {len(tickets)} places", flush=True)
    while True:
        tickets = [ask(ticket).ticket for ticket in tickets]
        time.sleep(0.5)


{"wait": wait, "detach": detach, "fill": fill}[ACTION]()
