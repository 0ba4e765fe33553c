#!/bin/bash
# No removal frees a machine while a held command runs on it, whether its peer is healthy or has just lost its power.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"

# hold_in PEER - sets `machine` and `client`
hold_in() {
    machine=$(names_in "$(slice_led_by "$1")" | sed -n 1p)
    rm -f "$tmp/started"
    flyrpc reserve --candidates "$machine" --lease 20s -- flock "$tmp/lock" sh -c "touch '$tmp/started'; sleep 1000" \
        2>"$tmp/said" </dev/null &
    client=$!
    wait_for 60 "the command to start" test -e "$tmp/started"
}
has_rows() { [ -n "$(names_in "$(slice_led_by "$1")")" ]; }

write_rows 30
cluster_init a
start_member a
use_edges regions,launch,read,destroy,run,exec,admin,watch a
for name in b c; do
    cluster_join "$name" --roles peer,edge
    start_member "$name"
done
expect_exit 0 flyrpc machines apply "$file"
settles 30
for name in b c; do wait_for 60 "the rows of $name" has_rows "$name"; done
settles 30

step "a healthy peer's holder has stopped when the removal ends, and its machine is free"
hold_in c
expect_exit 0 flyrpc history --json
expect_json "any(.[]; .type == \"vm_started\" and .lease_s == 20)"
expect_exit 1 flyrpc machines remove c --yes
expect_text "$err" "its command will be stopped"
remove_peer c || fail "the removal has failed"
expect_text "$err" "waiting for the holders of 1 revoked reservation"
flock -n "$tmp/lock" true || fail "the command still runs"
expect_end "$client" 75
node_ended c
settles 30
! grep -q machine.fenced "$tmp/a/log" || fail "a released machine was fenced"

step "a removal right after a power cut goes on, and the held machine stays closed for a lease"
hold_in b
vm=$(flyrpc list --json | jq -er '.[0].id')
kill9_node b
expect_exit 0 flyrpc machines remove b --yes --accept-loss "unchecked,machines-file,vm:$vm"
settles 30 "$machine"
expect_json "any(.[]; .name == \"$machine\" and .cordoned_by == \"flylight\")"
expect_exit 0 flyrpc reserve --candidates "$machine" --wait-for-room 2m -- flock -n "$tmp/lock" true
expect_end "$client" 75
stop_node a
