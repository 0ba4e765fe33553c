#!/bin/bash
# The line's plans: the expected start, what may pass it, what moves it, and a plain launch. The edge in use is not the
# one that keeps the line, and that one fails at the end.
# Labels: slow cost=10
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"

release() { expect_exit 0 flyrpc destroy "$@" --yes; }
# starts_in NAME MINUTES
starts_in() {
    flyrpc list --waiting --json | jq -e --arg name "$1" --argjson minutes "$2" '.[] | select(.name == $name) |
        (.expected_start_at // empty | sub("\\..*"; "Z") | fromdate) - now - $minutes * 60 | . > -180 and . < 5' >/dev/null
}
has_no_start() { flyrpc list --waiting --json | jq -e --arg name "$1" --arg why "$2" 'any(.name == $name and .no_start == $why)' >/dev/null; }

cat >"$file" <<'CSV'
name,region,address,cores,memory_gb,labels,devices,clean
g1,SIN,10.9.0.1,16,64,gpu,gpu=4,
g2,SIN,10.9.0.2,16,64,gpu,gpu=4,
b1,SIN,10.9.0.3,4,8,board,,30m
CSV
cluster_init p
start_member p --roles peer --machines "$file"
for name in e1 e2; do
    cluster_join "$name" --roles edge
    start_member "$name" --roles edge
done
use_edges regions,launch,read,destroy,admin,watch e1 e2
wait_for 30 "all nodes" members_are alive p e1 e2
settles 3
names_line() { run flyrpc rpc call fly.v1.Line/List '{}' && [ "$code" = 0 ]; }
wait_for 30 "the line" names_line
acting=$(json_get .node)
use_edges regions,launch,read,destroy,admin,watch "$(printf '%s\n' e1 e2 | grep -vx "$acting")"
ana=$(user_token ana)
ben=$(user_token ben)
ci=$(user_token ci)
dee=$(user_token dee)

step "a detached request for several machines keeps waiting when its launch is undone"
expect_exit 0 flyrpc launch --candidates g2 --cores 1 --memory 1 --label db
expect_exit 0 flyrpc reserve --where gpu --cores 9 --memory 1 --count 2 --not-with db --label pair --ttl 1h \
    --wait-for-room 1h --detach --key pair
has_lost() { flyrpc rpc call fly.v1.Line/ListDetached '{}' | jq -e '.waiters[0] | (.lost_races // .lostRaces) > 0' >/dev/null; }
wait_for 30 "an undone launch" has_lost
release --label db
has_pair() { flyrpc notices --json | jq -e '.waiters[0] | .state == "reserved" and (.vms | length) == 2' >/dev/null; }
wait_for 60 "both machines" has_pair
expect_exit 0 flyrpc cancel pair --json
expect_json '[.vm, .others[]] | length == 2 and all(.state != "destroyed")'
release --label pair

step "a plan keeps its user's quota free for a booking, and only for that time"
expect_exit 0 flyrpc users quota set dee --device gpu=4
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve g1 --ttl 1h --name first
FLYRPC_TOKEN=$dee expect_exit 0 flyrpc reserve g2 --at +3h --until +1h --json
booking=$(json_get .id)
FLYRPC_TOKEN=$dee waits fits reserve g1 --device gpu=1 --ttl 1h
FLYRPC_TOKEN=$dee waits overlaps reserve g1 --device gpu=1 --ttl 150m
wait_for 30 "the plan before the booking" starts_in fits 60
wait_for 30 "the plan after the booking" starts_in overlaps 240
for name in fits overlaps; do gives_up "$name"; done
release "$booking"
FLYRPC_TOKEN=$ana release first

step "a waiter claims one server from its expected start on"
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve g1 --device gpu=1 --ttl 1h --name soon
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve g2 --device gpu=1 --ttl 10h --name late
FLYRPC_TOKEN=$ben waits four reserve --device gpu=4 --cores 4 --memory 4 --ttl 2h --json
wait_for 30 "its plan" starts_in four 60
wait_for 30 "its message" grep -q "expected start: " "$tmp/four.err"
FLYRPC_TOKEN=$ci expect_exit 0 flyrpc reserve --device gpu=1 --ttl 5h --name long --json
expect_json '.machine == "g2" and (has("fixed_end") | not)'
FLYRPC_TOKEN=$ci expect_exit 2 flyrpc reserve g1 --device gpu=1 --ttl 5h
FLYRPC_TOKEN=$ana expect_exit 2 flyrpc reserve g1 --device gpu=1 --ttl 5h # her next job is no deadlock

step "a plain launch has a reservation's rights to pass"
plain=(launch --candidates g1 --cores 15 --memory 1 --json)
FLYRPC_TOKEN=$ci expect_exit 2 flyrpc "${plain[@]}"
expect_json '.error.message | test("1 earlier launch waits")'
FLYRPC_TOKEN=$ci expect_exit 0 flyrpc "${plain[@]}" --ttl 30m --name brief --key brief
expect_json '.fixed_end'
FLYRPC_TOKEN=$ci expect_exit 1 flyrpc extend brief 5h
starts_in four 60 || fail "a later request has moved the plan"

step "an extension gives it the next plan, and an early release moves that forward"
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc extend soon 20h
wait_for 30 "the next plan" starts_in four 600
FLYRPC_TOKEN=$ana release late
wait_for 30 "an earlier plan" starts_in four 300

step "a plan includes cleanings and bookings, and needs ends"
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve b1 --ttl 1h
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve b1 --at +3h --until +1h
FLYRPC_TOKEN=$ben waits before reserve b1 --ttl 30m
FLYRPC_TOKEN=$ben waits after reserve b1
FLYRPC_TOKEN=$ben waits never reserve b1
wait_for 30 "the plan before the booking" starts_in before 90
wait_for 30 "the plan after the booking" starts_in after 270
wait_for 30 "the reason" has_no_start never no_end
for name in before after never; do gives_up "$name"; done

step "nothing passes a line whose keeper hangs, but a retry gets its VM"
freeze "$acting"
FLYRPC_TOKEN=$ci expect_exit 0 flyrpc "${plain[@]}" --ttl 30m --name brief --key brief --timeout 60s
expect_json '.replayed'
run flyrpc reserve g2 --device gpu=1 --ttl 50h --timeout 60s
[ "$code" = 2 ] || [ "$code" = 75 ] || fail "a newcomer has exited with $code"
thaw "$acting"
FLYRPC_TOKEN=$ci release long
is_served four
