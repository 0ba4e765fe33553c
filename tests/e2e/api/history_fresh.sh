#!/bin/bash
# The history has every acknowledged change at once, also at an edge whose feed of events is dead. A silent peer delays
# it only briefly.
# Labels: slow cost=10
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

printf '%s\n' name,region,cores,memory_gb pi-01,SIN,4,8 >"$tmp/machines.csv"
cluster_init p --region SIN
# The edge looks for the feed at 127.0.0.1.
start_member p --machines "$tmp/machines.csv" --advertise 127.0.0.1 --pub "127.0.0.2:${node_pub[p]}"
cluster_join e --roles edge
start_member e
use_edges launch,read,destroy,watch e
sees_machine() { run flyrpc machines --json && jq -e '.[0].state == "free"' "$out" >/dev/null; }
wait_for 30 "the machine" sees_machine

# newest_is TYPE
newest_is() {
    expect_exit 0 flyrpc history --json
    expect_json ".[0].type == \"$1\" and .[0].vm == \"$vm\""
}

step "each change is in the next history, while other readers keep asking"
while [ ! -e "$tmp/enough" ]; do flyrpc history >/dev/null || exit; done &
reader=$!
for _ in 1 2 3 4 5; do
    expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --json
    vm=$(json_get .id)
    newest_is vm_started
    expect_exit 0 flyrpc destroy "$vm"
    newest_is vm_destroyed
done
touch "$tmp/enough"
wait "$reader" || fail "another reader was refused"

step "the edge tells what it has while the peer is silent, and stops with readers waiting"
kill -STOP "${node_pid[p]}"
newest_is vm_destroyed
for _ in 1 2 3; do flyrpc history --timeout 2s &>/dev/null & done
stop_node e
kill -CONT "${node_pid[p]}"
stop_node p
