#!/bin/bash
# A clean-up spares a name's bookings also when the slice has forgotten the reservation that it meant.
# Labels: slow no-asan cost=5
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/clock.sh"
. "$root/tests/e2e/lib/held.sh"

{ echo name,region,cores,memory_gb && seq -f 'm%g,SIN,4,8' 4; } >"$tmp/a.csv"
set_clock 0
cluster_init a
shifted start_member a --machines "$tmp/a.csv"
use_edges regions,launch,read,destroy,admin,watch a
# lasting USER [SCOPES] - a token that outlives the hours that pass
lasting() { flyrpc token create --state "$tmp/a/state" --subject "$1" --scope "${2:-launch,read,destroy,watch}" --ttl 1d </dev/null; }
declare -A tokens=([ana]=$(lasting ana) [ben]=$(lasting ben) [blind]=$(lasting ana launch,read,destroy))
as() { FLYRPC_TOKEN=${tokens[$1]} shifted flyrpc "${@:2}"; }
day=$(date -u -d '+3 days' +%F)
book() { expect_exit 0 as ana reserve "$1" --name "$2" --at "${day}T10:00Z" --ttl 1h; }
# uses USER NAME - sets vm
uses() { expect_exit 0 as "$1" reserve m4 --name "$2" --ttl 1h --json && vm=$(json_get .id) && expect_exit 0 as "$1" destroy "$vm"; }
booked_are() { expect_exit 0 as ana list --booked --json && expect_json "map(.name) | sort | join(\" \") == \"$1\""; }
wait_for 60 "the cluster's version" has_usage

step "a new booking needs no look into the history"
book m1 fresh
expect_exit 0 as blind destroy fresh

step "reservations end before and after the bookings are made, and the slice forgets them"
uses ana weekly
book m1 weekly
book m2 nightly
book m3 class
uses ben class
uses ana class-b
uses ana nightly
stop_node a
set_clock 7200 7200
shifted start_member a --machines "$tmp/a.csv"
is_forgotten() { run as blind status "$vm" && [ "$code" = 1 ]; }
wait_for 60 "the slice to forget" is_forgotten

step "the history has the reservation that a late script means"
expect_exit 1 as ana destroy nightly
expect_text "$err" "already ended"
expect_exit 2 as ana extend nightly +1h

step "a token that cannot read the history needs --booked"
expect_exit 1 as blind destroy class
expect_text "$err" "destroy class --booked"
booked_are "class nightly weekly"
expect_exit 0 as blind destroy nightly --booked

step "an earlier reservation, another user's and a longer name are no reason for doubt"
expect_exit 0 as ana destroy weekly
expect_exit 0 as ana destroy class
booked_are ""
