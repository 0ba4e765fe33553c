#!/bin/bash
# The gRPC listener with Debian's python3-grpcio: standard services, errors, bad input, settings and shutdown.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/grpc.sh"
needs python3:grpc python3:google.protobuf grpc_python_plugin
. "$root/tests/unpacked.sh"
unpack_once grpc-proto
protos=$(find "$unpacked_root" -path '*/grpc/health/v1/health.proto' -print -quit)
protos=${protos%/health/v1/*}

step "stubs for Flylight's services, and for gRPC's own from the package grpc-proto"
make_stubs
stubs() { expect_exit 0 protoc --python_out="$tmp/stubs" --grpc_out="$tmp/stubs" \
    --plugin=protoc-gen-grpc=/usr/bin/grpc_python_plugin -I "$@"; }
stubs "$protos/health/v1" health.proto
stubs "$protos/reflection" v1/reflection.proto v1alpha/reflection.proto
echo 'syntax = "proto3"; package google.rpc; import "google/protobuf/any.proto";
    message Status { int32 code = 1; string message = 2; repeated google.protobuf.Any details = 3; }' >"$tmp/status.proto"
stubs "$tmp" status.proto
PYTHONPATH+=:$clients

step "invalid settings"
expect_exit 64 flynode dev --state "$tmp/none" --grpc http://127.0.0.1:7408
expect_text "$err" "invalid grpc"
expect_exit 64 flynode dev --state "$tmp/none" --grpc 192.0.2.1
expect_text "$err" "not on loopback"

step "the configuration file sets the address"
free_port
export GRPC_EDGE=127.0.0.1:$port
unset FLYNODE_GRPC
mkdir -p "$XDG_CONFIG_HOME/flylight"
echo "{\"grpc\": \"$GRPC_EDGE\"}" >"$XDG_CONFIG_HOME/flylight/flynode.json"
start_node a
wait_for "$ready_s" "node a to serve" member_serves a
rm "$XDG_CONFIG_HOME/flylight/flynode.json"
expect_equal "$(grpc_of a)" "$GRPC_EDGE" "the listener"
use a regions,launch,read,watch,admin

step "calls"
expect_exit 0 python3 "$root/tests/e2e/lib/grpc_checks.py"
expect_exit 0 curl -sS "http://$GRPC_EDGE/"
expect_text "$out" "serves gRPC"

step "a port in use stops the node"
free_port
run flynode dev --state "$tmp/none" --rpc "127.0.0.1:$port" --http off --machines "$root/data/machines.csv" \
    --grpc "$GRPC_EDGE"
[ "$code" -ne 0 ] || fail "the node started"
expect_text "$err" "grpc: "

step "a node with its own RPC port takes no further port by default"
start_node b
wait_for "$ready_s" "node b to serve" member_serves b
expect_text "$tmp/b/log" grpc=off
stop_node b

step "a stopping node ends its streams, and a channel reconnects after the restart"
python3 - >"$tmp/client" 2>&1 <<'PYTHON' &
import grpc
import health_pb2 as pb
import health_pb2_grpc
from connect import auth, channel
from fly.v1 import edge_pb2, edge_pb2_grpc

edge = edge_pb2_grpc.EdgeStub(channel)
states = health_pb2_grpc.HealthStub(channel).Watch(pb.HealthCheckRequest(), timeout=120)
batches = edge.Watch(edge_pb2.WatchRequest(), metadata=auth, timeout=120)
next(batches)
print(pb.HealthCheckResponse.ServingStatus.Name(next(states).status), flush=True)
print(pb.HealthCheckResponse.ServingStatus.Name(next(states).status))
for stream in batches, states:
    try:
        list(stream)
    except grpc.RpcError as error:
        print(error.code().name)
print(edge.Regions(edge_pb2.RegionsRequest(), metadata=auth, timeout=120, wait_for_ready=True).regions[0].code)
PYTHON
client=$!
wait_for 60 "the streams" grep -q SERVING "$tmp/client"
stop_node a
start_node a --grpc "$GRPC_EDGE"
wait "$client" || fail "the client: $(cat "$tmp/client")"
expect_equal "$(paste -sd ' ' "$tmp/client")" "SERVING NOT_SERVING UNAVAILABLE UNAVAILABLE AMS" "what the client saw"
stop_node a
