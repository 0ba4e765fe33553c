"""grpc_caller ADDRESS TOKEN <METHODS - like fly_caller, but over gRPC: one line per method, with status and reason."""
import os
import sys

import grpc

channel = grpc.insecure_channel(sys.argv[1])
metadata = [("authorization", "Bearer " + sys.argv[2])] if sys.argv[2] else []
for method in sys.stdin.read().split():
    # on the wire, every type of call can consist of one empty message
    call = channel.stream_stream("/fly.v1." + method)(iter([b""]), metadata=metadata, timeout=60)
    try:
        next(call, None)
        print(method, 0, "NONE")
        call.cancel()
    except grpc.RpcError:
        print(method, call.code().value[0], dict(call.trailing_metadata()).get("fly-reason", "NONE"))
sys.stdout.flush()
os._exit(0)  # the finalizers of grpcio can deadlock
