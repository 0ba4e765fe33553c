"""launch_where grpc|nng ADDRESS KEY - reserves two GPU machines, and prints the reply as JSON."""
import os
import subprocess
import sys
import tempfile

import grpc
from fly.v1 import edge_pb2, edge_pb2_grpc, nng_pb2
from google.protobuf import json_format

TOKEN = os.environ["FLYRPC_TOKEN"]


def over_grpc(address: str, request: edge_pb2.RunRequest) -> edge_pb2.LaunchManyReply:
    with grpc.insecure_channel(address) as channel:
        edge = edge_pb2_grpc.EdgeStub(channel)
        return edge.LaunchMany(request, metadata=[("authorization", "Bearer " + TOKEN)], timeout=60)


def over_nng(address: str, request: edge_pb2.RunRequest) -> edge_pb2.LaunchManyReply:
    call = nng_pb2.NngRequest(method="fly.v1.Edge/LaunchMany", token=TOKEN, body=request.SerializeToString())
    with tempfile.NamedTemporaryFile(buffering=0) as file:
        file.write(call.SerializeToString())
        words = ["nngcat", "--req", "--dial", "tcp://" + address, "--file", file.name, "--raw"]
        reply = nng_pb2.NngReply.FromString(subprocess.check_output(words))
    assert reply.status == 0, reply.message
    return edge_pb2.LaunchManyReply.FromString(reply.body)


launch = edge_pb2.LaunchRequest(region="SIN", cores=8, memory_bytes=10**9, where="gpu", key=sys.argv[3].encode())
send = {"grpc": over_grpc, "nng": over_nng}[sys.argv[1]]
answer = send(sys.argv[2], edge_pb2.RunRequest(launch=launch, count=2))
print(json_format.MessageToJson(answer, preserving_proto_field_name=True))
