#!/bin/bash
# Cleanings that keep failing delay no first cleaning, and `machines ready --all-down` skips none.
# Labels: slow cost=10
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/cleaning.sh"

cd "$tmp" || fail "cannot enter $tmp"
write_lab 5 1h
cluster_init p1
start_member p1 --machines "$file"
use_edges regions,launch,read,destroy,watch,admin p1
settles 5
# tend_with OPTION...
tend_with() {
    : >log
    flyrpc machines tend "$@" >>log 2>&1 </dev/null &
    tend=$!
    wait_for 30 "tend to start" grep -q tending log
}

step "a first cleaning passes older retries"
soil m1
soil m2
tend_with --clean false
for name in m1 m2; do becomes "$name" '.care.failures > 0'; done
stop_tend
for name in m1 m2; do becomes "$name" '.care.phase == "waiting"'; done
soil m3
# shellcheck disable=SC2016
tend_with --jobs 1 --clean 'echo $FLY_MACHINE >>tries; [ $FLY_MACHINE = m3 ] || sleep 1000'
becomes m3 '.state == "free"'
expect_equal "$(head -n 1 tries)" m3

step "a retry that hangs gives its place to a first cleaning, which is no failure"
wait_for 30 "a retry" grep -q 'm[12]' tries
hanging=$(tail -n 1 tries)
expect_exit 0 flyrpc machines --json
failures=$(json_get ".[] | select(.name == \"$hanging\").care.failures")
soil m3
becomes m3 '.state == "free"'
expect_text log "another machine waits for its first cleaning"
is "$hanging" ".care.failures == $failures" || fail "the stopped retry counts as a failure"
stop_tend

step "an admin opens all machines that are down, and the dirty ones stay closed"
tend_with --check false
for name in m3 m4 m5; do becomes "$name" '.state == "down"'; done
stop_tend
expect_exit 64 flyrpc machines ready
expect_exit 64 flyrpc machines ready m3 --all-down
FLYRPC_TOKEN=$(user_token ana) expect_exit 77 flyrpc machines ready --all-down
expect_exit 0 flyrpc machines ready --all-down --json
expect_json 'map(.machine) == ["m3", "m4", "m5"]'
machines_are 'sort_by(.name) | map(.state) == ["cleaning", "cleaning", "free", "free", "free"]' ||
    fail "the states are wrong: $(cat "$out")"
expect_exit 0 flyrpc machines ready --all-down
expect_text "$out" "no machine is down"

step "a tend that has become too old ends, and says why"
free_port
python3 -B "$root/tests/e2e/lib/aging_proxy.py" "$port" "${node_port[p1]}" aged &
proxy=$!
FLYRPC_ADDR=127.0.0.1:$port wait_for 30 "the proxy" flyrpc machines >/dev/null
FLYRPC_ADDR=127.0.0.1:$port tend_with --clean false --where name=m5
touch aged
expect_end "$tend" 1
expect_text log "upgrade flyrpc"
kill "$proxy"
stop_node p1
