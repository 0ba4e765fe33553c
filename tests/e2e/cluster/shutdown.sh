#!/bin/bash
# Three peers shut down in turn, at once, and with a power cut in the middle. No stop changes etcd's members, and each
# pair of peers then serves all that was acknowledged.
# Labels: slow cost=200 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"

seats() { grep -h '^seat' "$tmp"/p?/state/etcd/seat | cut -d ' ' -f 2; }

# Each way takes the peers in the order of their stops. The last one stays off afterwards.
in_turn() {
    stop_node "p$1"
    keep_some "without-$1"
    stop_node "p$2"
    stop_node "p$3"
}

at_once() {
    local n
    kill -TERM "${node_pid[p1]}" "${node_pid[p2]}" "${node_pid[p3]}"
    for n; do
        wait_for 30 "p$n to stop" node_stopped "p$n"
        node_ended "p$n"
        expect_equal "$code" 0 "the exit code of p$n"
    done
}

with_power_cut() {
    stop_node "p$1"
    keep_some "before-cut-$2"
    kill9_node "p$2"
    stop_node "p$3"
}

listed_peers 3
before=$(seats)
for way in in_turn at_once with_power_cut; do
    for order in "1 2 3" "2 3 1" "3 1 2"; do
        read -r first second third <<<"$order"
        step "${way//_/ }, and p$first and p$second start"
        keep_some "${way//_/-}-$third"
        "$way" "$first" "$second" "$third"
        stop_node e
        start_peers "$first" "$second"
        launch_member e --roles edge
        wait_for 60 "all VMs" all_listed
        wait_for 60 "all machines" all_reachable
        keep_some "pair-${way//_/-}-$third"
        start_peers "$third"
        await_replication
        expect_equal "$(seats)" "$before" "the seats"
    done
done
all_listed || fail "VMs are missing"
