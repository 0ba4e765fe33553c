#!/bin/bash
# A quota limits what a user has at one time: bookings count against the launches and extensions that overlap them.
# Labels: slow cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"

{
    echo name,region,cores,memory_gb,devices
    printf '%s,SIN,8,64,gpu=4\n' g1 g2 g3
} >"$file"
cluster_init p
start_member p --machines "$file"
cluster_join e --roles edge
start_member e --roles edge
use_edges regions,launch,read,destroy,watch,admin p
wait_for 30 "all nodes" members_are alive p e
settles 3
ana=$(user_token ana) ben=$(user_token ben)
expect_exit 0 flyrpc users quota set --default --device gpu=4

as_ana() { FLYRPC_TOKEN=$ana FLYRPC_ADDR=127.0.0.1:${node_port[$edge]} flyrpc "$@"; }
has_quota() { as_ana users quota --json | grep -F gpu >/dev/null; }
# gets ARGUMENT... - sets vm
gets() {
    expect_exit 0 as_ana reserve --json "$@"
    vm=$(json_get .id)
}
release() { expect_exit 0 as_ana destroy "$1" --yes; }
# is_barred BOOKING ARGUMENT...
is_barred() {
    expect_exit 2 as_ana "$2" --json "${@:3}"
    expect_json ".error | .reason == \"QUOTA\" and (.message | contains(\"the booking $1 of g1 from\"))"
}

for edge in p e; do # the first leads the slice, and the second asks for its counts
    wait_for 30 "the line at $edge" as_ana list --waiting
    wait_for 30 "the quota at $edge" has_quota

    step "through $edge, a booking counts only against what overlaps it"
    gets g1 --at +3h --ttl 2h
    booking=$vm
    is_barred "$booking" reserve --device gpu=1 --ttl 4h
    is_barred "$booking" reserve --device gpu=1
    is_barred "$booking" reserve g2 --at +4h --ttl 2h
    gets g2 --at +7d --ttl 2h
    next_week=$vm
    FLYRPC_TOKEN=$ben expect_exit 0 flyrpc reserve g3 --ttl 4h --json
    expect_exit 0 flyrpc destroy "$(json_get .id)" --yes
    expect_exit 0 as_ana reserve g3 -- true

    step "through $edge, an extension may reach the booking's start, and no further"
    gets g3 --ttl 1h --wait-for-room 1m
    is_barred "$booking" extend "$vm" 4h
    is_barred "$booking" extend "$vm" +3h
    expect_exit 0 as_ana extend "$vm" +1h
    expect_exit 0 as_ana extend "$vm" 170m

    step "through $edge, a reservation counts against a booking only while it lasts"
    expect_exit 0 flyrpc extend "$vm" 4h # an admin is not bound by another user's quota
    expect_exit 2 as_ana reserve g2 --at +1h --ttl 30m --json
    expect_json '.error.reason == "QUOTA"'
    gets g2 --at +6h --ttl 1h
    release "$vm"
    release g3

    step "through $edge, a held command counts for an hour, and is kept only until the booking"
    expect_exit 1 as_ana reserve g3 --keep-on-failure 8h -- false
    expect_exit 0 as_ana status g3 --json
    expect_json "(.ends_at[:19] + \"Z\" | fromdate) - $(date +%s) | 2 * 3600 < . and . <= 3 * 3600"
    release g3
    gets g1 --at +50m --ttl 10m
    is_barred "$vm" reserve g3 -- true
    for vm in "$vm" "$booking" "$next_week"; do release "$vm"; done
done

step "of a booking and an extension that arrive together, only one gets the remaining quota"
for _ in 1 2 3; do
    gets g3 --ttl 1h
    freeze p # so that the edge has both requests before any answer
    as_ana extend "$vm" 6h >/dev/null 2>&1 &
    extender=$!
    as_ana reserve g1 --at +3h --ttl 1h --json >"$tmp/booking" 2>/dev/null &
    booker=$!
    sleep 0.5
    thaw p
    extended=0 booked=0
    wait "$extender" || extended=$?
    wait "$booker" || booked=$?
    case $extended$booked in
    02) ;;
    20) release "$(jq -r .id "$tmp/booking")" ;;
    *) fail "the extension exits with $extended, and the booking with $booked" ;;
    esac
    release "$vm"
done

step "a started booking counts like any reservation"
gets g1 --at now --ttl 1h
has_started() { as_ana status "$vm" --json | jq -e '.state == "started"' >/dev/null; }
wait_for 30 "the start" has_started
expect_exit 2 as_ana reserve --device gpu=1 --ttl 1m
expect_text "$err" "in use: gpu=4"
stop_node e
stop_node p
