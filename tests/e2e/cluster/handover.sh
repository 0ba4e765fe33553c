#!/bin/bash
# An orderly stop is an announced crash: no call fails while each of three peers restarts. While two are off, changes
# wait and name them, unless `store local` came first.
# Labels: slow cost=100 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"

needs python3:grpc python3:google.protobuf
export PYTHONPATH=$tmp/stubs PYTHONDONTWRITEBYTECODE=1
mkdir "$tmp/stubs"
expect_exit 0 protoc -I "$root/proto" --python_out "$tmp/stubs" "$root"/proto/fly/v1/*.proto
has_seat() { ! grep -q '^seat 0 ' "$tmp/$1/state/etcd/seat"; }

listed_peers 3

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

step "while two peers are off, changes wait and name them"
expect_exit 0 launch --key before
before=$(json_get .id)
stop_node p1
stop_node p2
names_both() { grep -qE '[Ss]tart (p1, p2|p2, p1)' "$1"; }
for key in "" --key=alone; do
    expect_exit 75 launch ${key:+"$key"} --timeout 5s
    names_both "$err" || fail "the refusal does not name the peers: $(cat "$err")"
done
wait_for 30 "doctor to say so" has_finding quorum_lost
names_both "$out" || fail "doctor does not name the peers"

step "a peer that starts alone waits, and says for whom"
stop_node p3
stop_node e
start_peers 3
launch_member e --roles edge
wait_for 60 "p3 to say that it waits" grep -q store.waiting "$tmp/p3/log"
grep store.waiting "$tmp/p3/log" >"$out"
names_both "$out" || fail "p3 does not name the peers"
expect_exit 75 launch --timeout 5s
names_both "$err" || fail "the refusal does not name the peers: $(cat "$err")"
start_peers 1
wait_for 60 "the VM" holds ".id == \"$before\"" status "$before"
expect_exit 0 launch --key alone

step "\`store local\` names the slice of a peer that is off"
expect_exit 0 at_peer 1 cluster store local
expect_text "$err" "slice $(basename "$tmp"/p2/state/slices/??????)"
shared 1 || fail "the command has not waited for the move"
expect_exit 0 at_peer 1 cluster store together
start_peers 2
await_replication

step "after \`store local\`, the peer that stopped first serves alone"
expect_exit 0 at_peer 1 cluster store local
for n in 1 2 3; do stop_node "p$n"; done
start_member p1 --roles peer
wait_for 30 "a launch" holds .id launch --region SIN --memory 1 --cores 1 --key local
