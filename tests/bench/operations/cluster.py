"""A running cluster, and its three interfaces."""
import http.client
import json
import os
import subprocess
import time

import grpc
from fly.v1 import admin_pb2, edge_pb2, line_pb2, machines_file_pb2, tending_pb2
from google.protobuf import symbol_database

SERVICES = {name: service for module in (admin_pb2, edge_pb2, line_pb2, machines_file_pb2, tending_pb2)
            for name, service in module.DESCRIPTOR.services_by_name.items()}


class Cluster:
    def __init__(self, path):
        with open(path) as file:
            self.facts = json.load(file)
        self.machines = self.facts["machines"]
        self.authorization = "Bearer " + self.facts["token"]
        self.environment = {**os.environ, "FLYRPC_ADDR": self.facts["address"], "FLYRPC_TOKEN": self.facts["token"],
                            "FLYRPC_TIMEOUT": "60s"}
        self.channel = self.connection = None

    def cpu_ms(self):
        """Of all nodes and etcd servers. The clock's id is that of clock_getcpuclockid(3)."""
        return 1000 * sum(time.clock_gettime(~pid << 3 | 2) for pid in self.facts["pids"])

    def disconnect(self):
        for each in filter(None, (self.channel, self.connection)):
            each.close()
        self.channel = self.connection = None

    def command(self, line, may_find_faults=False):
        done = subprocess.run(["flyrpc", *line.split()], env=self.environment, stdin=subprocess.DEVNULL,
                              capture_output=True, check=False)
        assert done.returncode in ((0, 1) if may_find_faults else (0,)), (line, done.stderr)

    def grpc(self, name, /, **fields):
        """Of a stream, it returns the first reply."""
        service, method = name.split("/")
        method = SERVICES[service].methods_by_name[method]
        request, reply = (symbol_database.Default().GetSymbol(kind.full_name)
                          for kind in (method.input_type, method.output_type))
        self.channel = self.channel or grpc.insecure_channel(self.facts["grpc"], [("grpc.enable_http_proxy", 0)])
        replies = self.channel.unary_stream("/fly.v1." + name)(
            request(**fields).SerializeToString(), metadata=[("authorization", self.authorization)], timeout=60)
        return reply.FromString(next(replies) if name == "Edge/Watch" else list(replies)[0])

    def http(self, line, body=None, key=None):
        """Of a stream, it reads the first line."""
        self.connection = self.connection or http.client.HTTPConnection(self.facts["http"], timeout=60)
        headers = {"Authorization": self.authorization, "Connection": "keep-alive"}
        if key is not None:
            headers["Idempotency-Key"] = key
        if body is not None:
            headers["Content-Type"] = "text/csv" if isinstance(body, bytes) else "application/json"
        self.connection.request(*line.split(), json.dumps(body) if isinstance(body, dict) else body, headers)
        with self.connection.getresponse() as response:
            kind = response.getheader("Content-Type", "")
            text = response.readline() if "event-stream" in kind else response.read()
        assert response.status < 300, (line, text)
        return json.loads(text) if "json" in kind else text

    def grpc_pages(self, name, cursor="after", /, **fields):
        while following := self.grpc(name, **fields).next:
            fields[cursor] = following

    def http_pages(self, line, cursor="after"):
        page = self.http(line)
        while page.get("next"):
            page = self.http(f"{line}&{cursor}={page['next']}")
