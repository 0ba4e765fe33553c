#!/bin/bash
# A wrong wall clock deletes nothing and blocks nothing, and a long downtime counts after a day of uptime.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/clock.sh"

hour=3600
day=86400
scopes=regions,launch,run,read,destroy,admin
shifted flynode version >/dev/null 2>&1 || skip "a sanitizer build takes no preloaded clock"

has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
start() {
    shifted start_node a --host --host-cores 8
    shifted use a "$scopes"
    wait_for 60 "the host" has_host
}
# jump WALL_S - while the node runs
jump() {
    set_clock "$1"
    shifted use a "$scopes"
}
# restart_at WALL_S [BOOT_S]
restart_at() {
    stop_node a
    set_clock "$@"
    start
}
# listed NAME COMMAND... - its output has the name
listed() {
    expect_exit 0 flyrpc "${@:2}"
    grep -qw "$1" "$out"
}
unlisted() { ! listed "$@"; }
expect_listed() { listed "$@" || fail "flyrpc ${*:2} lacks $1: $(cat "$out")"; }
launch() { expect_exit 0 flyrpc launch --region SIN --memory 0.1 --cores 1 --name "$1" --ttl "$2"; }
expect_finding() {
    run shifted flyrpc doctor
    grep -w clocks "$out" >"$tmp/finding"
    expect_text "$tmp/finding" "$1"
}
secret=0
replace_replica() { expect_exit 0 flyrpc secrets set shop "KEY=$((++secret))"; }

step "the packaged units do not wait for the network's time"
! grep -E 'time-(sync|set)' "$root"/deploy/debian/*.service || fail "a unit waits for the time"

set_clock 0
start
mkdir "$tmp/shop"
echo 'worker: sleep 1000' >"$tmp/shop/Procfile"
expect_exit 0 flyrpc deploy "$tmp/shop" --memory 64MB --stop-timeout 1s
tar -cf "$tmp/empty.tar" -T /dev/null
expect_exit 0 flyrpc volume import old "$tmp/empty.tar" --size 10MB
expect_exit 0 flyrpc volume remove old
launch brief 3d
expect_finding "in sync"

step "replicas start after the slice has forgotten a key from five hours ahead"
jump $((5 * hour))
expect_finding "jumped forward by 5"
replace_replica
replace_replica
restart_at $((6 * hour))
jump "$hour"
run shifted flyrpc doctor
expect_text "$out" "so they pause for up to"
replace_replica

step "a clock that is 40 days ahead ends nothing"
restart_at $((40 * day))
replace_replica
expect_listed brief list
expect_listed old trash list
jump "$hour"
expect_finding "corrected"

step "an app whose release is dated ahead enters the trash, and returns"
expect_exit 0 flyrpc apps destroy shop --yes
wait_for 60 "shop in the trash" listed shop trash list
expect_exit 0 flyrpc trash restore shop
expect_exit 0 flyrpc apps destroy shop --yes

step "a downtime of ten days counts after a day of uptime, and only for what came before it"
restart_at $((10 * day))
expect_finding "was down for"
launch later 5d
restart_at $((10 * day))
expect_listed brief list
expect_listed old trash list
restart_at $((11 * day + hour)) $((day + hour))
wait_for 60 "the end of the VM's lifetime" unlisted brief list
wait_for 60 "the entry to expire" unlisted old trash list
expect_listed later list
expect_finding "in sync"
stop_node a
