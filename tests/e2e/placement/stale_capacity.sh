#!/bin/bash
# Room that was freed is there for the very next launch, though the edge's catalog has not heard of it yet.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

cluster_init a
for node in a b c; do
    cores=1 roles=peer
    [ "$node" != a ] || roles=peer,edge
    [ "$node" != b ] || cores=2
    printf 'name,region,cores,memory_gb\nbox-%s,SIN,%s,64\n' "$node" "$cores" >"$tmp/$node.csv"
    [ "$node" != c ] || printf '%s\n' box-d,AMS,1,64 box-e,NRT,3,64 >>"$tmp/c.csv"
    [ "$node" = a ] || cluster_join "$node"
    start_member "$node" --roles "$roles" --machines "$tmp/$node.csv" --flush-interval 2s
done
use_edges regions,launch,read,destroy,admin a
wait_for 30 "all nodes to see each other" members_are alive a b c

# box_is LETTER CONDITION - by the edge's catalog
box_is() {
    flyrpc machines --json </dev/null | jq -se "flatten | any(.[]; .name == \"box-$1\" and $2)" >/dev/null
}

# Only b has a machine for it. Its key's home is a, so b is asked only as a candidate.
launch_at_b() {
    expect_exit "$1" flyrpc launch --region SIN --memory 1 --cores 2 --key "$2" --json
}

wait_for 30 "the machine of b" box_is b true

step "after a destroy"
launch_at_b 0 first
vm=$(json_get .id)
wait_for 30 "the edge to know it full" box_is b '.cores_free == 0'
expect_exit 0 flyrpc destroy "$vm"
launch_at_b 0 second
expect_exit 0 flyrpc destroy "$(json_get .id)"

step "after an uncordon"
expect_exit 0 flyrpc cordon b
wait_for 30 "the edge to know it cordoned" box_is b .cordoned
launch_at_b 2 third
expect_exit 0 flyrpc uncordon b
launch_at_b 0 fourth

step "with any region, of which none seems to have room"
anywhere() { expect_exit 0 flyrpc launch --region any --memory 1 --cores 3 --key "$1" --json; }
wait_for 30 "the machine in NRT" box_is e true
anywhere fifth
vm=$(json_get .id)
wait_for 30 "the edge to know it full" box_is e '.cores_free == 0'
expect_exit 0 flyrpc destroy "$vm"
anywhere sixth

step "a region that only --not-with rules out is not called full"
expect_exit 0 flyrpc destroy "$(json_get .id)"
expect_exit 0 flyrpc launch --region NRT --memory 1 --cores 1 --label db
expect_exit 2 flyrpc launch --region NRT,SIN --memory 1 --cores 2 --not-with db
expect_text "$err" "NRT has capacity only on machines excluded by --not-with, SIN is full"
for node in c b a; do
    stop_node "$node"
done
