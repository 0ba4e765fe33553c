#!/bin/bash
# The clients of docs/reference/APIS.md, one idempotency key across all entry points, and the scopes of HTTP routes.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/grpc.sh"
needs python3:grpc python3:google.protobuf grpc_python_plugin nngcat

step "the guide shows the examples as they are"
for file in "$clients"/{generate.sh,connect.py,launch.py} "$root/client/examples/http/launch.sh"; do
    [[ "$(<"$root/docs/reference/APIS.md")" == *"$(<"$file")"* ]] || fail "not ${file##*/}"
done

make_stubs
for name in http nng grpc; do
    free_port
    declare "$name=127.0.0.1:$port"
done
# shellcheck disable=SC2154
export DASH=http://$http EDGE=tcp://$nng GRPC_EDGE=$grpc EVENTS=ipc://$tmp/events
start_node a --http "$http" --nng "$nng" --grpc "$grpc" --events-pub "$EVENTS"
use a regions,launch,read,watch,destroy
cd "$tmp" || exit 1

# only_vm - the last output names Singapore, and the only VM, which is then destroyed
only_vm() {
    expect_text "$out" Singapore
    cp "$out" "$tmp/printed"
    expect_exit 0 flyrpc list --json
    expect_json 'length == 1'
    expect_text "$tmp/printed" "$(json_get '.[0].id')"
    expect_exit 0 flyrpc destroy "$(json_get '.[0].id')"
}

step "regions, candidates, launch and events over gRPC, nng and HTTP"
expect_exit 0 python3 "$clients/launch.py"
only_vm
expect_exit 0 bash "$root/client/examples/nng/tour.sh"
only_vm
expect_exit 0 bash "$root/client/examples/http/launch.sh"
only_vm

# Each of these launches with a text as its key, and prints the VM's ID.
# shellcheck source=/dev/null
. <(sed -n '/^pb()/,/^}/s/^call()/nng_call()/; /^pb()/,/^}/p' "$root/client/examples/nng/tour.sh")
by_rpc() { flyrpc launch --region SIN --cores 1 --memory 1 --key "$1" --json | jq -r .id; }
by_http() {
    curl -sS -H "Authorization: Bearer $FLYRPC_TOKEN" -H "Idempotency-Key: $1" "$DASH/v1/vms" \
        --json '{"region":"SIN","cores":1,"memory":1000000000}' | jq -r .vm.id
}
by_nng() {
    nng_call Launch "region: 'SIN' cores: 1 memory_bytes: 1000000000
        key: '\\x00$(printf %s "$1" | b2sum -l 128 | cut -c -30 | sed 's/../\\x&/g')'" | sed -n 's/^  id: "\(.*\)"/\1/p'
}
by_grpc() {
    PYTHONPATH+=:$clients python3 -c 'import hashlib, sys
from connect import auth, channel
from fly.v1 import edge_pb2, edge_pb2_grpc
key = b"\0" + hashlib.blake2b(sys.argv[1].encode(), digest_size=16).digest()[:15]
request = edge_pb2.LaunchRequest(region="SIN", cores=1, memory_bytes=10**9, key=key)
print(edge_pb2_grpc.EdgeStub(channel).Launch(request, metadata=auth).vm.id)' "$1"
}

step "one key gives one VM, whichever entry point sees the key first"
for first in rpc nng grpc http; do
    id=$("by_$first" "order-$first")
    [[ $id =~ ^[0-9a-z]{12}$ ]] || fail "no VM over $first: $id"
    for way in rpc nng grpc http; do
        expect_equal "$("by_$way" "order-$first")" "$id" "the VM over $way, after $first"
    done
done
expect_exit 0 flyrpc list --json
expect_json 'length == 4'

step "each HTTP route needs the scopes that docs/openapi.json gives"
tokens=()
for scope in regions launch run exec read destroy watch admin; do
    tokens+=("$scope=$(token_of a "$scope")")
done
expect_exit 0 python3 "$root/tests/e2e/lib/http_scopes.py" "$root/docs/openapi.json" "$http" "${tokens[@]}"
