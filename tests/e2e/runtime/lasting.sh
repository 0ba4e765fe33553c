#!/bin/bash
# Launches that go on: more VMs end than a slice keeps whole, and more than its memory would hold key by key. A late
# retry still gets its answer, also from a snapshot, and a list goes through more than 100,000 VMs.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

echo name,region,cores,memory_gb >"$tmp/machines.csv"
for i in $(seq 64); do
    echo "big-$i,SIN,4096,100000" >>"$tmp/machines.csv"
done
settings=(--machines "$tmp/machines.csv" --slice-memory 40MB)
start_node a "${settings[@]}"
use a regions,launch,read

# load LAUNCHES TTL - of 100 VMs each
load() {
    expect_exit 0 bench_lasting --addr "$FLYRPC_ADDR" --token "$FLYRPC_TOKEN" --node "${node_pid[a]}" \
        --total "$1" --ttl "$2" --count 100 --in-flight 8
}
all_ended() { [ "$(flyrpc regions --json </dev/null | jq '[.[] | .cores_total - .cores_free] | add')" -eq 0 ]; }
go_on() {
    load 1200 1
    wait_for 60 "the VMs to end" all_ended
}
again() { flyrpc launch --region SIN --memory 1 --cores 1 --count 40 --ttl 1s --json "$@"; }
answered_as_before() {
    run again --key "$key"
    expect_json '.replayed and ([.vms[].id] | join(" ")) == $ids and all(.vms[]; .state == "destroyed")' --arg ids "$ids"
}

step "keys that are finished, and then joined to series"
go_on
go_on
expect_exit 0 again
key=$(json_get '.vms[0].key')
ids=$(json_get '[.vms[].id] | join(" ")')
for i in 1 2 3 4 5; do # 840,000 keys in all: one by one they would take 41 MB
    go_on
done
answered_as_before

step "the same from a snapshot"
kill9_node a
newest=$(find "$tmp/a/state" -name 'snapshot-*' ! -name '*.meta' -printf '%T@ %p\n' | sort -n | tail -n 1 | cut -d' ' -f2)
expect_equal "$(od -An -tu2 -j36 -N2 "$newest" | tr -d ' ')" 10 "the snapshot's version"
expect_exit 0 flynode check --state "$tmp/a/state"
start_node a "${settings[@]}"
answered_as_before

step "a list of many, and one among them"
load 1100 0
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --label db --json
id=$(json_get .id)
expect_exit 0 flyrpc list --timeout 1m
expect_equal "$(grep -c started "$out")" 110001 "VMs in the list"
expect_exit 0 flyrpc list --label db --json --timeout 1m
expect_json 'map(.id) == [$id]' --arg id "$id"
stop_node a
