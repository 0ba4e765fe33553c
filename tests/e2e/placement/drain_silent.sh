#!/bin/bash
# A node that fails between a drain's cordon and its listing does not look empty.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/upload.sh"
strace -o /dev/null true 2>/dev/null || skip "strace cannot trace here"

cluster_init a
start_member a --machines "$root/data/machines.csv" --share 1/2
cluster_join b
start_member b --machines "$root/data/machines.csv" --share 2/2
use_edges regions,launch,run,read,destroy,watch,admin a
wait_for 30 "the nodes to see each other" members_are alive a b
wait_for 30 "the regions to add up" adds_up "$root/data/machines.csv"

machine_of() {
    local slice
    slice=$(flyrpc members --json | jq -r --arg n "$1" '.[] | select(.name == $n) | .slices[0].slice')
    flyrpc machines --json | jq -rs --arg s "$slice" 'flatten | map(select(.slice == $s))[0].name'
}
healthy=$(machine_of a)
silent=$(machine_of b)

step "the node fails after the cordon"
# The client stops after each request, and is continued like an upload.
strace -D -f -s 4096 -o "$tmp/requests" -e trace=sendto -e inject=sendto:signal=STOP \
    flyrpc drain "$silent" --json --timeout 2m >"$tmp/upload.out" 2>"$tmp/upload.err" </dev/null &
uploader=$!
wait_for 30 "the cordon" upload_reaches grep -q ' machines\.cordoned ' "$tmp/b/log"
expect_exit 0 flyrpc list # b's answer follows that to the cordon
kill9_node b
finish_upload 75
expect_text "$err" "$silent is cordoned, but its node does not list its VMs"
! grep -q 'no edge' "$err" || fail "the drain blames the edge"
expect_json '.error.retryable and .error.hint == null'

step "the failed node does not prevent other drains"
expect_exit 0 flyrpc drain "$healthy"
expect_exit 0 flyrpc drain a
