#!/bin/bash
# No dirty machine opens when a slice returns from an older copy, or is removed after all nodes have restarted.
# Labels: slow cost=30
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/cleaning.sh"

write_lab 36 # each peer gets a random share, and b needs two
cluster_init a
start_member a
for name in b c; do
    cluster_join "$name" --roles peer,edge
    start_member "$name"
done
use_edges regions,launch,read,destroy,admin,watch a
expect_exit 0 flyrpc machines apply "$file"
for name in b c; do wait_for 60 "the rows of $name" has_rows "$name"; done
settles 36
mapfile -t of_b < <(names_in "$(slice_led_by b)")
mapfile -t of_c < <(names_in "$(slice_led_by c)")

step "the machines of an older copy are cleaned, but none beside a held command that the copy lacks"
stop_node b
cp -a "$tmp/b/state" "$tmp/old"
start_member b
settles 36
soil "${of_b[0]}"
flyrpc reserve "${of_b[1]}" --lease 15s -- sleep 1000 2>/dev/null </dev/null &
holder=$!
becomes "${of_b[1]}" '.state != "free"'
kill -STOP "$holder" # it cannot learn of the loss, so only the end of its lease stops the command
stop_node b
rm -r "$tmp/b/state"
mv "$tmp/old" "$tmp/b/state"
expect_exit 0 flynode accept-loss --state "$tmp/b/state"
start_member b
becomes "${of_b[0]}" '.care.text // "" | contains("after a loss of data")'
settles 36 "${of_b[@]}"
refuses "${of_b[0]}"
FLYRPC_ADDR=127.0.0.1:${node_port[b]} becomes "${of_b[0]}" '.state == "cleaning"'
start_tend
becomes "${of_b[0]}" '.state == "free"'
settles 36
expect_equal "$(sort "$tmp/cleaned")" "$(printf '%s\n' "${of_b[@]}" | sort)" "the cleanings"
expect_equal "$(tail -n 1 "$tmp/cleaned")" "${of_b[1]}" "the last cleaning"
stop_tend
kill -KILL "$holder"

step "a peer does not return from a power cut, and nobody remembers its machines"
soil "${of_c[0]}"
for name in a b c; do kill9_node "$name"; done
for name in a b; do launch_member "$name"; done
wait_for 120 "the removal" remove_peer c
wait_for 60 "the other peers to take over" machines_are 'length == 36 and all(.state != "unreachable")'
settles 36 "${of_c[@]}"
is "${of_c[0]}" '.cordon_reason | startswith("not cleaned")' || fail "${of_c[0]} has no reason"
