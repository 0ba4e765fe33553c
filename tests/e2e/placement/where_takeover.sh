#!/bin/bash
# A peer that has taken a slice over knows its labels and conditions, and applies new labels of the cluster's file.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"
. "$root/tests/e2e/lib/rows.sh"
own_etcd

# give_gpu MACHINE
give_gpu() {
    sed -i "/^$1,/s/,rack=1\$/,rack=1 gpu/" "$file"
    expect_exit 0 flyrpc machines apply "$file" --detach --timeout 60s
    wait_for 60 "the label of $1" machines_are "any(.[]; .name == \"$1\" and .labels == [\"gpu\", \"rack=1\"])"
}

write_rows 60
sed -i '1s/$/,labels/; 2,$s/$/,rack=1/' "$file"
cluster_init p1
start_member p1
for name in p2 p3; do
    cluster_join "$name" --roles peer
    start_member "$name"
done
use_edges regions,launch,read,destroy,run,exec,admin,watch p1
wait_for 60 "the peers" members_are alive p1 p2 p3
expect_exit 0 flyrpc machines apply "$file"
start_move
wait_for 120 "the replicated store" shared 3
settles 60
mapfile -t names < <(names_in "$(slice_led_by p3)")
give_gpu "${names[0]}"
expect_exit 0 launch --where gpu

step "the stand-in checks the condition"
kill9_node p3
wait_for 60 "p3 to be dead" members_are dead p3
settles 60
expect_exit 0 launch --where gpu --timeout 60s
expect_json '.machine == $name and .machine_address == "10.9.0." + $name[1:]' --arg name "${names[0]}"

step "a drain respects the conditions from before and after the takeover"
expect_exit 2 flyrpc machines drain "${names[0]}" --timeout 60s
give_gpu "${names[1]}"
expect_exit 0 flyrpc machines drain "${names[0]}" --timeout 60s --json
expect_json 'map(.to_machine) == [$name, $name]' --arg name "${names[1]}"
stop_node p2
stop_node p1
for name in p1 p2; do refuse_text "$tmp/$name/log" " feed.refused "; done # a takeover is no fault of the feed
