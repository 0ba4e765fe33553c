#!/bin/bash
# A client older than 0.13.0 launches replicas itself, one at a time or together. The hosts must not remove them.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

launch_replicas() {
    flyrpc launch --region SIN --cores 1 --memory 64MB --disk 10MB --name "$1" --label release=2-abc "${@:2}" -- sleep 1000
}

cluster_init one --region SIN
start_member one --host --host-cores 16
use_edges regions,launch,run,read,destroy one
mkdir "$tmp/single" "$tmp/pair"
echo 'worker: sleep 1000' >"$tmp/single/Procfile"
printf 'first: sleep 1000\nsecond: sleep 999\n' >"$tmp/pair/Procfile"
expect_exit 0 flyrpc deploy "$tmp/pair" --memory 64MB --disk 10MB

for count in 1 2; do
    options=()
    [ "$count" = 1 ] || options=(--count "$count")

    step "a launch of $count marks the app as unmanaged first"
    expect_exit 0 flyrpc deploy "$tmp/single" --name "app$count" --memory 64MB --disk 10MB
    expect_exit 0 launch_replicas "app$count" "${options[@]}"
    run flyrpc apps show "app$count"
    expect_text "$out" "a client older than 0.13.0 is changing the replicas"
    expect_exit 0 flyrpc list --name "app$count" --json
    expect_json "length == 1 + $count and all(.state == \"started\" or .state == \"creating\")"

    step "and is refused for an app with several processes"
    launch_replicas pair "${options[@]}" >"$out" 2>"$err" </dev/null && fail "the launch was accepted"
    expect_text "$err" "pair has several processes"
done
for name in app1 app2 pair; do
    expect_exit 0 flyrpc apps destroy "$name"
done
expect_exit 0 flyrpc list --json
expect_json 'length == 0'
stop_node one
