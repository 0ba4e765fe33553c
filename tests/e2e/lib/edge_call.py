"""edge_call grpc|nng ADDRESS METHOD JSON - calls a method of fly.v1.Edge, and prints the reply as JSON."""
import os
import subprocess
import sys
import tempfile

import grpc
from fly.v1 import edge_pb2, nng_pb2
from google.protobuf import json_format, symbol_database

TOKEN = os.environ["FLYRPC_TOKEN"]


def over_grpc(address: str, name: str, body: bytes) -> bytes:
    with grpc.insecure_channel(address) as channel:
        return channel.unary_unary("/" + name)(body, metadata=[("authorization", "Bearer " + TOKEN)], timeout=60)


def over_nng(address: str, name: str, body: bytes) -> bytes:
    with tempfile.NamedTemporaryFile(buffering=0) as file:
        file.write(nng_pb2.NngRequest(method=name, token=TOKEN, body=body).SerializeToString())
        words = ["nngcat", "--req", "--dial", "tcp://" + address, "--file", file.name, "--raw"]
        reply = nng_pb2.NngReply.FromString(subprocess.check_output(words))
    assert reply.status == 0, reply.message
    return reply.body


send = {"grpc": over_grpc, "nng": over_nng}[sys.argv[1]]
method = edge_pb2.DESCRIPTOR.services_by_name["Edge"].methods_by_name[sys.argv[3]]
messages = symbol_database.Default()
request = json_format.Parse(sys.argv[4], messages.GetSymbol(method.input_type.full_name)())
answer = send(sys.argv[2], "fly.v1.Edge/" + method.name, request.SerializeToString())
print(json_format.MessageToJson(messages.GetSymbol(method.output_type.full_name).FromString(answer)))
