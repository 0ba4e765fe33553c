#!/bin/bash
# With replicated slices, a takeover keeps cleanings, claims and failed checks, and a removal opens no dirty machine.
# Labels: slow no-asan cost=50
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/cleaning.sh"
. "$root/tests/e2e/lib/three_peers.sh"
own_etcd

write_lab 20
echo 'name,region,cores,memory_gb,address,clean
own,FRA,4,8,10.9.1.1,10m' >"$tmp/own.csv"
cluster_init p1
start_member p1
cluster_join p2
start_member p2 --roles peer,edge
cluster_join p3
start_member p3 --roles peer,edge --machines "$tmp/own.csv"
use_edges regions,launch,read,destroy,admin,watch p1
expect_exit 0 flyrpc machines apply "$file"
for name in p2 p3; do wait_for 60 "the rows of $name" has_rows "$name"; done
start_move
wait_for 120 "the replicated store" shared 3
settles 21
slice=$(slice_led_by p3)
mapfile -t names < <(names_in "$slice")
running=${names[0]} waiting=${names[1]} down=${names[2]}

step "a takeover"
touch "$tmp/hangs"
start_tend --where "name=$running"
cleaner=$tend
flyrpc machines tend --where "name=$down" --check false >/dev/null 2>&1 </dev/null &
tend=$!
for name in "$running" "$waiting" own; do soil "$name"; done
becomes "$running" '.care.phase == "running"'
becomes "$down" '.state == "down"'
stop_tend
etcd=$(pgrep -x -P "${node_pid[p3]}" etcd) || fail "p3 runs no etcd"
kill -KILL "$etcd"
kill9_node p3
is_taken_over() {
    flyrpc cluster slice list --json | jq -e --arg slice "$slice" \
        'any(.slice == $slice and .owner != "p3" and .state == "serving")' >/dev/null
}
wait_for 60 "another leader" is_taken_over
becomes "$waiting" '.state == "cleaning" and .care.phase == "waiting"'
becomes "$down" '.state == "down"'
for name in "$running" "$waiting" "$down" own; do refuses "$name"; done
rm "$tmp/hangs"
becomes "$running" '.state == "free"'
expect_equal "$(wc -l <"$tmp/cleaned")" 1 "the runs of the cleaning"
tend=$cleaner stop_tend

step "the removal of that peer"
wait_for 120 "the removal" remove_peer p3
wait_for 60 "its own machine to go" machines_are 'length == 20 and all(.name != "own" and .state != "unreachable")'
becomes "$waiting" '.state == "cleaning" or (.cordon_reason // "" | startswith("not cleaned"))'
refuses "$waiting"
tail -n 1 "$tmp/own.csv" >>"$file"
expect_exit 0 flyrpc machines apply "$file"
becomes own '.cordon_reason // "" | startswith("not cleaned")'
refuses own
