#!/bin/bash
# The first of three peers is removed. The other two take their slices out of etcd, so that each serves alone, and
# doctor says what still needs both.
# Labels: slow cost=70 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"

is_local() { holds '.slices | length == 2 and all(.together | not)' cluster store; }

step "three peers that hold the keys"
own_etcd
cluster_init p1 --region SIN --roles-for-join peer,edge,admit
start_member p1 --roles peer,edge,admit
for name in p2 p3; do
    cluster_join "$name" --roles peer,edge,admit --region SIN
    start_member "$name" --roles peer,edge,admit
done
use_edges regions,launch,run,read,destroy,watch,admin p2
{ echo name,region,cores,memory_gb && seq "$rows" | sed 's/.*/m&,SIN,512,2048/'; } >"$tmp/machines.csv"
wait_for 20 "all to be members" members_are alive p1 p2 p3
expect_exit 0 flyrpc machines apply "$tmp/machines.csv"
start_move
await_replication
lacks_finding peers_interdependent || fail "three peers are said to need each other"

step "the first one is removed"
expect_exit 0 flyrpc machines remove p1 --yes --accept-loss invites
node_ended p1
wait_for 90 "local slices" is_local
wait_for 30 "doctor's warning" has_finding peers_interdependent
expect_text "$out" "add a third peer"
expect_exit 0 launch --key both

step "one of the two serves alone, except for text keys"
kill9_node p3
wait_for 60 "p3 to be dead" members_are dead p3
expect_exit 0 launch
expect_exit 75 launch --key alone --timeout 5s
expect_text "$err" "start p3"

step "a third peer ends that"
start_member p3 --roles peer,edge,admit
wait_for 60 "a text key" holds .id launch --region SIN --memory 1 --cores 1 --key alone
run flyrpc cluster join-token create --json
join_token=$(grep -om1 'fly-join-1[^" ]*' "$out")
cluster_join p4 --roles peer --region SIN
start_member p4 --roles peer
await_replication
wait_for 30 "the warning to end" lacks_finding peers_interdependent
