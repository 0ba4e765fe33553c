#!/bin/bash
# A clock that is wrong for a moment hides no usage or history, and changes no reservation, booking or waiter.
# Labels: slow cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/clock.sh"

hour=3600
logged() { [ "$(grep -c "$1" "$tmp/p/log")" -ge "$2" ]; }
jumps=0
jump() {
    set_clock "$1"
    wait_for 30 "the node to notice the jump" logged clock.jumped $((++jumps))
}
waiter_is() { run flyrpc notices --json && jq -e --arg state "$1" '.waiters[0].state == $state' "$out" >/dev/null; }
has_place() { run flyrpc list --waiting --json && jq -e 'length == 1' "$out" >/dev/null; }
reserve() {
    expect_exit 0 flyrpc reserve "$1" --ttl 1d --json
    vm=$(json_get .id)
}

write_rows 3
cluster_init p
set_clock -600 # so that the token is valid while the clock is behind
ana=$(shifted flyrpc token create --state "$tmp/p/state" --subject ana --ttl 12h --scope regions,launch,read,destroy,watch)
set_clock 0
shifted start_member p --machines "$file"
use_edges regions,launch,read,destroy,watch,admin p
settles 3
wait_for 30 "the cluster's version" logged cluster.version 1
FLYRPC_TOKEN=$ana

step "reservations end while the clock is ahead or behind, and one begins"
reserve m1
first=$vm
reserve m2
jump $((2 * hour))
expect_exit 0 flyrpc destroy "$first"
reserve m1
first=$vm
jump $((-120))
expect_exit 0 flyrpc destroy "$first"
jump 0
expect_exit 0 flyrpc usage --since "$(date -d '-100 seconds' +%FT%T)" --json
expect_json '.total.reservations == 3 and .total.running == 1 and .uncovered_until == null'
expect_exit 0 flyrpc history --since 100s --type vm_destroyed --json
expect_json 'length == 2'
# shellcheck disable=SC2016 # jq's variable
expect_json 'all(.[]; [.time, .started_at] | map(sub("\\.\\d+"; "") | fromdate) as [$to, $from] | $to - $from | . >= 0 and . < 100)'

step "a jump neither starts nor misses a booking, and misdates no later waiter"
expect_exit 0 flyrpc reserve m3 --at +1h --ttl 1h
expect_exit 0 flyrpc reserve m3 --at +150m --ttl 1h
jump $((3 * hour))
expect_exit 0 flyrpc list --waiting
run flyrpc reserve m2 --ttl 1h --wait-for-room 2s # the leader looks at its calendars meanwhile
jump 0
expect_exit 0 flyrpc list --booked --json
expect_json 'length == 2'
expect_exit 0 flyrpc notices --json
expect_json 'all(.notices[]; .machine != "m3")'
expect_exit 0 flyrpc history --since 100s --type vm_unbooked --json
expect_json 'length == 0'

step "a waiter outlasts jumps past its deadline and its token's expiry, and before the token's start"
expect_exit 0 flyrpc reserve m2 --ttl 1h --wait-for-room 8h --detach --key tonight
wait_for 30 "the waiter's place" has_place
expect_json ".[0].arrived_at[:19] + \"Z\" | fromdate <= $(date +%s)"
for hours in 13 -14; do # the log omits a jump of the same size as the last
    jump $((hours * hour))
    sleep 2 # for a call of the waiter, which leaves no sign
    jump 0
    wait_for 30 "the waiter's place" has_place
    waiter_is waiting || fail "a jump by $hours hours has ended the wait"
done

step "it also outlasts a start with a clock that is corrected soon"
stop_node p
set_clock $((13 * hour))
shifted start_member p --machines "$file"
set_clock 0
wait_for 30 "the waiter's place" has_place
expect_exit 0 flyrpc destroy m2
wait_for 30 "the waiter's turn" waiter_is reserved
