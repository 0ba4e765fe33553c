#!/bin/bash
# Advice and `candidates --at` count the user's quota and the waiters. Extensions and detached waiters get advice too.
# Labels: slow cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"

export TZ=America/St_Johns
printf '%s\n' name,region,cores,memory_gb,labels,gpus,clean g1,SIN,8,64,g,4,10m g2,SIN,8,64,g,4, g3,SIN,16,64,g,2, \
    big,SIN,32,64,g,8, pi,SIN,4,8,pi,, rig,SIN,4,8,rig,,10m >"$file"
cluster_init p
start_member p --machines "$file"
cluster_join e --roles edge
start_member e --roles edge
use_edges regions,launch,read,destroy,watch,admin p
wait_for 30 "all nodes" members_are alive p e
settles 6
ana=$(user_token ana)
expect_exit 0 flyrpc users quota set ana --device gpu=6 --ttl 10h
day=$(date -d '+3 days' +%F)
weekday=$(date -d "$day" +%a)

as_ana() { FLYRPC_TOKEN=$ana FLYRPC_ADDR=127.0.0.1:${node_port[$edge]} flyrpc "$@"; }
has_quota() { as_ana users quota --json | grep -F gpu >/dev/null; }
# The booking that the last refusal has advised must succeed. It is cancelled again.
takes_advice() {
    local words
    mapfile -t words < <(sed -n 's/.*: flyrpc reserve //p' "$err" | xargs -r -n 1)
    ((${#words[@]} > 0)) || fail "no booking is advised"
    expect_exit 0 as_ana reserve "${words[@]}" --json
    expect_exit 0 as_ana destroy "$(json_get .id)" --yes
}
# lists NAMES OPTION...
lists() {
    run as_ana candidates --json "${@:2}"
    [ "$(jq -r '[.candidates[].machine] | join(",")' "$out" 2>/dev/null)" = "$1" ]
}

edge=p
expect_exit 0 flyrpc reserve g1 --at "$day 12:00" --until 14:00
expect_exit 0 as_ana reserve g2 --at "$day 15:00" --until 18:00
expect_exit 0 flyrpc reserve pi --ttl 20m
flyrpc reserve pi --ttl 3h --wait-for-room 10m >/dev/null 2>"$tmp/waiter" </dev/null &
waiter=$!
wait_for 60 "the waiter's plan" grep -q "expected start: " "$tmp/waiter"

for edge in p e; do # one of them keeps the line, and the other asks it
    wait_for 30 "the line at $edge" as_ana list --waiting
    wait_for 30 "the quota at $edge" has_quota

    step "through $edge, the advice avoids the time in which another booking uses the quota"
    expect_exit 2 as_ana reserve g1 --at "$day 13:00" --ttl 2h
    expect_text "$err" "flyrpc reserve g1 --at \"$weekday 18:00\""
    takes_advice

    step "through $edge, a refusal for the quota has both times, in the user's zone"
    expect_exit 2 as_ana reserve g1 --at "$day 14:30" --ttl 2h
    expect_text "$err" "of g2 from $weekday 15:00 until $weekday 18:00"
    expect_text "$err" "g1 fits your quota until $weekday 15:00"
    takes_advice

    step "through $edge, the candidates fit the quota"
    lists g3 --where g --at "$day 16:00" --ttl 1h --count 1 || fail "beside the booking"
    expect_json '.machines == 1 and .over_quota == 2'
    lists g1,g2,g3 --where g --at "$day 19:00" --ttl 1h || fail "after the booking"
    expect_exit 2 as_ana candidates --where g --at "$day 19:00" --ttl 11h
    expect_text "$err" "quota limits a reservation to 10h"

    step "through $edge, a refusal for a waiter gives a time"
    expect_exit 2 as_ana reserve pi --at +2h --ttl 1h
    expect_text "$err" "without passing a waiter"
    takes_advice
    expect_exit 2 as_ana reserve pi --ttl 1h
    expect_text "$err" "--wait-for-room"
    takes_advice
    expect_exit 2 as_ana reserve pi --at +2h --ttl 1h --json
    expect_json '.error.obstacles[0] | .why_not == ["earlier_waiters"] and .free_from != null'
    lists "" --where pi --at +2h --ttl 1h || fail "an awaited machine is listed"
    expect_json '.awaited == 1'
    lists pi --where pi --at +4h --ttl 1h || fail "after the waiter"
done
kill "$waiter"

step "a VM without an end leaves no time"
edge=p
expect_exit 0 flyrpc users quota set ana --ttl any
expect_exit 0 as_ana reserve g3 --json
endless=$(json_get .id)
has_no_time() { ! as_ana reserve big --at "$day 20:00" --ttl 1h --json >"$out" && grep -q '"no_time": *"quota"' "$out"; }
expect_exit 0 flyrpc users quota set ana --device gpu=8
wait_for 30 "the larger quota" has_no_time
expect_exit 0 as_ana destroy "$endless" --yes

step "a detached waiter and an extension are told until when the machine is free"
expect_exit 0 flyrpc reserve rig --at "$day 14:00" --until 18:00
expect_exit 0 as_ana reserve rig --ttl 5d --detach --wait-for-room 10m --key long
expect_text "$err" "use --until \"$weekday 13:50\" instead of --ttl"
expect_exit 0 as_ana cancel long
expect_exit 0 as_ana reserve rig --ttl 1h --json
vm=$(json_get .id)
expect_exit 2 as_ana extend "$vm" 5d --json
expect_json '.error.obstacles[0] | .why_not == ["booked"] and .clean_s == 600 and .free_until != null'
expect_exit 2 as_ana extend "$vm" 5d
expect_text "$err" "from $weekday 14:00 until $weekday 18:00"
expect_text "$err" "use --until \"$weekday 13:50\""
expect_exit 0 as_ana extend "$vm" --until "$weekday 13:50"
