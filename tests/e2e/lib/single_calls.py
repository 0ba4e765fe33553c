"""single_calls ADDRESS STOP-FILE - launches, looks up, lists and destroys over gRPC, and never retries a call."""
import os
import sys
from itertools import count

import grpc
from fly.v1 import edge_pb2

channel = grpc.insecure_channel(sys.argv[1], [("grpc.enable_http_proxy", 0), ("grpc.enable_retries", 0)])
failures = 0


def call(method, **fields):
    request = getattr(edge_pb2, method + "Request")(**fields).SerializeToString()
    token = [("authorization", "Bearer " + os.environ["FLYRPC_TOKEN"])]
    reply = channel.unary_unary("/fly.v1.Edge/" + method)(request, 30, token)
    return getattr(edge_pb2, method + "Reply").FromString(reply)


for turn in count():
    if os.path.exists(sys.argv[2]):
        break
    try:
        key = f"single-{turn}".encode() if turn % 2 else b""
        vm = call("Launch", region="SIN", cores=1, memory_bytes=10**9, key=key, where=f"seat={turn // 2 % 30 + 1}").vm
        assert call("Status", vm=vm.id).vm.machine == vm.machine
        listed = call("List")
        assert not listed.absent and vm.id in [each.id for each in listed.vms], listed.absent
        call("Destroy", vm=vm.id)
    except (grpc.RpcError, AssertionError) as error:
        failures += 1
        print(f"round {turn}: {error.details() if isinstance(error, grpc.RpcError) else repr(error)}", flush=True)
print(f"{turn} rounds, {failures} failed", flush=True)
os._exit(failures > 0 or turn == 0)  # the finalizers of grpcio can deadlock
