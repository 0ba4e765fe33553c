#!/bin/bash
# The removal of a healthy, a dead or a missing peer keeps the allocations on the machines of the cluster's file.
# Labels: slow no-asan cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/file_peers.sh"

lacks_finding() {
    run flyrpc doctor --json
    jq -e --arg code "$1" 'length > 0 and all(.[]; .code != $code)' "$out" >/dev/null
}
lose() {
    kill9_node "$1"
    drop_peer "$1"
    wait_for 60 "$1 to be dead" members_are dead "$1"
}

step "a healthy first peer leaves its allocations, and its slice goes on recording text keys"
file_peers 40 a b c d
first=$(home_slice a)
occupy "$first" whole 8
whole=$vm whole_machine=$machine
occupy "$first" part 2 --ttl 5h
part=$vm part_machine=$machine part_end=$(date -d "$(json_get .ends_at)" +%s)
before=$(allocations)
drop_peer a
expect_exit 0 flyrpc machines remove a --plan --json
expect_equal "$(json_get .retired_slice)" "$first"
expect_exit 0 flyrpc machines remove a --yes --accept-loss "unchecked,invites,vm:$whole"
node_ended a
allocations_are "$before" || fail "the allocations have changed from $before"
settles 40 "$whole_machine" "$part_machine"
slice_is "$first" '.retired and .state == "serving" and .machines == 2' || fail "the slice is not retired"
expect_exit 0 launch_on "$whole_machine" 8 --key whole
expect_equal "$(json_get .id)" "$whole" "the key's VM"
expect_exit 0 flyrpc status "$part" --json
shift_s=$(($(date -d "$(json_get .ends_at)" +%s) - part_end))
[ "${shift_s#-}" -le 1 ] || fail "the allocation's end has moved by $shift_s s"
expect_exit 0 flyrpc extend "$part" 6h
expect_exit 2 launch_on "$part_machine" 1
expect_exit 2 flyrpc machines uncordon "$part_machine"
expect_text "$err" "its peer was removed"
finds machine_idle "$part" || fail "doctor is silent about the idle cores"
expect_json "map(select(.code == \"machine_idle\" or .code == \"slice_left_behind\")) | length == 1"
expect_exit 0 flyrpc machines remove a --yes
allocations_are "$before" || fail "the repeated removal has changed the allocations"

step "a machine moves when it is empty, and new rows go to the peers"
expect_exit 0 flyrpc destroy "$part"
write_rows 48
expect_exit 0 flyrpc machines apply "$file"
settles 48 "$whole_machine"
wait_for 30 "one machine" slice_is "$first" '.machines == 1'
wait_for 30 "no idle cores" lacks_finding machine_idle

step "a dead peer keeps them too, and only its own row is drained"
printf '%s\n' name,region,cores,memory_gb own,SIN,4,64 >"$tmp/own.csv"
add_peer e --machines "$tmp/own.csv"
dead=$(home_slice e)
occupy "$dead" dead 8
dead_vm=$vm dead_machine=$machine
expect_exit 0 launch_on own 4 --name guest
lose e
wait_for 60 "a stand-in" slice_is "$dead" '.state == "serving"'
expect_exit 0 flyrpc machines remove e --yes
expect_exit 0 flyrpc list --json
expect_json "any(.[]; .id == \"$dead_vm\") and any(.[]; .name == \"guest\" and .machine != \"own\")"
expect_exit 0 flyrpc destroy guest
settles 48 "$whole_machine" "$dead_machine"

step "a retired slice with nothing left is forgotten, and gets no new queue"
add_peer f
idle=$(home_slice f)
drop_peer f
expect_exit 0 flyrpc machines remove f --yes
node_ended f
wait_for 60 "the empty slice to end" slice_is "$idle" '.state == "forgotten"'
for queue in q{1..12}; do expect_exit 0 flyrpc work put "$queue" --data x; done
expect_exit 0 flyrpc work stats --json
expect_json "length == 12 and all(.[]; .slice != \"$first\" and .slice != \"$dead\")"

step "so does a peer that is missing after a restart of all others"
add_peer g
silent=$(home_slice g)
occupy "$silent" missing 4 --name movable
before=$(allocations)
drop_peer g
for name in g b c d; do kill9_node "$name"; done
for name in b c d; do launch_member "$name"; done
wait_for 120 "all slices" allocations_are "$before"
wait_for 60 "a missing node" finds node_missing g
lacks_finding slice_left_behind || fail "the slice of a missing peer is not left behind"
expect_exit 0 flyrpc machines remove g --yes
allocations_are "$before" || fail "the allocations have changed from $before"
slice_is "$silent" .retired || fail "the slice is not retired"

step "no answer blames a retired slice"
for command in "history --limit 500" "volume list" regions machines list "work stats"; do
    # shellcheck disable=SC2086
    expect_exit 0 flyrpc $command
    ! grep -qE "$first|$dead|$silent" "$err" || fail "flyrpc $command blames a retired slice"
done

step "doctor names the slice of a peer that was only revoked"
add_peer h
revoked=$(home_slice h)
occupy "$revoked" revoked 8
before=$(allocations)
lose h
expect_exit 0 flyrpc members revoke h
wait_for 60 "the finding" finds slice_left_behind "flyrpc machines remove $revoked"
expect_exit 0 flyrpc machines remove "$revoked" --yes
wait_for 30 "the finding to end" lacks_finding slice_left_behind
allocations_are "$before" || fail "the allocations have changed from $before"

step "a removal that leaves two peers drains the retired slices, or names their VMs"
wait_for 120 "replicated slices" is_replicated
sed -i -E "/^(name|$whole_machine),/!s/,8,64,/,7,64,/" "$file"
for each in "$dead_vm" "$vm"; do expect_exit 0 flyrpc destroy "$each"; done
expect_exit 0 flyrpc machines apply "$file" --yes
drop_peer d
queues=$(seq -s, -f queue:q%g 12)
expect_exit 1 flyrpc machines remove d --yes --json --accept-loss "$queues"
expect_text "$err" "fewer than three peers remain"
expect_json "[.. | objects | select(has(\"accepted\")).name | select(startswith(\"vm:\"))] == [\"vm:$whole\"]"
expect_exit 0 flyrpc status "$whole"
expect_exit 0 flyrpc machines remove d --yes --accept-loss "$queues,vm:$whole"
node_ended d
wait_for 60 "the retired slices to end" slices_are \
    "map(select(.retired) | {slice, machines}) == [{slice: \"$first\", machines: 0}]"
settles 48
expect_exit 0 flyrpc list --json
expect_json 'map(.name) == ["movable"]'
expect_exit 0 launch --key after
