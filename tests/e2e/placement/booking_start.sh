#!/bin/bash
# A booking keeps others out, stays hidden, outlasts a restart, and starts. bookings.sh has the other rules.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"

has_started() { run flyrpc status "$1" --json && jq -e '.state == "started"' "$out" >/dev/null; }

cat >"$file" <<'CSV'
name,region,cores,memory_gb
m1,SIN,8,64
CSV
cluster_init p1
start_member p1
use_edges regions,launch,read,destroy,admin,watch p1
expect_exit 0 flyrpc machines apply "$file"
settles 1
wait_for 60 "the cluster's version" has_usage

step "a booking is hidden, and refuses a reservation that would run into it"
expect_exit 0 flyrpc reserve m1 --at +2h --until +1h --name talk --json
later=$(json_get .id)
expect_exit 0 flyrpc list --json
expect_json 'length == 0'
expect_exit 2 flyrpc reserve m1 --ttl 3h --json
expect_json ".error.obstacles[0].bookings[0].id == \"$later\""

step "a name is no key, and one machine is not two"
expect_exit 64 flyrpc cancel talk
expect_text "$err" "flyrpc destroy $later"
expect_exit 64 flyrpc cancel m1
expect_exit 1 flyrpc destroy m1 --yes
expect_text "$err" "name it by its id, $later"
expect_exit 2 flyrpc reserve m1 --count 2 --json
expect_json '.error.reason == "TOO_LARGE"'

step "after a restart, one booking starts and the other stays"
expect_exit 0 flyrpc reserve m1 --at +1s --until +1h --json
first=$(json_get .id)
kill9_node p1
start_member p1
wait_for 60 "the start" has_started "$first"
expect_exit 0 flyrpc list --booked --json
expect_json "map(.id) == [\"$later\"]"
