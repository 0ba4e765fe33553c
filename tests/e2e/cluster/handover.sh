#!/bin/bash
# An orderly stop is an announced crash: no call fails while each of three peers restarts, the last peer to stop still
# serves, and a peer that waits says so. A cluster of an earlier release needs one command for that.
# Labels: slow cost=100 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"

needs python3:grpc python3:google.protobuf
export PYTHONPATH=$tmp/stubs PYTHONDONTWRITEBYTECODE=1
mkdir "$tmp/stubs"
expect_exit 0 protoc -I "$root/proto" --python_out "$tmp/stubs" "$root"/proto/fly/v1/*.proto
has_seat() { ! grep -q '^seat 0 ' "$tmp/$1/state/etcd/seat"; }

step "a cluster of an earlier release stops as before, and doctor advises the command"
listed_peers 3 older
wait_for 20 "the advice" has_finding handover_off
expect_text "$out" "flyrpc cluster store handover"
stop_node p3
shared 2 || fail "p3 has left its slice in etcd"
start_peers 3
await_replication
expect_exit 0 flyrpc cluster store handover --json
expect_json '.handover and .awaits == null'
wait_for 20 "all peers to store the choice" test -e "$tmp/p1/state/handover" -a -e "$tmp/p2/state/handover" -a -e "$tmp/p3/state/handover"
wait_for 20 "the advice to end" lacks_finding handover_off

step "no call fails while each peer restarts"
free_port
grpc=127.0.0.1:$port
stop_node e
start_member e --roles edge --grpc "$grpc"
await_replication
python3 "$root/tests/e2e/lib/single_calls.py" "$grpc" "$tmp/enough" >"$tmp/calls" 2>&1 &
caller=$!
for n in 1 2 3; do
    stop_node "p$n"
    shared 3 || fail "p$n has taken its slice home"
    has_seat "p$n" || fail "p$n has given up its seat"
    expect_exit 0 flyrpc machines --json
    expect_json "length == $rows and all(.state != \"unreachable\")"
    expect_exit 0 launch --key "while-p$n-is-off"
    start_member "p$n" --roles peer
    await_replication
done
touch "$tmp/enough"
wait "$caller" || fail "calls have failed: $(cat "$tmp/calls")"
tail -n 1 "$tmp/calls"

step "the last peer to stop still serves, also after its own restart"
stop_node p1
stop_node p2
expect_exit 0 launch --key alone
alone=$(json_get .id)
stop_node p3
start_member p3 --roles peer
wait_for 30 "its VM" holds ".id == \"$alone\"" status "$alone"
stop_node p3

step "peers that stopped earlier wait, and say for whom"
start_peers 1 2
for n in 1 2; do
    wait_for 60 "p$n to say that it waits" grep -q 'store.waiting.*Start .*p3' "$tmp/p$n/log"
done
wait_for 20 "doctor to say so" has_finding quorum_lost
start_peers 3
await_replication
expect_exit 0 launch --key alone
expect_json ".replayed and .id == \"$alone\""

step "after \`store local\`, the peer that stopped first serves alone"
expect_exit 0 at_peer 1 cluster store local
wait_for 60 "the slices to be local" shared 0
for n in 1 2 3; do stop_node "p$n"; done
start_member p1 --roles peer
wait_for 30 "a launch" holds .id launch --region SIN --memory 1 --cores 1 --key local
