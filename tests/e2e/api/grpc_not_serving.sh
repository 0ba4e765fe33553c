#!/bin/bash
# An edge that loses its quorum ends its open gRPC watches once. It keeps other watches, and accepts new ones.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"
. "$root/tests/e2e/lib/grpc.sh"

free_port
export GRPC_EDGE=127.0.0.1:$port
peer() {
    local edge=()
    [ "$2" != 3 ] || edge=(--roles 'peer,edge' --grpc "$GRPC_EDGE")
    "$1" "p$2" --roles peer --machines "$tmp/machines.csv" --share "$2/3" "${edge[@]}"
}
own_etcd
printf 'name,region,cores,memory\na,SIN,1,1GB\nb,SIN,1,1GB\nc,SIN,1,1GB\n' >"$tmp/machines.csv"
cluster_init p1 --region SIN
peer start_member 1
for i in 2 3; do
    cluster_join "p$i" --roles peer,edge --region SIN
    peer start_member "$i"
done
start_move
wait_for 120 "the slices in etcd" shared 3
use_edges watch,read p3
wait_for 60 "the edge to serve" flyrpc rpc health
make_stubs

step "the quorum is lost"
flyrpc rpc call fly.v1.Edge/Watch --json --timeout 10m >"$tmp/other" 2>&1 </dev/null &
other=$!
PYTHONPATH+=:$clients python3 - >"$tmp/client" 2>&1 <<'PYTHON' &
from connect import auth, channel, grpc
from fly.v1 import edge_pb2, edge_pb2_grpc

edge = edge_pb2_grpc.EdgeStub(channel)
try:
    for reply in edge.Watch(edge_pb2.WatchRequest(), metadata=auth, timeout=180):
        print("watching", flush=True)
except grpc.RpcError as error:
    assert error.code() == grpc.StatusCode.UNAVAILABLE, error
replies = edge.Watch(edge_pb2.WatchRequest(since=reply.cursor), metadata=auth, timeout=180)
assert next(replies).cursor and next(replies).cursor
PYTHON
client=$!
wait_for 60 "the watch" grep -q watching "$tmp/client"
wait_for 60 "the other watch" grep -q cursor "$tmp/other"
for name in p1 p2; do
    session_members "${node_pid[$name]}" | xargs -r kill -KILL
done
wait "$client" || fail "the client: $(<"$tmp/client")"
expect_exit 1 flyrpc rpc health
kill -0 "$other" || fail "the other watch has ended: $(<"$tmp/other")"
