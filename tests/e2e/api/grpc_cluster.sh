#!/bin/bash
# gRPC on default settings from another host, with TLS: the guide's clients launch a VM and deploy an app through an
# edge that joined the cluster, and Exec streams in both directions. The script has its own network.
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/grpc.sh"
[ -n "${FLY_OWN_NET:-}" ] || skip "needs a network of its own"

unshare --net sleep infinity &
other=$!
has_own_network() { ! [ "/proc/$other/ns/net" -ef /proc/self/ns/net ]; }
wait_for 10 "the edge's network" has_own_network
on_edge=(nsenter --net --target "$other")
{
    ip link set lo up && ip link add lan type veth peer name lan netns "$other" &&
        ip address add 192.0.2.1/24 dev lan && ip link set lan up &&
        "${on_edge[@]}" sh -c 'ip link set lo up && ip address add 192.0.2.2/24 dev lan && ip link set lan up'
} || fail "no network"

# start NAME [PREFIX...] - `flynode run` with the settings that init or join stored
start() {
    : >"$tmp/$1/log"
    "${@:2}" setsid flynode run --state "$tmp/$1/state" --beacon off --http off </dev/null >>"$tmp/$1/log" 2>&1 &
    node_pid[$1]=$! node_port[$1]=7401
    wait_for "$ready_s" "node $1 to serve" member_serves "$1"
}

step "a host, and an edge that joins"
unset FLYNODE_GRPC
mkdir "$tmp/a" "$tmp/b"
expect_exit 0 flynode init --state "$tmp/a/state" --name a --host --region SIN --advertise 192.0.2.1 \
    --roles-for-join edge --json
join_token=$(json_get .join_token)
start a
expect_exit 0 "${on_edge[@]}" flynode join --state "$tmp/b/state" --name b --roles edge "$join_token"
start b "${on_edge[@]}"
FLYRPC_TOKEN=$(token_of a regions,launch,run,exec,read,destroy,watch)
export FLYRPC_TOKEN FLYRPC_EDGE=192.0.2.2 FLYRPC_CA=$tmp/a/state/tls-ca.pem GRPC_EDGE=192.0.2.2:7408
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
wait_for 30 "the host" has_host
make_stubs

step "TLS negotiates h2 and nothing else, and plaintext gets no answer"
tls=(openssl s_client -connect "$GRPC_EDGE" -CAfile "$FLYRPC_CA" -verify_return_error -alpn)
expect_exit 0 "${tls[@]}" http/1.1,h2
expect_text "$out" "ALPN protocol: h2"
expect_exit 1 "${tls[@]}" http/1.1
expect_exit 1 env -u FLYRPC_CA python3 "$clients/launch.py"
expect_text "$err" UNAVAILABLE

step "a launch"
expect_exit 0 python3 "$clients/launch.py"
expect_text "$out" "SIN Singapore"
expect_exit 0 flyrpc destroy "$(sed -n 's/^started \([^ ]*\) .*/\1/p' "$out")"

step "a deploy whose archive has several parts"
mkdir "$tmp/site"
echo "deployed over gRPC" >"$tmp/site/index.html"
head -c 1500000 /dev/urandom >"$tmp/site/large"
expect_exit 0 python3 "$clients/deploy.py" hello "$tmp/site"
url=$(cat "$out")
expect_equal "$(curl -sS -m 20 "$url/")" "deployed over gRPC" "the page"
curl -sS -m 20 "$url/large" | cmp - "$tmp/site/large" || fail "the large file"
mkdir "$tmp/empty"
expect_exit 1 python3 "$clients/deploy.py" empty "$tmp/empty"
refuse_text "$err" Traceback

step "Exec copies more data than all windows hold"
expect_exit 0 flyrpc list --json
vm=$(json_get '.[] | select(.name | startswith("hello")) | .id')
PYTHONPATH+=:$clients expect_exit 0 python3 -c 'import os, sys
from connect import auth, channel
from fly.v1 import edge_pb2 as pb, edge_pb2_grpc
parts = [os.urandom(32768) for _ in range(200)]
requests = [pb.ExecRequest(start=pb.ExecStart(vm=sys.argv[1], command=["sh", "-c", "cat; exit 3"])),
            *(pb.ExecRequest(input=part) for part in parts), pb.ExecRequest(input_ends=True)]
replies = list(edge_pb2_grpc.EdgeStub(channel).Exec(iter(requests), metadata=auth))
assert b"".join(reply.output for reply in replies) == b"".join(parts)
assert replies[-1].ended and replies[-1].exit_code == 3' "$vm"

step "the reset of another node's slice includes a stopped VM"
expect_exit 0 flyrpc stop hello
PYTHONPATH+=:$clients expect_exit 0 python3 -c 'import sys
from connect import auth, channel
from fly.v1 import edge_pb2 as pb, edge_pb2_grpc
edge = edge_pb2_grpc.EdgeStub(channel)
ahead = edge.Events(pb.EventsRequest(), metadata=auth).cursor.rsplit(":", 1)[0] + ":99999999"
reset = next(reply for reply in edge.Watch(pb.WatchRequest(since=ahead), metadata=auth) if reply.reset)
assert sys.argv[1] in [vm.id for vm in reset.vms] and not reset.reset_continues' "$vm"

step "the default port yields to another setting"
stop_node b
FLYNODE_NAMES=127.0.0.1:7408 start b "${on_edge[@]}"
expect_text "$tmp/b/log" grpc=off

step "only edges listen"
stop_node b
stop_node a
expect_exit 64 flynode run --state "$tmp/a/state" --roles peer --grpc 192.0.2.1
expect_text "$err" "grpc needs"
