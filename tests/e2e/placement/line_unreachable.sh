#!/bin/bash
# An edge knows that the line has waiters, and cannot reach its keeper, which nobody replaces. Shifted clocks show what
# takes five minutes.
# Labels: slow no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"
. "$root/tests/e2e/lib/clock.sh"
shifted flynode version >/dev/null 2>&1 || skip "a sanitizer takes no preload"

start_edge() { FLY_CLOCK_FILE=$tmp/clock-$1 LD_PRELOAD=$FLY_BIN/fly_clock.so start_member "$1" --roles edge "${@:2}"; }
has_no_line() { run flyrpc list --waiting --timeout 2s && [ "$code" = 75 ]; }

printf '%s\n' name,region,cores,memory_gb m1,SIN,4,8 m2,SIN,4,8 >"$file"
cluster_init p
start_member p --roles peer --machines "$file"
for name in e1 e2; do
    cluster_join "$name" --roles edge
    start_edge "$name"
done
use_edges regions,launch,read,destroy,admin,watch e1 e2
wait_for 30 "all nodes" members_are alive p e1 e2
settles 2
names_line() { run flyrpc rpc call fly.v1.Line/List '{}' && [ "$code" = 0 ]; }
wait_for 30 "the line" names_line
acting=$(json_get .node)
edge=$(printf '%s\n' e1 e2 | grep -vx "$acting")
use_edges regions,launch,read,destroy,admin,watch "$edge"
expect_exit 0 flyrpc reserve m1 --ttl 2h
stop_node "$acting"
start_edge "$acting" --rpc "127.0.0.2:${node_port[$acting]}" --advertise 127.0.0.1
wait_for 60 "the line to be unreachable" has_no_line

step "a waiter prints a line after five minutes"
FLYRPC_ADDR=127.0.0.2:${node_port[$acting]} shifted waits w reserve m1
refuse_text "$tmp/w.err" "still waiting"
set_clock 0 300
wait_for 30 "its line" grep -q "still waiting after 5 minutes" "$tmp/w.err"

step "launches wait for about 30 s, whatever longer time they have"
# gives_up_in_time NAME ARGUMENTS...
gives_up_in_time() {
    local began=$SECONDS out=$tmp/$1.out err=$tmp/$1.err
    expect_exit 75 flyrpc "${@:2}" --json
    expect_json '.error.cause == "EARLIER_WAITERS"'
    ((SECONDS - began >= 20 && SECONDS - began < 60)) || fail "$1 has ended after $((SECONDS - began)) s"
}
gives_up_in_time plain launch --region SIN --cores 1 --memory 1 &
plain=$!
gives_up_in_time patient reserve m2 --timeout 90s &
patient=$!
gives_up_in_time usual reserve m2
wait "$plain" || fail "the plain launch"
wait "$patient" || fail "the reservation with --timeout"

step "the edge forgets waiters of which it has not heard for five minutes"
offset_s=0
# The keeper repeats its news, so a try may come too late.
launches_later() {
    ln -sfn "0 $((offset_s += 301))" "$tmp/clock-$edge"
    flyrpc launch --region SIN --cores 1 --memory 1 --timeout 3s >/dev/null 2>&1
}
wait_for 60 "a launch" launches_later
has_no_line || fail "the edge has a line again"
gives_up w
