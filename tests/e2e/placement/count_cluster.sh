#!/bin/bash
# launch --count over the machines of several nodes: spread, spilling over, undone, and asked again.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

cluster_init a
for node in a b c; do
    printf 'name,region,cores,memory_gb\nbox-%s,SIN,4,64\n' "$node" >"$tmp/$node.csv"
    [ "$node" = a ] || cluster_join "$node"
    start_member "$node" --roles peer,edge --machines "$tmp/$node.csv"
done
use_edges regions,launch,read,destroy a

machines() { # how many VMs each of them has
    json_get '[.vms[].machine] | group_by(.) | map(length) | join(" ")'
}

free_cores_are() {
    [ "$(flyrpc regions --json </dev/null | jq '[.[] | select(.code == "SIN") | .cores_free] | add')" = "$1" ]
}

wait_for 20 "all machines" free_cores_are 12

step "spread over the nodes"
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --count 6 --spread --json
expect_equal "$(machines)" "2 2 2" "VMs of each machine"
wait_for 20 "the edge to know" free_cores_are 6

step "what one node has no room for goes to the next"
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --count 5 --json
expect_json '(.vms | length) == 5 and ([.vms[].id] | unique | length) == 5'
key=$(json_get '.vms[0].key')
ids=$(json_get '[.vms[].id] | sort | join(" ")')
use_edges regions,launch,read,destroy b
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --count 5 --key "$key" --json
expect_json '.replayed and ([.vms[].id] | sort | join(" ")) == $ids' --arg ids "$ids"

step "a token for launches alone undoes what came to nothing"
for id in $ids; do
    expect_exit 0 flyrpc destroy "$id"
done
wait_for 20 "the edge to know" free_cores_are 6
use_edges regions,launch b
wait_for 20 "the other edge to know" free_cores_are 6
expect_exit 2 flyrpc launch --region SIN --memory 1 --cores 1 --count 7 --key seven
expect_text "$err" "only 6 of 7"
wait_for 20 "the room to be free again" free_cores_are 6
expect_exit 1 flyrpc launch --region SIN --memory 1 --cores 1 --count 7 --key seven
expect_text "$err" "an earlier try of this launch got only 6 of 7 VMs, so the rest was cancelled"
wait_for 20 "no VM of it" free_cores_are 6
for node in c b a; do
    stop_node "$node"
done
