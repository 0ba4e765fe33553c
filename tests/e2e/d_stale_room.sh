#!/bin/bash
# Room that was freed is there for the very next launch, though the edge's catalog has not heard of it yet.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

cluster_init a
for node in a b c; do
    cores=1 roles=peer
    [ "$node" != a ] || roles=peer,edge
    [ "$node" != b ] || cores=2
    printf 'name,region,cores,memory_gb\nbox-%s,SIN,%s,64\n' "$node" "$cores" >"$tmp/$node.csv"
    [ "$node" = a ] || cluster_join "$node"
    start_member "$node" --roles "$roles" --machines "$tmp/$node.csv" --flush-interval 2s
done
use_edges regions,launch,read,destroy,admin a
wait_for 30 "all nodes to see each other" members_are alive a b c

# box_b_is CONDITION - by the edge's catalog
box_b_is() {
    flyrpc machines --json </dev/null | jq -se "flatten | any(.[]; .name == \"box-b\" and $1)" >/dev/null
}

# Only b has a machine for it. Its key's home is a, so b is asked only as a candidate.
launch_at_b() {
    expect_exit "$1" flyrpc launch --region SIN --memory 1 --cores 2 --key "$2" --json
}

wait_for 30 "the machine of b" box_b_is true

step "after a destroy"
launch_at_b 0 first
vm=$(json_get .id)
wait_for 30 "the edge to know it full" box_b_is '.cores_free == 0'
expect_exit 0 flyrpc destroy "$vm"
launch_at_b 0 second
expect_exit 0 flyrpc destroy "$(json_get .id)"

step "after an uncordon"
expect_exit 0 flyrpc cordon b
wait_for 30 "the edge to know it cordoned" box_b_is .cordoned
launch_at_b 2 third
expect_exit 0 flyrpc uncordon b
launch_at_b 0 fourth
for node in c b a; do
    stop_node "$node"
done
