#!/bin/bash
# Who launched a VM is still known when more has happened than any node has in memory, and after a kill -9.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
{
    echo name,region,cores,memory_bytes
    printf 'large-%s,SIN,4096,4096000000000\n' {0..9}
} >"$tmp/machines.csv"
cluster_init a
start_member a --machines "$tmp/machines.csv"
cluster_join b --roles edge
use_edges launch,read,destroy,watch a
launch() { flyrpc launch --region SIN --memory 1MB --cores 1 --json "$@"; }

step "one VM, a kill, and 70,000 changes"
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/a/state" --sub ada --scope launch) expect_exit 0 launch
vm=$(json_get .id)
FLYRPC_TOKEN=$(token_of a destroy,admin) expect_exit 0 flyrpc destroy "$vm"
kill9_node a
start_member a --machines "$tmp/machines.csv"
for _ in {1..35}; do
    expect_exit 0 launch --count 1000 --ttl 1s --timeout 60s
done
none_left() { [ "$(flyrpc list --json 2>/dev/null </dev/null | head -c 100 | tr -d '[:space:]')" = '[]' ]; }
wait_for 60 "their time to be up" none_left
kill9_node a
start_member a --machines "$tmp/machines.csv"

step "its own node tells, and an edge that has just come"
start_member b
for edge in a b; do
    use_edges read,watch "$edge"
    told() { flyrpc history "$vm" --json --timeout 60s >"$out" 2>"$err" </dev/null && [ "$(json_get length)" -gt 0 ]; }
    wait_for 30 "the history at $edge" told
    expect_json 'map([.type, .by]) == [["vm_destroyed", "admin"], ["vm_started", "ada"]]'
done

step "nothing is missing, or there twice"
flyrpc history --since 1h --json --timeout 60s >"$tmp/all" 2>"$err" </dev/null || fail "no whole history"
grep -o '"seq":[0-9]*' "$tmp/all" | cut -d: -f2 | cmp - <(seq 70012 -1 1) || fail "not the events 70,012 to 1"

step "usage reads the files too, and says which time they no longer cover"
expect_exit 0 flyrpc usage --json
expect_json '.uncovered_until == null'
mapfile -t files < <(find "$tmp/a/state/history" -type f | sort)
rm "${files[0]}"
expect_exit 0 flyrpc usage --json
expect_json '.uncovered_until > .since and .uncovered_until < .until'
expect_text "$err" "the history does not cover"

step "while that node is away, it is said what is missing"
stop_node a
expect_exit 75 flyrpc history "$vm"
expect_text "$err" "older events are missing"
stop_node b
