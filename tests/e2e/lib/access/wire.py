"""Sends a request of rows.py over gRPC or HTTP, and reports the answer in the same terms for both."""
import base64
import http.client
import json
import os
import threading
from dataclasses import dataclass

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, field_mask_pb2, json_format, message_factory, wrappers_pb2

OK, DENIED, MISSING, SIGNED_OUT, UNMET = "ok", "denied", "not found", "unauthenticated", "failed precondition"
HANG_S = int(os.environ.get("FLY_CALL_S", 180 * int(os.environ.get("FLY_SLOW", "1"))))


@dataclass
class Answer:
    outcome: str
    data: bytes
    value: object = None  # the reply as JSON


class Rpc:
    """One gRPC connection. `methods` is the node's own list, from its reflection service."""

    OUTCOMES = {"PERMISSION_DENIED": DENIED, "NOT_FOUND": MISSING, "UNAUTHENTICATED": SIGNED_OUT,
                "FAILED_PRECONDITION": UNMET}

    def __init__(self, address, token):
        self.channel = grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0)])
        self.pool = descriptor_pool.DescriptorPool()
        self.factory = message_factory.MessageFactory(self.pool)
        self.methods = {}

        def reflect(method, request):
            return self.channel.unary_unary("/fly.v1.Reflection/" + method)(request, metadata=self.auth(token))

        # FieldMask and the wrappers have the same encoding as the messages of reflection.proto.
        for name in field_mask_pb2.FieldMask.FromString(reflect("List", b"")).paths:
            reply = reflect("Describe", wrappers_pb2.StringValue(value=name).SerializeToString())
            files = wrappers_pb2.BytesValue.FromString(reply).value
            for file in descriptor_pb2.FileDescriptorSet.FromString(files).file:
                self.pool.Add(file)
                for service in file.service:
                    if f"{file.package}.{service.name}" == name:
                        self.methods |= {f"{service.name}/{method.name}": method for method in service.method}

    @staticmethod
    def auth(token):
        return [("authorization", "Bearer " + token)] if token else []

    def message(self, name, fields=None):
        empty = self.factory.GetPrototype(self.pool.FindMessageTypeByName(name.lstrip(".")))()
        return json_format.ParseDict(fields or {}, empty)

    def packed(self, name, fields):
        return base64.b64encode(self.message(name, fields).SerializeToString()).decode()

    def streams(self, entry):
        return self.methods[entry].server_streaming or self.methods[entry].client_streaming

    def open(self, token, entry, fields):
        request = self.message(self.methods[entry].input_type, fields).SerializeToString()
        ended = threading.Event()

        def requests():
            yield request
            if self.methods[entry].client_streaming:
                ended.wait()

        call = self.channel.stream_stream("/fly.v1." + entry)(requests(), metadata=self.auth(token), timeout=HANG_S)
        if not call.add_callback(ended.set):
            ended.set()
        return call

    def failure(self, call):
        return Answer(self.OUTCOMES.get(call.code().name, call.code().name), call.details().encode())

    def send(self, token, entry, fields=None):
        """Of a stream, returns the first message."""
        call = self.open(token, entry, fields)
        try:
            data = next(call)
        except grpc.RpcError:
            return self.failure(call)
        call.cancel()
        reply = self.message(self.methods[entry].output_type)
        reply.ParseFromString(data)
        return Answer(OK, data, json_format.MessageToDict(reply, preserving_proto_field_name=True))

    def hold(self, token, entry, fields):
        """Returns a function that waits for the call's end, and returns the outcome."""
        call = self.open(token, entry, fields)
        if self.streams(entry):
            next(call)

        def end():
            try:
                for _ in call:
                    pass
                return OK
            except grpc.RpcError:
                return self.failure(call).outcome

        return end


