#!/bin/bash
# Only its owner destroys an allocation, unless an admin lets everyone: at every edge, over HTTP, and across restarts.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"

token() { flyrpc token create --state "$tmp/a/state" --sub "$1" --scope regions,launch,read,destroy </dev/null; }
start_a() { start_member a --machines "$root/data/machines.csv" --http "${dash_url#http://}"; }
at() { export FLYRPC_ADDR=127.0.0.1:${node_port[$1]}; }
policy_is() { [ "$(flyrpc cluster destroy-policy --json </dev/null | jq -r .destroy_policy)" = "$1" ]; }
launch_for_ada() {
    FLYRPC_TOKEN=$ada expect_exit 0 flyrpc launch --region SIN --cores 1 --memory 1 --name adas-db --json
    vm=$(json_get .id)
}
bob_is_refused() {
    FLYRPC_TOKEN=$bob expect_exit 77 flyrpc destroy "$1" --timeout 30s
    expect_text "$err" "belongs to ada"
}

free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_a
cluster_join b
start_member b --roles edge
use_edges regions,read,destroy,admin b
wait_for 30 "the machines" adds_up "$root/data/machines.csv"
ada=$(token ada) bob=$(token bob)

step "by default, only the owner may destroy an allocation"
FLYRPC_TOKEN=$bob expect_exit 77 flyrpc cluster destroy-policy owner
expect_exit 64 flyrpc cluster destroy-policy nobody
run flyrpc rpc call fly.v1.Edge/Set '{"destroy_policy": "nobody"}'
expect_text "$err" "must be owner or everyone"
launch_for_ada
for edge in a b; do
    at "$edge"
    expect_exit 0 policy_is owner
    bob_is_refused "$vm"
    bob_is_refused adas-db
done

step "an admin lets everyone"
expect_exit 0 flyrpc cluster destroy-policy everyone
at a
wait_for 30 "the policy at the leader" policy_is everyone
at b
FLYRPC_TOKEN=$bob expect_exit 0 flyrpc destroy "$vm"

step "the limit also protects a VM that exists"
launch_for_ada
expect_exit 0 flyrpc cluster destroy-policy owner --json
expect_json '. == {destroy_policy: "owner"}'
for edge in b a; do
    at "$edge"
    wait_for 30 "the policy at $edge" policy_is owner
    bob_is_refused "$vm"
    bob_is_refused adas-db
    FLYRPC_TOKEN=$ada expect_exit 0 flyrpc destroy "$vm"
    FLYRPC_TOKEN=$ada expect_exit 0 flyrpc destroy "$vm"
    launch_for_ada
    expect_exit 0 flyrpc destroy "$vm"
    launch_for_ada
done
FLYRPC_TOKEN=$bob dash DELETE "/v1/vms/$vm"
http_is 403
expect_exit 0 flyrpc cluster audience --json
expect_json '.automatic_ports == "everyone"'

step "the limit holds without the files of settings"
stop_node b
stop_node a
expect_exit 0 rm "$tmp"/{a,b}/state/tokens
start_a
start_member b --roles edge
at b
wait_for 30 "the machines" adds_up "$root/data/machines.csv"
bob_is_refused "$vm"

step "an admin ends the limit"
at a
expect_exit 0 flyrpc cluster destroy-policy everyone
FLYRPC_TOKEN=$bob expect_exit 0 flyrpc destroy "$vm"
stop_node b
stop_node a
