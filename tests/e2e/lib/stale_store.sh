# stale_store.sh - p1 is rescued alone and dies unheard, and then p2 and p3 are rescued into the same era. After lib.sh,
# listed_peers.sh, last_is_lost.sh and two_sides.sh.
# shellcheck shell=bash disable=SC2034,SC2154

rescue_both_sides() {
    local name
    step "the first peer is rescued alone, and dies before anybody hears of it"
    listed_peers 3
    add_second_edge
    keep_some early
    await_databases
    for name in p2 p3; do kill9_node "$name"; done
    wait_for 40 "p1 to wait" is_waiting
    expect_exit 0 at_peer 1 cluster store rescue --yes
    launch_in stale p1
    for name in p1 e; do kill9_node "$name"; done

    step "the other two are rescued, and a stand-in leads the first peer's slice"
    start_peers 2
    launch_member f --roles edge
    use_edge f
    wait_for 40 "p2 to be a member" members_are stalled p2
    expect_exit 0 at_peer 2 cluster store rescue --yes
    wait_for 30 "the early VMs" all_listed
    start_peers 3
    wait_for 60 "two members" holds '.replicas | map(select(.up)) | length == 2' cluster store
    launch_in served p1 p2 p3
    for name in p1 p2 p3; do expect_listed served "$name"; done

    step "their store is proven, and stays so while both are off"
    make_proven p2
    wait_for 30 "p3 to take the word of p2" grep -qx proven "$tmp/p3/state/etcd/era"
    for name in p2 p3; do kill9_node "$name"; done
    start_peers 2 3
    wait_for 60 "their VMs" all_listed
}

keeps_data() { compgen -G "$tmp/$1/state/etcd/*/superseded" >/dev/null; }
has_left_a_store() { keeps_data p1 || keeps_data p2; }

expect_served_store() {
    local name
    wait_for 40 "a store to be given up" has_left_a_store
    wait_for 40 "one store" has_one_store p1 p2 p3
    ! keeps_data p2 || fail "the store that kept serving was given up"
    wait_for 60 "p1 to lead its slice" leads_own p1
    await_replication
    wait_for 40 "the VMs of the store that kept serving" all_listed
    wait_for 30 "doctor's warning" has_finding store_superseded
    expect_json '[.. | objects | select(.code? == "store_superseded") | .subject.name] | index("p1") and (index("p2") | not)'
    launch_in together p1 p2 p3
    for name in p1 p2 p3; do expect_listed together "$name"; done

    step "no node has seen more than the remaining logs have, so they also serve from the disks"
    expect_exit 0 at_peer 1 cluster store local
    wait_for 40 "the slices to be local" shared 0
    for name in p1 p2 p3; do
        stop_node "$name"
        start_member "$name" --roles peer
    done
    wait_for 40 "all VMs" all_listed
}
