#!/bin/bash
# The peers divide the cluster's file, and its machines take launches at whichever peer leads their slice.
# Labels: slow cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"
. "$root/tests/e2e/lib/rows.sh"
own_etcd

edit() {
    sed -i "$1" "$file"
    expect_exit 0 flyrpc machines apply "$file" --yes --detach
}

step "a peer changes from its own file to the cluster's, and keeps its VM and its cordon"
write_rows 90
cluster_init p1 --machines "$file" --roles-for-join peer,edge,dash,admit
start_member p1
cluster_join e --roles edge,dash,admit
free_port
api=http://127.0.0.1:$port
start_member e --http "${api#http://}"
use_edges regions,launch,read,destroy,run,exec,admin,watch e
settles 90
expect_exit 0 launch_on m1 8
vm=$(json_get .id)
expect_exit 0 flyrpc machines cordon m2
edit ''
stop_node p1
start_member p1 --machines off
refuse_text "$tmp/p1/state/node.json" rows.csv
settles 90 m2
one=$(slice_of m1)

step "new peers get empty machines, and a peer's own row wins"
printf '%s\n' name,region,address,cores,memory_gb own,SIN,10.9.0.3,4,64 >"$tmp/own.csv"
cluster_join p2 --roles peer
start_member p2
cluster_join p3 --roles peer --machines "$tmp/own.csv"
start_member p3
wait_for 60 "three slices with machines" machines_are 'any(.[]; .name == "own") and (group_by(.slice) | map(length > 8)) == [true, true, true]'
settles 90 m2
two=$(slice_led_by p2) three=$(slice_led_by p3)
expect_equal "$(slice_of m1) $(slice_of own)" "$one $three"
wait_for 30 "a content doctor" finds_no_row

step "a busy machine survives new names, and takes no VMs once its row is deleted"
for i in 1 2 3 4; do
    edit "2s/^[^,]*/busy$i/; 3s/^[^,]*/idle$i/"
    settles 90 "idle$i"
    expect_equal "$(slice_of m1)" "$one"
done
edit 2d
settles 90 m1 idle4
wait_for 30 "the deleted row" finds rows_deleted m1
expect_exit 0 flyrpc destroy "$vm"
expect_exit 0 flyrpc machines uncordon idle4
edit '/^idle4,/d'
settles 88

step "a cordoned peer keeps its machines, and gets no new rows"
expect_exit 0 flyrpc machines cordon p2
mapfile -t names < <(names_in "$two")
for i in {101..120}; do echo "m$i,SIN,10.9.0.$i,8,64,up"; done >>"$file"
edit ''
settles 108 "${names[@]}"
edit '/^m1..,/d'
settles 88 "${names[@]}"
expect_exit 0 flyrpc machines uncordon p2
settles 88

step "the machines of a dead peer take launches, except for its own and the cordoned one"
start_move
wait_for 120 "the replicated store" shared 3
settles 88
mapfile -t names < <(names_in "$three")
expect_exit 0 flyrpc machines cordon "${names[0]}"
kill9_node p3
settles 88 own "${names[0]}"
expect_json 'any(.[]; .name == "own" and .state == "unreachable")'
expect_exit 0 launch_on "${names[1]}" 8
expect_json ".slice == \"$three\" and .reason != \"host\""
vm=$(json_get .id)
expect_exit 2 launch_on "${names[0]}" 1
expect_exit 75 launch_on own 1 --timeout 3s
only_one='any(.. | objects; .code == "SIN" and .unreachable == 1)'
api_agrees() { curl -fsS -H "Authorization: Bearer $FLYRPC_TOKEN" "$api/v1/regions" | jq -e "$only_one" >/dev/null; }
wait_for 30 "the dashboard to agree" api_agrees
expect_exit 0 flyrpc regions --json
expect_json "$only_one"
expect_exit 0 flyrpc top --batch --count 1 --json
expect_json "$only_one"

step "the stand-in applies rows and cordons, and the peer keeps them when it returns"
expect_exit 0 flyrpc machines uncordon "${names[0]}"
expect_exit 0 flyrpc machines cordon "${names[2]}"
for i in {101..120}; do echo "m$i,SIN,10.9.0.$i,8,64,up"; done >>"$file"
edit "/^${names[3]},/d; /^${names[4]},/s/up$/down/; s/^${names[1]},/renamed,/"
settles 107 own "${names[2]}" "${names[4]}"
start_member p3
settles 107 "${names[2]}" "${names[4]}"
expect_equal "$(slice_of "${names[1]}")" "$three"
expect_exit 0 flyrpc status "$vm"

step "a peer that has handed its slice over can be drained"
victim=$(names_in "$two" | sed -n 1p)
expect_exit 0 launch_on "$victim" 1
cluster_join p4 --roles peer
start_member p4
wait_for 120 "the fourth log" shared 4
stop_node p2
wait_for 60 "p2 to have left" members_are left p2
has_stand_in() {
    run flyrpc cluster slice list --json
    jq -e --arg slice "$two" 'any(.[]; .slice == $slice and .state == "serving" and .owner != "p2")' "$out" >/dev/null
}
wait_for 60 "a stand-in" has_stand_in
settles 107 "${names[2]}" "${names[4]}"
expect_exit 0 launch_on "$victim" 1
expect_exit 0 flyrpc machines drain p2
expect_exit 0 flyrpc list --json
expect_json "length >= 3 and all(.[]; .slice != \"$two\")"
start_member p2
expect_exit 0 flyrpc machines uncordon p2
settles 107 "${names[2]}" "${names[4]}"

step "the rows of the removed first peer go to the others, with a machine's cordon and without the peer's"
held=$(names_in "$one" | sed -n 1p)
expect_exit 0 flyrpc machines cordon "$held"
wait_for 120 "the removal" remove_peer p1
expect_exit 0 flyrpc list --json
for kept in $(jq -r --arg slice "$one" '.[] | select(.slice == $slice) | .id' "$out"); do
    expect_exit 0 flyrpc destroy "$kept" # which keeps the slice retired
done
settles 107 "${names[2]}" "${names[4]}" "$held"
expect_json "all(.[]; .slice != \"$one\")"
for name in e p4 p3 p2; do stop_node "$name"; done
