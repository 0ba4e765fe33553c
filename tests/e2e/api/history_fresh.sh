#!/bin/bash
# The history has every acknowledged change at once, also at an edge whose feed of events is dead, and after a peer's
# restart. A silent peer delays it only briefly.
# Labels: slow cost=15
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

printf '%s\n' name,region,cores,memory_gb pi-01,SIN,4,8 >"$tmp/machines.csv"
cluster_init p --region SIN
# The edge looks for the feed at 127.0.0.1.
start_peer() { start_member p --machines "$tmp/machines.csv" --advertise 127.0.0.1 --pub "127.0.0.2:${node_pub[p]}"; }
start_peer
cluster_join e --roles edge
start_member e
use_edges launch,read,destroy,watch e
sees_machine() { run flyrpc machines --json && jq -e '.[0].state == "free"' "$out" >/dev/null; }
wait_for 30 "the machine" sees_machine

launches_at() {
    run flyrpc launch --region SIN --memory 1 --cores 1 --json --addr "127.0.0.1:${node_port[$1]}"
    [ "$code" = 0 ]
}
# newest_is TYPE - the filter spares the question about SSH keys
newest_is() {
    expect_exit 0 flyrpc history --type vm_started --type vm_destroyed --json "${@:2}"
    expect_json ".[0].type == \"$1\" and .[0].vm == \"$vm\""
}
# is_told_at_once NODE - the launch, and a destroy through that node
is_told_at_once() {
    vm=$(json_get .id)
    newest_is vm_started
    expect_exit 0 flyrpc destroy "$vm" --addr "127.0.0.1:${node_port[$1]}"
    newest_is vm_destroyed
}

step "each change is in the next history, while other readers keep asking"
while [ ! -e "$tmp/enough" ]; do flyrpc history --type vm_started >/dev/null || exit; done &
reader=$!
for _ in 1 2 3 4 5; do
    launches_at e || fail "no launch"
    is_told_at_once e
done
touch "$tmp/enough"
wait "$reader" || fail "another reader was refused"

step "also if a restarted peer has acknowledged it by itself"
# The edge learns that the peer is alive a moment before it learns that the peer serves.
is_heard_as() { [[ $(grep ' member node=p ' "$tmp/e/log" | tail -n 1) == *" state=$1 "* ]]; }
for _ in {1..8}; do
    stop_node p
    wait_for 30 "the edge to see the peer leave" is_heard_as left
    start_peer
    wait_for 30 "the edge to hear of the peer" is_heard_as alive
    wait_for 30 "a launch" launches_at p
    is_told_at_once p
done

step "a silent peer leaves the edge time to answer, also a caller with a limit below the longest wait"
kill -STOP "${node_pid[p]}"
newest_is vm_destroyed --timeout 1400ms
kill -CONT "${node_pid[p]}"
wait_for 30 "a launch" launches_at e
is_told_at_once e

step "an edge that stops answers the readers that wait"
kill -STOP "${node_pid[p]}"
flyrpc history --type vm_destroyed --json >"$tmp/told" &
reader=$!
# This call waits half a second, which gives the reader's call time to arrive.
newest_is vm_destroyed --timeout 1s
stop_node e
wait "$reader" || fail "the reader got no answer"
expect_equal "$(jq -r '.[0].vm' "$tmp/told")" "$vm" "the newest change"
kill -CONT "${node_pid[p]}"
stop_node p
