#!/bin/bash
# Commands read local times in one grammar, a terminal shows starts and ends as they are typed, and `extend` takes an end.
# Labels: slow cost=10
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/dash.sh"

export TZ=XYZ-9:30 LC_ALL=C
day=$(date -d '+3 days' +%F) weekday=$(date -d '+3 days' +%a)
utc() { date -u -d "@$(date -d "$1" +%s)" +%FT%T; }
# expect_ends LOCAL-TIME - a slice's clock may differ by a millisecond
expect_ends() {
    local off_ms=$(($(date -d "$(json_get .ends_at)" +%s%3N) - $(date -d "$1" +%s%3N)))
    [ "${off_ms#-}" -lt 100 ] || fail "the end is $off_ms ms after $1"
}
in_terminal() { expect_exit 0 script -qec "stty cols $1 rows 24; flyrpc $2" /dev/null; }

free_port
dash_url=http://127.0.0.1:$port
write_rows 3
cluster_init p
start_member p --machines "$file" --http "${dash_url#*//}"
cluster_join e --roles edge
start_member e --roles edge
use_edges regions,launch,read,destroy,watch,admin p
wait_for 30 "both nodes" members_are alive p e
settles 3

step "times and durations without quotes, and with two readings"
expect_exit 0 flyrpc reserve --at "$day" 2 pm m1 --until=6 pm --json
expect_json ".starts_at == \"$(utc "$day 14:00").000Z\" and .ends_at == \"$(utc "$day 18:00").000Z\""
booking=$(json_get .id)
expect_exit 0 flyrpc reserve m1 --ttl 1 hour --json
vm=$(json_get .id)
for bad in "reserve m2 --ttl 3M" "reserve m2 --ttl 3,600s" "history --since 3M" "extend $vm 18:00" "extend $vm" \
    "extend $vm 1h --until 18:00" "extend $vm --until 2020-01-01"; do
    # shellcheck disable=SC2086 # several words
    expect_exit 64 flyrpc $bad
done
expect_exit 64 flyrpc extend "$vm" 2 hours
expect_text "$err" "in quotes"

step "a time of day that has just passed means now"
expect_exit 0 flyrpc reserve m3 --at "$(date -d '-1 minute' +%R)" --ttl 1h --json
expect_json "(.starts_at // .created_at) < \"$(utc '+1 hour')\""

step "a terminal has local times, and a pipe has UTC"
has_started() { run flyrpc list --booked --json && jq -e 'length == 1' "$out" >/dev/null; }
wait_for 30 "the start on m3, whose row would widen the column" has_started
for width in 80 200; do
    in_terminal "$width" "list --booked"
    expect_text "$out" "$weekday 14:00  $weekday 18:00"
done
in_terminal 80 "status $booking"
expect_text "$out" "$weekday 18:00"
expect_exit 0 flyrpc list --booked
expect_text "$out" "$(utc "$day 14:00").000Z"
expect_exit 0 flyrpc status "$booking"
expect_text "$out" "$(utc "$day 18:00").000Z"

step "history takes a local time"
expect_exit 0 flyrpc history --since "$(date -d '-10 minutes' +%F)" "$(date -d '-10 minutes' +%R)" --json
expect_json "any(.[]; .vm == \"$vm\")"
expect_exit 0 flyrpc history --since "$day" --json
expect_json 'length == 0'

step "extend --until, through an edge that does not own the slice"
export FLYRPC_ADDR=127.0.0.1:${node_port[e]}
wait_for 30 "the edge to know the VM" flyrpc status "$vm"
expect_exit 0 flyrpc extend "$vm" --until "$weekday" 9:30
expect_text "$out" "until $weekday 09:30."
for time in 9:30 8am; do
    expect_exit 0 flyrpc extend "$vm" --until "$day $time" --json
    expect_json .unchanged
    expect_ends "$day 9:30"
done
expect_exit 0 flyrpc extend "$vm" --until "$day 8am" --shorten --json
expect_ends "$day 8:00"
expect_exit 2 flyrpc extend "$vm" --until "$day 14:01"
expect_text "$err" "$weekday 14:00"
expect_exit 0 flyrpc extend "$vm" --until "$day 14:00" --json
expect_ends "$day 14:00"

step "the same over HTTP"
dash POST "/v1/vms/$vm/extend" --json "{\"ends_at\": \"${day}t10:00:00.5+09:30\"}"
expect_ends "$day 10:00"
dash POST "/v1/vms/$vm/extend" --json "{\"until\": \"$(utc "$day 9:00")Z\"}"
expect_json .unchanged
dash POST "/v1/vms/$vm/extend" --json "{\"until\": \"$(utc "$day 11:00")Z\"}"
expect_ends "$day 11:00"
dash POST "/v1/vms/$vm/extend" --json "{\"until\": \"${day}T12:00:00\"}"
http_error 400 INVALID_ARGUMENT
dash POST "/v1/vms/$vm/extend" --json '{"until": "2020-01-01T00:00:00Z"}'
http_error 400 INVALID_SPEC
