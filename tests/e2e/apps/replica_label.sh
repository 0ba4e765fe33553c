#!/bin/bash
# A launch cannot pose as a replica of an app, because the hosts would remove it.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

cluster_init one --region SIN
start_member one --host --host-cores 16
use_edges regions,launch,run,read,destroy one
mkdir "$tmp/single"
echo 'worker: sleep 1000' >"$tmp/single/Procfile"
expect_exit 0 flyrpc deploy "$tmp/single" --memory 64MB --disk 10MB

for count in 1 2; do
    options=()
    [ "$count" = 1 ] || options=(--count "$count")

    step "a launch of $count with the label release is refused"
    flyrpc launch --region SIN --cores 1 --memory 64MB --disk 10MB --name single --label release=2-abc \
        "${options[@]}" -- sleep 1000 >"$out" 2>"$err" </dev/null && fail "the launch was accepted"
    expect_text "$err" "marks the replicas of the app single"
done

step "no caller can take the replicas from the hosts"
flyrpc rpc call fly.v1.Apps/Change '{"name": "single", "change": "APP_CHANGE_UNMANAGE", "id": "1", "any_revision": true}' \
    >"$out" 2>"$err" && fail "the change was accepted"
expect_text "$err" "a known kind"
expect_exit 0 flyrpc list --json
expect_json 'length == 1'
expect_exit 0 flyrpc apps destroy single
stop_node one
