"""What gRPC clients rely on, checked with grpcio against a node. api/grpc.sh provides the stubs and the environment."""
import json
import os
import subprocess
import unittest

import grpc
import health_pb2
import health_pb2_grpc
import status_pb2
from connect import address, auth, channel
from fly.v1 import common_pb2, edge_pb2, edge_pb2_grpc, health_pb2 as echo_pb2, health_pb2_grpc as echo_pb2_grpc
from google.protobuf import descriptor_pb2, descriptor_pool
from v1 import reflection_pb2 as reflection_v1, reflection_pb2_grpc as reflection_v1_grpc
from v1alpha import reflection_pb2 as reflection_v1alpha, reflection_pb2_grpc as reflection_v1alpha_grpc

Code = grpc.StatusCode
edge = edge_pb2_grpc.EdgeStub(channel)
echo = echo_pb2_grpc.HealthStub(channel).Echo
health = health_pb2_grpc.HealthStub(channel)


def flyrpc(*arguments):
    return subprocess.check_output(["flyrpc", *arguments], text=True, stderr=subprocess.DEVNULL).strip()


class Checks(unittest.TestCase):
    def fails(self, code, function, *arguments, **options):
        with self.assertRaises(grpc.RpcError) as caught:
            function(*arguments, **options)
        self.assertEqual(caught.exception.code(), code, caught.exception.details())
        return caught.exception

    def test_health_needs_no_token(self):
        serving = health_pb2.HealthCheckResponse.SERVING
        for service in ("", "fly.v1.Edge"):
            self.assertEqual(health.Check(health_pb2.HealthCheckRequest(service=service)).status, serving)
        self.fails(Code.NOT_FOUND, health.Check, health_pb2.HealthCheckRequest(service="none"))

    def test_status_details(self):
        request = edge_pb2.LaunchRequest(region="SNI", cores=1, memory_bytes=10**9, key=b"\0" + os.urandom(15))
        error = self.fails(Code.INVALID_ARGUMENT, edge.Launch, request, metadata=auth)
        trailers = dict(error.trailing_metadata())
        status = status_pb2.Status.FromString(trailers["grpc-status-details-bin"])
        refusal = common_pb2.Refusal()
        self.assertTrue(status.details[0].Unpack(refusal))
        self.assertEqual((status.code, status.message), (3, error.details()))
        self.assertEqual((refusal.reason, trailers["fly-reason"]), (common_pb2.REASON_REGION_UNKNOWN, "REGION_UNKNOWN"))
        self.assertIn("Singapore", error.details())

    def test_final_refusal_stops_the_retry_policy(self):
        policy = {"maxAttempts": 5, "initialBackoff": "3600s", "maxBackoff": "3600s", "backoffMultiplier": 1,
                  "retryableStatusCodes": ["INVALID_ARGUMENT"]}
        config = json.dumps({"methodConfig": [{"name": [{"service": "fly.v1.Edge"}], "retryPolicy": policy}]})
        request = edge_pb2.LaunchRequest(region="SNI", cores=1, memory_bytes=10**9)
        with grpc.insecure_channel(address, [("grpc.service_config", config)]) as patient:
            error = self.fails(Code.INVALID_ARGUMENT, edge_pb2_grpc.EdgeStub(patient).Launch, request, metadata=auth, timeout=60)
        self.assertEqual(dict(error.trailing_metadata()).get("grpc-retry-pushback-ms"), "-1")

    def test_reflection_describes_every_service(self):
        for pb, stubs in (reflection_v1, reflection_v1_grpc), (reflection_v1alpha, reflection_v1alpha_grpc):
            info = stubs.ServerReflectionStub(channel).ServerReflectionInfo

            def ask(*queries):
                return list(info((pb.ServerReflectionRequest(**query) for query in queries), metadata=auth))

            names = [service.name for service in ask({"list_services": ""})[0].list_services_response.service]
            self.assertLessEqual({"fly.v1.Edge", "fly.v1.Deploys", "grpc.health.v1.Health"}, set(names))
            for name, answer in zip(names, ask(*({"file_containing_symbol": name} for name in names)), strict=True):
                pool = descriptor_pool.DescriptorPool()
                for file in reversed(answer.file_descriptor_response.file_descriptor_proto):
                    pool.AddSerializedFile(file)
                self.assertTrue(pool.FindServiceByName(name).methods)
            options = "google.protobuf.MethodOptions"
            named, extension, numbers, missing = ask(
                {"file_by_filename": "fly/v1/options.proto"},
                {"file_containing_extension": {"containing_type": options, "extension_number": 50744}},
                {"all_extension_numbers_of_type": options}, {"file_containing_symbol": "fly.v1.None"})
            for answer in named, extension:
                file = answer.file_descriptor_response.file_descriptor_proto[0]
                self.assertEqual(descriptor_pb2.FileDescriptorProto.FromString(file).name, "fly/v1/options.proto")
            self.assertEqual(numbers.all_extension_numbers_response.extension_number, [50744])
            self.assertEqual((missing.error_response.error_code, missing.original_request.file_containing_symbol),
                             (5, "fly.v1.None"))
            self.fails(Code.UNAUTHENTICATED, list, info(iter([pb.ServerReflectionRequest(list_services="")])))

    def test_deadline_ends_a_stream(self):
        self.fails(Code.DEADLINE_EXCEEDED, list, edge.Watch(edge_pb2.WatchRequest(), metadata=auth, timeout=0.2))

    def test_revoked_token_ends_its_stream(self):
        token = flyrpc("token", "create", "--subject", "leaver", "--scope", "watch,regions")
        own = [("authorization", "Bearer " + token)]
        batches = edge.Watch(edge_pb2.WatchRequest(), metadata=own, timeout=60)
        next(batches)
        flyrpc("token", "revoke", "--subject", "leaver")
        self.fails(Code.UNAUTHENTICATED, list, batches)
        self.fails(Code.UNAUTHENTICATED, edge.Regions, edge_pb2.RegionsRequest(), metadata=own)

    def test_bad_input_does_not_harm_other_calls(self):
        batches = edge.Watch(edge_pb2.WatchRequest(), metadata=auth, timeout=120)
        next(batches)
        for target in channel, grpc.insecure_channel(address, [("grpc.use_local_subchannel_pool", 1)]):
            launch = target.unary_unary("/fly.v1.Edge/Launch")
            self.fails(Code.INTERNAL, launch, b"\xff" * 100, metadata=auth)
            self.fails(Code.RESOURCE_EXHAUSTED, launch, bytes(20 << 20), metadata=auth)
            self.fails(Code.RESOURCE_EXHAUSTED, launch, b"", metadata=auth + [("padding", "x" * 20000)])
            self.fails(Code.UNIMPLEMENTED, launch, bytes(1000), metadata=auth, compression=grpc.Compression.Gzip)
            self.fails(Code.UNAUTHENTICATED, launch, b"", metadata=[("authorization", "Bearer " + "x" * 9000)])
        request = edge_pb2.LaunchRequest(region="SIN", cores=1, memory_bytes=10**9, key=b"\0" + os.urandom(15))
        vm = edge.Launch(request, metadata=auth).vm
        self.assertTrue(any(event.vm == vm.id for batch in batches for event in batch.events))
        batches.cancel()

    def test_concurrent_calls_get_their_own_replies(self):
        payloads = [os.urandom(900000 if i % 50 == 0 else i) for i in range(600)]
        calls = [echo.future(echo_pb2.EchoMessage(payload=payload), metadata=auth) for payload in payloads]
        self.assertTrue([call.result().payload for call in calls] == payloads)


unittest.main()
