#!/bin/bash
# Only its owner or an admin destroys a program, on every route and at a standby leader.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/dash.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/etcd.sh"

user_token() { flyrpc token create --state "$tmp/host/state" --sub "$1" --scope regions,launch,run,read,destroy; }
launch() {
    run flyrpc launch --region SIN --cores 1 --memory 100MB --json "$@"
    [ "$code" -eq 0 ] && vm=$(json_get .id)
}
denied() {
    expect_exit 77 flyrpc "$@"
    expect_text "$err" "ada"
}
standby_leads() {
    flyrpc slice list --json 2>/dev/null | jq -e 'all(.[]; .owner == "other")' >/dev/null && vm_is .id
}

etcd_make 1
etcd_start 0
cluster_init host --region SIN --roles-for-join peer,edge,dash
start_member host --host --host-cores 8 --etcd "$etcd_urls"
cluster_join other --roles peer,edge
start_member other --etcd "$etcd_urls"
cluster_join edge --roles edge,dash
free_port
nng=127.0.0.1:$port
free_port
dash_url=http://127.0.0.1:$port
start_member edge --http "127.0.0.1:$port" --nng "$nng"
use_edges read,destroy,admin edge
admin=$FLYRPC_TOKEN ada=$(user_token ada) bob=$(user_token bob)

step "only the owner destroys a plain allocation, or a program"
FLYRPC_TOKEN=$ada
wait_for 30 "an allocation" launch --key plain
FLYRPC_TOKEN=$bob expect_exit 77 flyrpc destroy "$vm"
expect_exit 0 flyrpc destroy "$vm"
wait_for 30 "a program" launch --key first -- sleep 1000
expect_exit 0 flyrpc destroy "$vm"

step "an edge without a proxy refuses another user's name"
shop=(--name shop --port 8080 --health none --wait -- sleep 1000)
FLYRPC_ADDR=127.0.0.1:${node_port[host]} launch "${shop[@]}" || fail "the first VM was refused"
FLYRPC_ADDR=127.0.0.1:${node_port[host]} FLYRPC_TOKEN=$bob launch "${shop[@]}" && fail "bob got the name"
expect_json '.error.reason == "NAME_TAKEN"'
launch "${shop[@]}" || fail "the owner's second VM was refused"

step "the name is taken before its VM has started"
cart=(--name cart --port 8080 -- sleep 1000)
FLYRPC_ADDR=127.0.0.1:${node_port[host]} launch "${cart[@]}" || fail "the first VM was refused"
FLYRPC_ADDR=127.0.0.1:${node_port[host]} FLYRPC_TOKEN=$bob launch "${cart[@]}" && fail "bob got the name"
expect_json '.error.reason == "NAME_TAKEN"'

step "another user is refused"
wait_for 30 "a program" launch --key second -- sleep 1000
settles '.state == "VM_STATE_STARTED"'
FLYRPC_TOKEN=$bob
for address in "127.0.0.1:${node_port[host]}" "127.0.0.1:${node_port[edge]}" "nng+tcp://$nng"; do
    FLYRPC_ADDR=$address denied destroy "$vm"
done
denied destroy "${vm%?}"
denied logs --delete "$vm"
dash DELETE "/v1/vms/$vm"
http_error 403 SCOPE_MISSING
expect_json '.error.retryable == false'
expect_exit 0 flyrpc cancel second
vm_is '.state == "VM_STATE_STARTED"' || fail "the program does not run"

step "a standby leader refuses the user too, and obeys an admin"
kill -TERM "${node_pid[host]}"
wait_for 60 "the standby to lead" standby_leads
denied destroy "$vm"
FLYRPC_ADDR=127.0.0.1:${node_port[other]} denied destroy "$vm"
FLYRPC_TOKEN=$admin expect_exit 0 flyrpc destroy "$vm"
settles '.state == "VM_STATE_DESTROYED"'
