#!/bin/bash
# A cordon survives the loss of all ledgers, and a detached waiter is named while its edge is down.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"

write_rows 12
cluster_init a
start_member a
cluster_join b --roles peer,edge
start_member b
use_edges regions,launch,read,destroy,run,exec,admin,watch a
wait_for 30 "all nodes" members_are alive a b
expect_exit 0 flyrpc machines apply "$file"
has_rows() { [ -n "$(names_in "$(slice_led_by b)")" ]; }
wait_for 60 "the rows of b" has_rows
settles 12
mapfile -t of_a < <(names_in "$(slice_led_by a)")
of_b=$(names_in "$(slice_led_by b)" | sed -n 1p)
for name in "${of_a[0]}" "$of_b"; do expect_exit 0 flyrpc machines cordon "$name"; done
expect_exit 0 flyrpc reserve "${of_a[1]}" --ttl 1h
FLYRPC_ADDR=127.0.0.1:${node_port[b]} expect_exit 0 flyrpc reserve "${of_a[1]}" --ttl 1h --wait-for-room 1h --detach --key tonight
wait_for 30 "a to hear of the waiter" grep -aq tonight "$tmp/a/state/detached"

step "after a restart without b"
stop_node b
stop_node a
rm "$tmp"/{a,b}/state/machine-ledger
launch_member a
names_waiter() { flyrpc notices --json | jq -e '.unreachable == ["b"] and .waiters[0].detached.key == "tonight"'; }
wait_for 60 "the absent edge's waiter" names_waiter

step "with both peers"
start_member b
has_applied() { [ "$(flyrpc machines --json | jq 'map(select(.state != "unreachable")) | length')" = 12 ]; }
wait_for 60 "all machines" has_applied
write_rows 13
wait_for 60 "the file" flyrpc machines apply "$file"
wait_for 60 "the new machine" machines_are 'any(.[]; .name == "m13" and .state == "free")'
machines_are "map(select(.cordoned).name) | sort == ([\"${of_a[0]}\", \"$of_b\"] | sort)" || fail "a cordon was lost"
expect_exit 0 flyrpc machines uncordon "$of_b"
wait_for 30 "the machine to open" machines_are "map(select(.cordoned)) | length == 1"

step "the removal of a dead edge names the waiter"
kill9_node b
wait_for 60 "b's death" members_are dead b
run flyrpc machines remove b --plan
expect_text "$err" "waiter:admin/"
stop_node a
