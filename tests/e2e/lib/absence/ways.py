"""ways - makes a call by the command line, gRPC, nng or HTTP, and brings its answer into one form."""
import http.client
import json
import os
import subprocess
import tempfile
from dataclasses import dataclass
from typing import Any

TOKEN = os.environ["FLYRPC_TOKEN"]
DEADLINE_EXCEEDED, UNAVAILABLE = 4, 14


@dataclass
class Answer:
    ok: bool
    temporary: bool  # it claims nothing, and asks for another try
    words: str  # the error, or the absent peers
    value: Any = None


def command(seconds: int, *words: str, timed: bool = True, env: dict[str, str] | None = None) -> Answer:
    line = ["flyrpc", *words, "--json", *["--timeout", f"{seconds}s"] * timed]
    done = subprocess.run(line, stdin=subprocess.DEVNULL, capture_output=True, text=True, env=env, check=False)
    assert 0 <= done.returncode != 99, done.stderr
    if words[0] == "watch":
        value = [json.loads(each) for each in done.stdout.splitlines()]
    else:
        value = json.loads(done.stdout or "null")
    return Answer(done.returncode == 0, done.returncode in (69, 75, 124), f"exit {done.returncode}: {done.stderr}", value)


def of_reply(value: dict[str, Any]) -> Answer:
    absent = value.get("absent") and not value.get("candidates")
    return Answer(not absent, bool(absent), str(value.get("absent")), value)


def pack(method: str, fields: dict[str, Any]) -> bytes:
    from fly.v1 import edge_pb2
    return getattr(edge_pb2, method + "Request")(**fields).SerializeToString()


def unpack(method: str, body: bytes) -> Answer:
    from fly.v1 import edge_pb2
    from google.protobuf.json_format import MessageToDict
    return of_reply(MessageToDict(getattr(edge_pb2, method + "Reply").FromString(body)))


def over_grpc(address: str, seconds: int, method: str, **fields: Any) -> Answer:
    import grpc
    call = grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0)]).unary_unary("/fly.v1.Edge/" + method)
    try:
        return unpack(method, call(pack(method, fields), seconds, [("authorization", "Bearer " + TOKEN)]))
    except grpc.RpcError as error:
        return Answer(False, error.code().value[0] in (DEADLINE_EXCEEDED, UNAVAILABLE), error.details())


def over_nng(address: str, seconds: int, method: str, **fields: Any) -> Answer:
    from fly.v1 import nng_pb2
    request = nng_pb2.NngRequest(
        method="fly.v1.Edge/" + method, token=TOKEN, timeout_ms=seconds * 1000, body=pack(method, fields))
    with tempfile.NamedTemporaryFile(buffering=0) as file:
        file.write(request.SerializeToString())
        line = ["nngcat", "--req", "--dial", "tcp://" + address, "--file", file.name, "--raw"]
        reply = nng_pb2.NngReply.FromString(subprocess.check_output(line))
    assert not (reply.untouched and method == "Launch"), "an earlier copy may have launched"
    if reply.status == 0:
        return unpack(method, reply.body)
    return Answer(False, reply.status in (DEADLINE_EXCEEDED, UNAVAILABLE), reply.message)


def over_http(address: str, path: str) -> Answer:
    connection = http.client.HTTPConnection(address, timeout=120)
    connection.request("GET", path, headers={"Authorization": "Bearer " + TOKEN})
    response = connection.getresponse()
    value = json.load(response)
    return of_reply(value) if response.status == 200 else Answer(False, response.status in (503, 504), str(value))
