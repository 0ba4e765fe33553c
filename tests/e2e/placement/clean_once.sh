#!/bin/bash
# A used machine stays closed until tend has cleaned it, and a refused reservation soils none.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/cleaning.sh"

write_lab 2
cluster_init a
start_member a
use_edges regions,launch,read,destroy,admin,watch a
expect_exit 0 flyrpc machines apply "$file"
settles 2
FLYRPC_TOKEN=$(user_token ana) soil m1
refuses m1

step "a refusal of two machines leaves the free one open"
run flyrpc reserve --count 2 --ttl 1h
expect_text "$err" "only 1 of 2"
is m2 '.state == "free"' || fail "the refusal has closed m2"

step "the waiter gets the machine after its cleaning"
flyrpc reserve m1 --wait-for-room 1m -- cat "$tmp/cleaned" >"$tmp/seen" 2>"$tmp/said" </dev/null &
waiter=$!
start_tend --check true
wait "$waiter" || fail "the waiter has failed: $(cat "$tmp/said")"
expect_equal "$(cat "$tmp/seen")" "m1 ana" "the cleanings before the waiter's turn"
stop_tend
