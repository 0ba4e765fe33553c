#!/bin/bash
# A trace shows the calls of one launch at the edge and at the owner, with their times; a node writes a line for each
# request if it is told to.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
cluster_init a
start_member a --machines "$root/data/machines.csv" --log-requests
cluster_join b --roles edge
start_member b
use_edges regions,launch,read,destroy b
wait_for 30 "both to see each other" members_are alive a b
wait_for 30 "the regions to add up" adds_up "$root/data/machines.csv"

step "one launch, at two nodes"
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --trace --json
vm=$(json_get .id)
trace=$(grep -oE '00-[0-9a-f]{32}-[0-9a-f]{16}-01' "$err")
expect_exit 0 flyrpc trace "$trace" --json
expect_json 'any(.[]; .node == "b" and .method == "fly.v1.Edge/Launch" and .status == "OK") and
    any(.[]; .node == "a" and .method == "fly.v1.Slice/Call" and .status == "OK")'
expect_json '(map(select(.method == "fly.v1.Edge/Launch"))[-1].taken_us) >= (map(select(.method == "fly.v1.Slice/Call"))[-1].taken_us)'
expect_exit 0 flyrpc trace "$trace"
expect_text "$out" "Edge/Launch"

step "the owner's line has the same trace"
grep " request .*method=fly.v1.Slice/Call .*trace=$(cut -d- -f2 <<<"$trace")" "$tmp/a/log" | grep >/dev/null 'status=OK .*by=b ' ||
    fail "no such line: $(grep ' request ' "$tmp/a/log" | tail -n 3)"
! grep -q ' request ' "$tmp/b/log" || fail "b was not told to write requests down"

step "a VM's requests, whichever edge took them"
use_edges read,destroy a
expect_exit 0 flyrpc destroy "$vm"
expect_exit 0 flyrpc trace "$vm" --json
expect_json 'map(select(.status == "OK" and (.method | test("Launch|Destroy"))) | .method) ==
    ["fly.v1.Edge/Launch", "fly.v1.Edge/Destroy"] and any(.node == "a" and .method == "fly.v1.Slice/Call")'
expect_exit 0 flyrpc trace "$vm"
expect_text "$out" "trace $(cut -d- -f2 <<<"$trace")"

step "what is no trace, and one that nobody knows"
expect_exit 64 flyrpc trace hello
expect_exit 1 flyrpc trace 4bf92f3577b34da6a3ce929d0e0e4736
expect_text "$err" "no node has a record"
