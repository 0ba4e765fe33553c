#!/bin/bash
# Three peers found an etcd of their own after a minute, and move their slices' logs into it while launches
# go on; one that is killed is stood in for, and when two stop in order the last one names them.
# Labels: slow cost=100 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"

own_etcd
unset FLYNODE_STORE_TRIGGER # this script waits for the move that the nodes begin by themselves

step "three peers and an edge; etcd is installed later, and does not mind their environment"
mkdir "$tmp/bin"
for name in sh env rm setpriv; do
    ln -s "$(command -v "$name")" "$tmp/bin"
done
printf '#!/bin/sh\nPATH=%s ETCD_NAME=mine http_proxy=http://127.0.0.1:9 exec %s "$@"\n' "$tmp/bin" \
    "$(command -v flynode)" >"$tmp/bin/flynode"
chmod +x "$tmp/bin/flynode"
PATH=$tmp/bin:$PATH
three_peers
expect_exit 0 flyrpc members
expect_text "$out" "Slices are not replicated"
expect_text "$out" "Replication needs three nodes with etcd"
ln -s "$program" "$tmp/bin/etcd"

step "launches go on while their logs move"
launches() {
    local n=0
    until [ -e "$tmp/enough" ]; do
        launch --key "steady-$((++n))" --timeout 60s >>"$tmp/launched" 2>>"$tmp/not-launched" || echo "steady-$n" >>"$tmp/failed"
        sleep 0.2
    done
}
launches &
steady=$!
any_may_die() { flyrpc replicas 2>/dev/null </dev/null | grep -F "Any one node may die." >/dev/null; }
wait_for 150 "their logs to be together" any_may_die
shared 3 || fail "it is said that any node may die, and not all logs have moved"
sleep 2
touch "$tmp/enough"
wait "$steady"
[ ! -e "$tmp/failed" ] || fail "launches failed: $(head -n 5 "$tmp/failed" "$tmp/not-launched")"
expect_text "$tmp/p1/state/etcd/seat" existing # or it would found another one, should its data be lost
vms=$(wc -l <"$tmp/launched")
expect_exit 0 flyrpc list --json
expect_json "length == $vms"

step "it is said who has copies; and logs go home when somebody wants that"
expect_exit 0 flyrpc replicas --json
expect_json '(.replicas | length) == 3 and all(.slices[]; .together) and .summary == "Any one node may die."'
expect_exit 0 flyrpc members
expect_text "$out" "Any one node may die."
expect_exit 1 flyrpc replicas local
expect_text "$err" "node p1 manages the etcd members, at tcp://127.0.0.1:${node_port[p1]}"
expect_exit 0 flyrpc replicas local --addr "tcp://127.0.0.1:${node_port[p1]}"
wait_for 60 "their logs to be at home" shared 0
expect_exit 0 launch --timeout 60s
told_home() { flyrpc replicas --json 2>/dev/null </dev/null | jq -e 'all(.slices[]; .together | not)' >/dev/null; }
wait_for 20 "everybody to know" told_home

step "the member that p1 asks falls silent while no log needs it: another one is asked, and it is replaced"
stopped=$(pgrep -P "${node_pid[p1]}" -x etcd) || fail "p1 has no member"
kill -STOP "$stopped"
missed() { flyrpc replicas --json 2>/dev/null </dev/null | jq -e 'all(.replicas[]; .node != "p1" or (.up | not))' >/dev/null; }
wait_for 20 "its copy not to count" missed
expect_exit 0 flyrpc replicas together --addr "tcp://127.0.0.1:${node_port[p1]}"
wait_for 60 "their logs to be together" shared 3
wait_for 60 "the stopped member to be replaced" eval '! process_mark "$stopped" >/dev/null'
expect_exit 0 launch --timeout 60s
vms=$((vms + 2))

# put_large NAME - into six queues, which are spread over the slices
put_large() {
    for i in 1 2 3 4 5 6; do
        flyrpc work put "$1-$i" --timeout 60s <"$tmp/large" >"$out" 2>"$err" || fail "$1-$i was not taken"
    done
}
do_large() {
    for i in 1 2 3 4 5 6; do
        expect_exit 0 flyrpc work run "$1-$i" --once -- cmp - "$tmp/large"
        expect_exit 0 flyrpc work list "$1-$i" --json
        expect_json '.[0].status == "worked"'
    done
}
head -c 100000 /dev/urandom >"$tmp/large"
put_large before

step "a dead peer is stood in for, with its jobs and their data"
kill9_node p2
all_listed() { flyrpc list --json --timeout 2s >"$out" 2>"$err" </dev/null && [ "$(json_get length)" -eq "$vms" ]; }
wait_for 20 "all VMs to be listed" all_listed
do_large before
put_large while
peer start_member 2
copies() { flyrpc replicas --json 2>/dev/null </dev/null | jq -e '.replicas | map(select(.up)) | length == 3' >/dev/null; }
wait_for 60 "three copies to be there again" copies
do_large while

serves() { launch --timeout 5s >"$out" 2>"$err" </dev/null; }

step "two are switched off, one after the other: the last one waits"
stop_node p3
shared 3 || fail "p3 has taken its slice home"
wait_for "$ready_s" "a launch" serves
# its member starts anew while it stops: the other one must reach it again
pkill -KILL -P "${node_pid[p2]}" -x etcd || fail "p2 has no member"
stop_node p2
expect_exit 75 launch --timeout 5s
grep -qE 'start (p2, p3|p3, p2)' "$err" || fail "the refusal does not name the peers: $(cat "$err")"

step "all are off, and come back"
stop_node p1
for i in 1 2 3; do
    peer launch_member "$i"
done
wait_for "$ready_s" "a launch" serves
