#!/bin/bash
# Three peers keep five retired slices, also if one of them dies or their own slices are local. A sixth is drained.
# Labels: slow no-asan cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/file_peers.sh"

are_local() { run flyrpc cluster store --json && jq -e 'all(.slices[]; .together | not)' "$out" >/dev/null 2>&1; }
serve_all() { slices_are 'map(select(.retired).state) == ["serving", "serving", "serving", "serving", "serving"]'; }
# pass_through NAME - a peer joins, gets an allocation, and is about to be removed
pass_through() {
    add_peer "$1"
    slice=$(home_slice "$1")
    occupy "$slice" "$1" 8 --name "$1"
    drop_peer "$1"
}

file_peers 60 a b c

step "a slice retires with its queue"
pass_through x1
head -c 300000 /dev/urandom >"$tmp/data"
for ((i = 0; ; i++)); do
    job=$(flyrpc work put "q$i" <"$tmp/data") || fail "no job"
    expect_exit 0 flyrpc work stats --json
    [ "$(json_get ".[] | select(.queue == \"q$i\").slice")" != "$slice" ] || break
done
queue=q$i
expect_exit 0 flyrpc machines remove x1 --yes
node_ended x1

step "four more retire"
for name in x2 x3 x4 x5; do
    pass_through "$name"
    expect_exit 0 flyrpc machines remove "$name" --yes --json
    expect_equal "$(json_get .retired_slice)" "$slice"
    node_ended "$name"
done
last_vm=$vm last_slice=$slice

step "the sixth is drained, and the command says why"
pass_through x6
expect_exit 0 flyrpc machines remove x6 --yes
expect_text "$err" "could be without a leader if a peer fails"
node_ended x6
wait_for 30 "the slice to be forgotten" slice_is "$slice" '.state == "forgotten"'
expect_exit 0 flyrpc list --json
expect_json "length == 6 and all(.[]; .slice != \"$slice\")"
before=$(allocations)

step "every slice keeps a leader when a peer dies"
wait_for 120 "replicated slices" is_replicated
kill9_node b
wait_for 60 "b to be dead" members_are dead b
wait_for 60 "all slices" slices_are 'map(select(.state == "serving")) | length == 8'
wait_for 60 "all allocations" allocations_are "$before"
start_peer b
wait_for 120 "replicated slices" is_replicated

step "with local slices, the retired ones stay served in etcd"
expect_exit 0 flyrpc cluster store local
wait_for 60 "local slices" are_local
for name in a b c; do
    stop_node "$name"
    start_peer "$name"
    wait_for 120 "the retired slices" serve_all
done
wait_for 60 "all allocations" allocations_are "$before"
expect_exit 0 flyrpc destroy "$last_vm"
wait_for 60 "its machine to move" slice_is "$last_slice" '.machines == 0'

step "the queue still has its job"
flyrpc work run "$queue" -- sha256sum >"$tmp/worker.log" 2>&1 </dev/null &
has_result() {
    run flyrpc work result "$job"
    [ "$code" = 0 ]
}
wait_for 60 "the result" has_result
expect_text "$out" "$(sha256sum <"$tmp/data")"
