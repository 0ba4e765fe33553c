#!/bin/bash
# Watchers over RPC, nng, HTTP and gRPC see a peer join, die, return, leave and be removed. The removal resets its slice.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/grpc.sh"

declare -A at
for protocol in nng http grpc; do
    free_port
    at[$protocol]=127.0.0.1:$port
done
start() {
    printf '%s\n' name,region,cores,memory_gb "${1}1,SIN,8,64" >"$tmp/$1.csv"
    start_member "$1" --machines "$tmp/$1.csv" "${@:2}"
}
start_edge() { start a --nng "${at[nng]}" --http "${at[http]}" --grpc "${at[grpc]}"; }
lines() { sed -n 's/^data: //; /^{/p' "$tmp/$1.events"; }
shows() { lines "$1" | jq -es "$2" >/dev/null; }
all_show() {
    local protocol
    for protocol in rpc nng http grpc; do
        wait_for 60 "$1 over $protocol" shows "$protocol" "$1"
    done
}
last_of_b_is() { all_show "map(select(.name == \"b\")) | last | .type == \"member_$1\" and .state == \"$2\""; }

cluster_init a
start_edge
mkdir "$PYTHONPATH"
expect_exit 0 protoc -I "$root/proto" --python_out="$PYTHONPATH" --grpc_out="$PYTHONPATH" \
    --plugin=protoc-gen-grpc=/usr/bin/grpc_python_plugin "$root"/proto/fly/v1/{common,edge,options}.proto

step "the members need the scope read"
use_edges watch a
expect_exit 77 flyrpc watch --members --timeout 20s
use_edges regions,launch,destroy,read,watch,run,exec,admin a
events=(curl -sN -H "Authorization: Bearer $FLYRPC_TOKEN")
expect_exit 0 "${events[@]}" "http://${at[http]}/v1/events?members=maybe"
expect_text "$out" "members must be true or false"

step "each watcher begins with the members, whatever its filter"
watchers=()
watch() {
    "${@:2}" >"$tmp/$1.events" 2>"$tmp/$1.err" &
    watchers+=($!)
}
watch plain flyrpc watch --json
watch text flyrpc watch --members
watch rpc flyrpc watch --members --json --type vm_started
watch nng flyrpc watch --members --json --type vm_started --addr "nng+tcp://${at[nng]}"
watch http "${events[@]}" "http://${at[http]}/v1/events?members=true"
watch grpc python3 -uc '
import json, os, sys, grpc
from fly.v1 import edge_pb2, edge_pb2_grpc
edge = edge_pb2_grpc.EdgeStub(grpc.insecure_channel(sys.argv[1]))
auth = [("authorization", "Bearer " + os.environ["FLYRPC_TOKEN"])]
for batch in edge.Watch(edge_pb2.WatchRequest(members=True), metadata=auth):
    if batch.members_reset:
        print(json.dumps({"type": "members", "count": len(batch.members)}))
    for m in batch.members:
        kind = edge_pb2.MemberEventType.Name(m.type).lower().replace("_event", "")
        print(json.dumps({"type": kind, "name": m.name, "state": m.state}))
    if batch.reset:
        print(json.dumps({"slice": batch.reset_slice, "reason": batch.reset_reason}))' "${at[grpc]}"
all_show '.[0] == {type: "members", count: 1} and .[1].type == "member_present" and .[1].name == "a"'

step "a peer joins, dies, returns and leaves"
cluster_join b
start b
all_show 'any(.type == "member_joined" and .name == "b")'
has_b1() { run flyrpc candidates --region SIN --cores 1 --memory 1 && grep -q b1 "$out"; }
wait_for 60 "the new machine" has_b1
expect_exit 0 flyrpc launch --candidates b1 --cores 1 --memory 1 --json
slice=$(json_get .slice)
wait_for 30 "the launch among the members' events" shows nng 'any(.type == "vm_started")'
kill9_node b
last_of_b_is died dead
all_show 'any(.type == "member_suspected")'
wait_for 30 "the line of text" grep -qE ' member_died +name=b +state=dead ' "$tmp/text.events"
start b
last_of_b_is returned alive
stop_node b
last_of_b_is left left

step "its removal ends its membership and its VMs, once"
expect_exit 0 flyrpc cluster slice forget "$slice" --yes
expect_exit 0 flyrpc machines remove b --yes --accept-loss unchecked
last_of_b_is removed left
all_show "map(select(.reason).slice) == [\"$slice\"] and (map(select(.type == \"members\")) | length) == 1"
shows plain 'length > 0 and all(.type | startswith("member") | not)' || fail "a plain watch shows members"

step "a watcher that reconnects gets the list again"
stop_node a
start_edge
for protocol in rpc nng; do
    wait_for 60 "the second list over $protocol" shows "$protocol" '.[-2:] | map(.type) == ["members", "member_present"]'
done
kill "${watchers[@]}" 2>/dev/null
stop_node a
