#!/bin/bash
# A group's booking and its move survive an edge that dies or hangs halfway, and a client that is killed.
# Labels: slow cost=15
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/held.sh"

{ echo name,region,cores,memory_gb,labels && seq -f 'a%g,SIN,4,8,many' 100; } >"$tmp/a.csv"
{ echo name,region,cores,memory_gb,labels && seq -f 'b%g,SIN,4,8,board' 5 && seq -f 'c%g,SIN,4,8,many' 100; } >"$tmp/b.csv"
cluster_init a
start_member a --machines "$tmp/a.csv"
cluster_join b
start_member b --machines "$tmp/b.csv" --roles peer
cluster_join e
use_edges regions,launch,read,destroy,admin,watch a
at() { date -u -d "+3 days $1:00" +%FT%TZ; }
at_e() { FLYRPC_ADDR=127.0.0.1:${node_port[e]} flyrpc "$@"; }
can_book() { run "$1" candidates --at "$(at 01)" --ttl 1h --json && jq -e '.machines == 205' "$out" >/dev/null; }
# arm ACTION - for the second board that e books. A text key is at home in a, so each board needs a commit.
arm() {
    FLYNODE_FAILPOINTS=edge-after-commit=$1:2 start_member e --roles edge
    wait_for 60 "the edge" can_book at_e
}
# booked_are NAME COUNT
booked_are() { run flyrpc list --booked --name "$1" --json && jq -e "length == $2" "$out" >/dev/null; }
wait_for 60 "the machines" can_book flyrpc
wait_for 60 "the cluster's version" has_usage

step "the client finishes at another edge what a dead one has begun"
arm kill
expect_exit 0 at_e reserve --where board --count 4 --name first --at "$(at 10)" --ttl 1h --key first --timeout 60s
wait_for 30 "the edge to be dead" has_ended "${node_pid[e]}"
booked_are first 4 || fail "not four bookings"

# hang_during NAME HOUR - the edge hangs with two of four boards, and its client is gone
hang_during() {
    arm stop
    request=(reserve --where board --count 4 --name "$1" --at "$(at "$2")" --ttl 1h --key "$1" --timeout 60s)
    FLYRPC_ADDR=127.0.0.1:${node_port[e]} flyrpc "${request[@]}" >/dev/null 2>&1 </dev/null &
    local client=$!
    wait_for 60 "two bookings" booked_are "$1" 2
    kill -KILL "$client"
    expect_exit 0 flyrpc candidates --where board --at "$(at "$2")" --ttl 1h --json
    mapfile -t others < <(jq -r '.candidates[].machine' "$out")
}

step "a repeat takes another board for one that was booked meanwhile"
hang_during second 12
expect_exit 0 flyrpc reserve "${others[0]}" --at "$(at 12)" --ttl 1h
# The hanging edge has the turn, which lapses.
expect_exit 0 flyrpc reserve --where many --count 2 --at "$(at 12)" --ttl 1h
kill -CONT "${node_pid[e]}"
expect_exit 0 flyrpc "${request[@]}"
booked_are second 4 || fail "not four bookings"
stop_node e

step "a repeat cancels the first boards if too few are left"
hang_during third 14
expect_exit 0 flyrpc reserve "${others[0]}" --at "$(at 14)" --ttl 1h
expect_exit 0 flyrpc reserve "${others[1]}" --at "$(at 14)" --ttl 1h
kill9_node e
expect_exit 2 flyrpc "${request[@]}" --json
expect_json '.error.cause == "TIME_TAKEN"'
booked_are third 0 || fail "a refused group has bookings"

step "a move whose client is killed leaves each machine one of the two times, and a repeat finishes it"
expect_exit 0 flyrpc reserve --where many --count 200 --name big --at "$(at 16)" --ttl 2h --timeout 120s
flyrpc reschedule big --at "$(at 17)" >/dev/null 2>&1 </dev/null &
mover=$!
has_begun() { run flyrpc list --booked --name big --json && grep -q "$(at 17 | cut -c1-16)" "$out"; }
wait_for 60 "the first move" has_begun
kill -KILL "$mover" 2>/dev/null || true
is_whole() { booked_are big 200 && jq -e 'map(.machine) | unique | length == 200' "$out" >/dev/null; }
wait_for 30 "one booking on each machine" is_whole
expect_exit 0 flyrpc reschedule big --at "$(at 17)" --json
expect_json ".moved < 200 and (.vms | length == 200 and all(.[]; .starts_at[:16] == \"$(at 17 | cut -c1-16)\"))"
expect_exit 0 flyrpc destroy big
booked_are big 0 || fail "the name has not cancelled all"

step "a group does not need a hanging peer that has none of its machines, also if that peer grants the turns"
kill -STOP "${node_pid[b]}"
run flyrpc reserve a1 a2 --at "$(at 20)" --ttl 1h --key at-home-in-a
kill -CONT "${node_pid[b]}"
expect_equal "$code" 0 "the exit code"
