#!/bin/bash
# After a step back of five hours, a slice refuses keys with a time. A launch then takes a key of the root slice, and
# waits for that slice if it is away.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/clock.sh"

set_clock 0
shifted flynode version >/dev/null 2>&1 || skip "a sanitizer build takes no preloaded clock"

# now_is WALL_S BOOT_S
now_is() {
    set_clock "$@"
    shifted use_edges regions,launch,read,destroy,admin b
    wait_for 60 "both nodes" members_are alive a b
}
launch() { shifted flyrpc launch --region SIN --memory 0.1 --cores 1 --json "$@"; }
launches() { launch --timeout 10s >"$out" 2>"$err"; }

grep -E '^name,|,DEN,' "$root/data/machines.csv" >"$tmp/a.csv"
grep -E '^name,|,SIN,' "$root/data/machines.csv" >"$tmp/b.csv"
cluster_init a
shifted start_member a --machines "$tmp/a.csv"
cluster_join b
shifted start_member b --machines "$tmp/b.csv"

step "b's slice forgets a key from five hours ahead"
now_is 18000 0
wait_for 60 "a launch" launches
expect_exit 0 flyrpc destroy "$(json_get .id)"
now_is 19200 1200
wait_for 60 "another launch" launches

step "launches work after the correction"
now_is 1200 1200
expect_exit 0 launch
expect_json '.key | startswith("00")'
expect_exit 0 launch --count 2

step "without the root slice, the launch names that as the cause"
stop_node a
run launch --timeout 3s
[ "$code" -ne 0 ] || fail "a launch succeeded without the home of its key"
refuse_text "$out" KEY_EXPIRED
refuse_text "$err" "has expired"
stop_node b