class Http:
    """`routes` comes from docs/openapi.json, which test_openapi keeps equal to the server's table."""

    OUTCOMES = {401: SIGNED_OUT, 403: DENIED, 404: MISSING}

    def __init__(self, address, openapi):
        self.address = address
        with open(openapi) as file:
            paths = json.load(file)["paths"]
        self.routes = {f"{method.upper()} {path}": paths[path][method] for path in paths for method in paths[path]}

    def streams(self, entry):
        responses = self.routes[entry]["responses"]
        return "101" in responses or "text/event-stream" in responses.get("200", {}).get("content", {})

    def start(self, token, entry, request):
        connection = http.client.HTTPConnection(self.address, timeout=HANG_S)
        body = request.get("body")
        headers = dict(Authorization="Bearer " + token) if token else {}
        headers |= request.get("headers", {})
        if isinstance(body, dict):
            body, headers["Content-Type"] = json.dumps(body), "application/json"
        connection.request(entry.split()[0], request["url"], body, headers)
        return connection

    def sign_in(self, token):
        """Returns the headers of a browser that is signed in."""
        with self.start("", "POST", {"url": "/v1/session", "body": {"token": token}}).getresponse() as response:
            headers = {"Cookie": response.getheader("Set-Cookie").split(";")[0], "Origin": "http://" + self.address}
        assert self.send("", "GET", {"url": "/v1/members", "headers": headers}).outcome == OK
        return headers

    def read_websocket(self, stream, to_end):
        """Reads up to the close frame, or else the first message that is no error. A close code is 4000 + a status."""
        while head := stream.read(2):
            kind, size = head[0] & 15, head[1]
            data = stream.read(size if size < 126 else int.from_bytes(stream.read(2 if size == 126 else 8), "big"))
            if kind == 8:
                code = int.from_bytes(data[:2], "big")
                return Answer(self.OUTCOMES.get(code - 4000, f"close code {code}"), data)
            if not to_end and kind in (1, 2) and not data.startswith(b'{"t":"error"'):
                return Answer(OK, b"")
        return Answer("no close frame", b"")

    def send(self, token, entry, request):
        """Of a stream, returns only the status."""
        connection = self.start(token, entry, request)
        response = connection.getresponse()
        if response.status == 101:
            answer = self.read_websocket(response.fp, False)
            response.close()
            connection.close()
            return answer
        endless = "event-stream" in response.getheader("Content-Type", "")
        data = b"" if endless else response.read()
        connection.close()
        value = json.loads(data) if data and "json" in response.getheader("Content-Type", "") else None
        with open(os.environ["FLY_RESPONSES"], "a") as record:  # for check_responses.py
            fields = entry.split()[0], request["url"], response.status, response.getheader("Content-Type", ""), json.dumps(value)
            record.write("".join(f"{field}\0" for field in fields))
        outcome = OK if response.status < 300 else self.OUTCOMES.get(response.status, f"HTTP {response.status}")
        return Answer(UNMET if b'"FAILED_PRECONDITION"' in data and outcome != OK else outcome, data, value)

    def hold(self, token, entry, request):
        """Like Rpc.hold. An event stream has sent its status long before its end, and so has no outcome."""
        connection = self.start(token, entry, request)
        stream = connection.sock.makefile("rb")
        begins = self.streams(entry) or "Expect" in request.get("headers", {})
        if begins:
            status = stream.readline()
            assert status.split()[1] in (b"100", b"101", b"200"), f"{entry}: {status}"
        upgraded = begins and status.split()[1] == b"101"
        if upgraded:
            http.client.parse_headers(stream)
            assert self.read_websocket(stream, False).outcome == OK, entry

        def end():
            with stream:
                if not begins:
                    status = int(stream.readline().split()[1])
                    return self.OUTCOMES.get(status, f"HTTP {status}")
                if upgraded:
                    return self.read_websocket(stream, True).outcome
                data = b""
                while not data.endswith(b"\r\n0\r\n\r\n"):  # the last chunk
                    part = stream.read1()
                    if not part:
                        break
                    data += part
                return None

        return end
