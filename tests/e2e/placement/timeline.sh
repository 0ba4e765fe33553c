#!/bin/bash
# GET /v1/timeline over two slices: its order and counts, gaps that a booking really gets, teams, a period, and an
# absent peer. Also the fields with which pages word a refusal, and list what a user has.
# Labels: slow cost=10
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"

printf '%s\n' name,region,cores,memory_gb,labels,clean,gpus pi-10,SIN,4,8,board=rpi4,10m, pi-2,SIN,4,8,board=rpi4,, \
    gpu-1,SIN,16,64,big,,2 >"$tmp/a.csv"
printf '%s\n' name,region,cores,memory_gb,labels pi-9,SIN,4,8,board=rpi4 >"$tmp/b.csv"
free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --machines "$tmp/a.csv" --http "${dash_url#*//}"
cluster_join b
start_member b --machines "$tmp/b.csv" --roles peer
use_edges regions,launch,read,destroy,admin a
ana=$(flyrpc token create --sub ana --scope regions,launch,read,destroy)

day=$(date -u -d '+3 days' +%F)
at() { echo "${day}T$1:00Z"; }
as_ana() { FLYRPC_TOKEN=$ana "$@"; }
# has QUERY FILTER - of ana's timeline
has() {
    as_ana dash GET "/v1/timeline?$1"
    jq -e --arg day "$day" "$2" "$out" >/dev/null 2>&1
}
lists() { has "$1" "[.lanes[].machine.name] | join(\",\") == \"$2\""; }
afternoon="starts_at=$(at 13:00)&ends_at=$(at 18:00)"

step "machines come in the order in which people count"
wait_for 60 "the machines of both slices" lists '' gpu-1,pi-2,pi-9,pi-10
lists limit=1 gpu-1 || fail "a limit"
expect_json '.matching == 4 and .machines == 4 and .free == 4 and .absent == []'
lists 'limit=2&search=board=rpi4' pi-2,pi-9 || fail "conditions"
expect_json '.search_where == "board=rpi4" and .matching == 3'
for bad in show=all limit=0 since=tomorrow "starts_at=$(at 13:00)" "since=$(at 13:00)&until=$(at 12:00)"; do
    dash GET "/v1/timeline?$bad"
    http_error 400 INVALID_ARGUMENT
done

step "holders and devices"
expect_exit 0 flyrpc reserve gpu-1 --device gpu=1 --ttl 1h
expect_exit 0 flyrpc reserve pi-9
wait_for 30 "both holders" has '' '.free == 2 and .with_free_devices == 1'
expect_json '.lanes[0] | .has_free_devices and .free_from != null and (.holders | length) == 1 and .gaps[0].starts_at >= .holders[0].ends_at[:16]'
expect_json '.lanes[2] | .why_not == ["in_use"] and .free_from == null and .gaps == []'
lists show=free gpu-1,pi-2,pi-10 || fail "free machines"
lists show=taken pi-9 || fail "taken machines"

step "a machine that a waiter needs is free only until that waiter's start"
flyrpc reserve pi-2 pi-9 --ttl 1h --wait-for-room 10m 2>/dev/null &
waiter=$!
wait_for 30 "the waiter" has search=pi-2 '.free == 0 and .lanes[0].why_not == ["earlier_waiters"]'
expect_exit 2 as_ana flyrpc reserve pi-2 --ttl 1m
lists show=free gpu-1,pi-10 || fail "free machines beside a waiter"
kill "$waiter"
wait "$waiter" || true
flyrpc reserve pi-2 gpu-1 --ttl 1h --wait-for-room 2h 2>/dev/null &
waiter=$!
wait_for 30 "the waiter's plan" has search=pi-2 '.free == 1 and .lanes[0].free_until != null'
expect_exit 0 as_ana flyrpc reserve pi-2 --until "$(json_get '.lanes[0].free_until')"
expect_exit 0 as_ana flyrpc destroy pi-2 --yes
kill "$waiter"
wait "$waiter" || true
wait_for 30 "an empty line" has search=pi-2 '.free == 1 and .lanes[0].free_until == null'

step "gaps leave room for cleanings, and each can be booked"
expect_exit 0 as_ana flyrpc reserve pi-10 --name demo --at "$(at 14:00)" --until "$(at 15:00)"
expect_exit 0 flyrpc reserve pi-10 --at "$(at 17:00)" --until "$(at 18:00)"
window="search=name=pi-10&since=$(at 12:00)&until=$(at 16:00)"
has "$window" '.lanes[0] | [.gaps[] | .starts_at[11:16], .ends_at[11:16]] == ["12:00", "13:50", "15:10", "16:50"] and [.bookings[].name] == ["demo"] and
    .later_bookings == 1 and .free_until[:16] == $day + "T13:50"' || fail "the gaps"
expect_exit 0 flyrpc reserve pi-10 --at "$(at 15:10)" --until "$(at 16:50)"
has "$window" '.lanes[0].gaps | length == 1' || fail "a gap that was booked"

step "a search finds the owner of a booking, and a period leaves what could be booked"
wait_for 30 "the owner" lists search=ana pi-10
lists "$afternoon" gpu-1,pi-2 || fail "a period"
lists "$afternoon&search=pi" pi-2 || fail "a period and a word"
expect_json '.matching == 1 and .period.truncated == false'
dash GET "/v1/candidates?whole_machine=true&ttl=1h"
expect_json '[.candidates[].machine] | sort == ["pi-10", "pi-2"]'
dash GET "/v1/candidates?whole_machine=true&ttl=5d"
expect_json '[.candidates[].machine] == ["pi-2"]'

step "a refusal has its period as fields, and a holding its VM"
expect_exit 0 as_ana flyrpc reserve pi-10 --ttl 1h --json
as_ana dash POST "/v1/vms/$(jq -r .id "$out")/extend" -H 'Content-Type: application/json' -d '{"ttl": "5d"}'
expect_json '.error.period | .summary == "pi-10 is booked by ana" and .starts_at[:16] == $start' --arg start "${day}T14:00"
dash GET '/v1/holdings?user=ana&kinds=booking'
expect_json '[.holdings[].vm | .name, .state] == ["demo", "booked"] and .absent == []'
dash GET '/v1/holdings?user=ana&kinds=bookings'
http_error 400 INVALID_ARGUMENT

step "a team's machine is free only for its members, and for admins"
printf '%s\n' name,region,cores,memory_gb,teams fw-1,SIN,4,8,fw >"$tmp/teams.csv"
expect_exit 0 flyrpc machines apply "$tmp/teams.csv" --yes
wait_for 30 "the machine" has search=fw-1 '.free == 0 and (.lanes[0] | .why_not == ["team"] and .gaps == [] and .machine.teams == ["fw"])'
dash GET '/v1/timeline?search=fw-1'
expect_json '.free == 1'
expect_exit 0 flyrpc users team add fw ana
wait_for 30 "the membership" has search=fw-1 '.free == 1 and (.lanes[0].gaps | length) == 1'

step "an absent peer is named, even by an empty answer"
stop_node b
wait_for 60 "the absence" has search=pi-9 '[.absent[].node] == ["b"] and (.lanes[0].why_not | index("unreachable")) != null'
has search=nothing '.lanes == [] and [.absent[].node] == ["b"]' || fail "an empty answer"
dash GET '/v1/holdings?user=ana&kinds=reservation,booking'
expect_json '[.absent[].node] == ["b"] and (.holdings | length) == 2'
stop_node a
