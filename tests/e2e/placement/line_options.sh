#!/bin/bash
# The options of a reservation in combination, and several parts over gRPC and nng. Nobody cleans the machines that
# have `clean`, so a launch that was undone leaves a trace.
# Labels: slow cost=10
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/grpc.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"
needs nngcat

over() { python3 "$root/tests/e2e/lib/edge_call.py" "$1" "${!1}" "${@:2}"; }
release() { expect_exit 0 flyrpc destroy "$@" --yes; }
release_all() { release --label job; }
expect_untouched() { machines_are 'all(.[]; .state != "cleaning")' || fail "a launch was undone"; }

cat >"$file" <<'CSV'
name,region,address,cores,memory_gb,labels,devices,clean
b1,SIN,10.9.0.1,4,8,board,,
b2,SIN,10.9.0.2,4,8,board,,
t1,SIN,10.9.0.3,4,8,tgen,,
g1,SIN,10.9.0.4,16,64,gpu,gpu=4,
f1,SIN,10.9.0.5,4,8,fpga,fpga=1,5m
f2,SIN,10.9.0.6,4,8,fpga,fpga=1,5m
CSV
free_port
nng=127.0.0.1:$port
free_port
grpc=127.0.0.1:$port
cluster_init a
start_member a --machines "$file" --grpc "$grpc" --nng "$nng"
use_edges regions,launch,read,destroy,admin,watch a
settles 6
mkdir "$tmp/stubs"
expect_exit 0 env -C "$tmp/stubs" PROTO="$root/proto" bash "$clients/generate.sh"
ana=$(user_token ana)
ben=$(user_token ben)
ci=$(user_token ci)
dan=$(user_token dan)
has_parts() { run flyrpc reserve --where tgen --and --where gpu -- true && [ "$code" = 0 ]; }
wait_for 60 "the cluster's version" has_parts

step "several parts over gRPC and nng get all or none, and do not pass the line"
parts='{"count": 2, "launch": {"region": "any", "whole_machine": true, "where": "board", "labels": "job", "key": "KEY"},
    "more_parts": [{"launch": {"region": "any", "whole_machine": true, "where": "tgen", "labels": "job"}}]}'
for protocol in grpc nng; do
    key=$(printf %s "$protocol" | base64)
    expect_exit 0 flyrpc reserve --where tgen --name holder
    expect_exit 1 over "$protocol" LaunchMany "${parts/KEY/$key}"
    expect_text "$err" "no room for part 2"
    FLYRPC_TOKEN=$ben waits first reserve --where board --and --where tgen
    FLYRPC_TOKEN=$ci expect_exit 1 over "$protocol" Launch '{"region": "any", "whole_machine": true, "where": "board", "key": "bGF0ZQ=="}'
    expect_text "$err" "1 earlier launch waits"
    gives_up first
    release holder
    expect_exit 0 over "$protocol" LaunchMany "${parts/KEY/$key}"
    expect_json '.vms | map(.machine[:1]) == ["b", "b", "t"]'
    release_all
done

step "each form of a waiter keeps its place"
expect_exit 0 flyrpc reserve --where tgen --name holder
FLYRPC_TOKEN=$ana waits whole launch --region SIN --whole-machine --where tgen --json
FLYRPC_TOKEN=$ben waits partial reserve --where tgen --partial --json
FLYRPC_TOKEN=$ci waits plain launch --candidates t1 --cores 4 --memory 8 --json
FLYRPC_TOKEN=$ana waits last reserve t1 --json
vm=holder
for name in whole partial plain last; do
    release "$vm"
    is_served "$name"
done
release "$vm"

step "a quota refuses several whole machines before it takes one"
expect_exit 0 flyrpc users quota set --default --device fpga=1
is_limited() { FLYRPC_TOKEN=$ci run flyrpc reserve --device fpga=2 --json && jq -e '.error.reason == "QUOTA"' "$out" >/dev/null; }
wait_for 30 "the quota" is_limited
FLYRPC_TOKEN=$ci expect_exit 2 flyrpc reserve --where fpga --and --where fpga --wait-for-room 1h --json
expect_json '.error.reason == "QUOTA"'
expect_untouched
FLYRPC_TOKEN=$ci expect_exit 2 flyrpc reserve --where fpga --count 2 --json
expect_json '.error.reason == "QUOTA"'
expect_untouched

step "a user's smaller jobs pass that user's waiter at its quota only while it has to wait anyway"
expect_exit 0 flyrpc users quota set dan --device gpu=3
gpu=(reserve --device gpu=1)
is_bounded() { FLYRPC_TOKEN=$dan run flyrpc reserve --device gpu=4 -- true && [ "$code" = 2 ]; }
wait_for 30 "dan's quota" is_bounded
FLYRPC_TOKEN=$dan expect_exit 0 flyrpc "${gpu[@]}" --name older
FLYRPC_TOKEN=$dan waits big reserve --device gpu=3 --json
is_at_quota() { flyrpc list --waiting --json | jq -e '.[0].at_quota' >/dev/null; }
wait_for 30 "the line to know" is_at_quota
FLYRPC_TOKEN=$dan expect_exit 0 flyrpc "${gpu[@]}" --name later
FLYRPC_TOKEN=$dan release older
is_saved() { FLYRPC_TOKEN=$dan run flyrpc "${gpu[@]}" -- true && grep -q "of yours waits for the rest of your quota" "$err"; }
wait_for 30 "the waiter to save its quota" is_saved
FLYRPC_TOKEN=$dan expect_exit 0 flyrpc reserve --where board -- flyrpc "${gpu[@]}" -- true
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc "${gpu[@]}" -- true
FLYRPC_TOKEN=$dan waits small "${gpu[@]}" --json
FLYRPC_TOKEN=$dan release later
is_served big
expect_line small
release "$vm"
is_served small
release "$vm"

step "jobs that start together with the same parts keep their keys"
pids=()
for round in 1 2 3 4 5 6; do
    order=(board tgen)
    ((round % 2)) || order=(tgen board)
    flyrpc reserve --where "${order[0]}" --and --where "${order[1]}" --key "job-$round" --wait-for-room 2m --timeout 60s \
        -- true 2>"$tmp/job-$round.err" </dev/null &
    pids[round]=$!
done
for round in "${!pids[@]}"; do
    err=$tmp/job-$round.err expect_end "${pids[round]}" 0
done

step "a failed job that has passed a waiter keeps its machines only until its limit"
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve --where tgen --ttl 2h --name long
FLYRPC_TOKEN=$ben waits all reserve --where tgen --and --where board --count 2 --and --where gpu
job=(reserve --where board --count 2 --label job --and --device gpu=2 --ttl 10m --wait-for-room 1m --keep-on-failure 5h)
LEFT='(.ends_at | sub("\\..*"; "Z") | fromdate) - now'
FLYRPC_TOKEN=$ci expect_exit 1 flyrpc "${job[@]}" -- false
expect_exit 0 flyrpc list --label job --json
expect_json "length == 3 and all(.[]; .fixed_end and (.held | not) and ($LEFT | . > 400 and . <= 600))"
FLYRPC_TOKEN=$ci expect_exit 1 flyrpc extend "$(json_get '.[0].id')" 5h
FLYRPC_TOKEN=$ci release_all

step "an urgent one keeps them for the whole time"
expect_exit 1 flyrpc "${job[@]}" --urgent -- false
expect_exit 0 flyrpc list --label job --json
expect_json "length == 3 and all(.[]; $LEFT > 17000)"
release_all
FLYRPC_TOKEN=$ana release long
is_served all
