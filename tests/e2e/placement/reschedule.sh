#!/bin/bash
# Bookings move without losing their time, by the command and over HTTP, and a repeat finishes a move that has stopped.
# Labels: slow cost=10
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/held.sh"

export TZ=UTC
printf '%s\n' name,region,cores,memory_gb,clean a1,SIN,4,8, a2,SIN,4,8, >"$tmp/a.csv"
printf '%s\n' name,region,cores,memory_gb,clean b1,SIN,4,8, b2,SIN,4,8,10m >"$tmp/b.csv"
free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --machines "$tmp/a.csv" --http "${dash_url#*//}"
cluster_join b
start_member b --machines "$tmp/b.csv" --roles peer
use_edges regions,launch,read,destroy,admin,watch a
declare -A tokens=([ana]=$(user_token ana) [ben]=$(user_token ben))
as() { FLYRPC_TOKEN=${tokens[$1]} flyrpc "${@:2}"; }
day=$(date -d '+3 days' +%F)
at() { echo "${day}T$1:00Z"; }
# times_are NAME TIMES - of its bookings, in the order of their machines
times_are() {
    expect_exit 0 flyrpc list --booked --name "$1" --json
    expect_equal "$(json_get 'sort_by(.machine) | map(.starts_at[11:16] + "-" + .ends_at[11:16]) | join(" ")')" "$2" "the times"
}
all_are() { times_are class "$1 $1 $1 $1"; }
can_book() { run flyrpc candidates --at "$(at 01:00)" --ttl 1h --json && jq -e '.machines == 4' "$out" >/dev/null; }
wait_for 60 "the machines of both slices" can_book
wait_for 60 "the cluster's version" has_usage

step "a group moves into a time that overlaps its own, and keeps its labels"
expect_exit 0 as ana reserve --count 4 --name class --label course --at "$(at 14:00)" --until 18:00
expect_exit 0 as ana reschedule class --at "$(at 15:00)" --until 19:00 --json
expect_json '.moved == 4 and all(.vms[]; .name == "class" and .labels == ["course"])'
all_are 15:00-19:00
expect_exit 0 as ana reschedule class --at "$(at 15:00)" --until 19:00 --json
expect_json '.moved == 0 and (.vms | length) == 4'

step "what is not given stays"
expect_exit 0 as ana reschedule class --at "$(at 13:00)"
all_are 13:00-17:00
expect_exit 0 as ana reschedule class --until 16:00
all_are 13:00-16:00
expect_exit 0 as ana reschedule class --ttl 2h
all_are 13:00-15:00
expect_exit 64 as ana reschedule class
expect_exit 64 as ana reschedule class --until 16:00 --ttl 1h

step "extend moves the end of a name's bookings, and earlier only with --shorten"
expect_exit 0 as ana extend class +1h --json
expect_json 'length == 4 and all(.[]; .state == "booked" and .unchanged == false)'
all_are 13:00-16:00
expect_exit 0 as ana extend class --until 17:00
all_are 13:00-17:00
expect_exit 0 as ana extend class --until 15:00 --json
expect_json 'all(.[]; .unchanged)'
all_are 13:00-17:00
expect_exit 0 as ana extend class --until 15:00 --shorten
expect_exit 2 as ana extend class 10d
expect_text "$err" "flyrpc reschedule class"
expect_exit 2 as ana extend class +1h --key once
all_are 13:00-15:00

step "the last machine's cleaning time or cordon keeps all of them where they are"
expect_exit 0 as ben reserve b2 --name other --at "$(at 16:05)" --ttl 1h
expect_exit 2 as ana reschedule class --at "$(at 14:00)"
expect_text "$err" "b2 is booked by ben"
expect_text "$err" "nothing was moved"
expect_exit 2 as ana extend class +1h
expect_text "$err" "b2 is booked by ben"
all_are 13:00-15:00
expect_exit 0 flyrpc machines cordon b1
expect_exit 2 as ana reschedule class --at "$(at 08:00)"
all_are 13:00-15:00
expect_exit 0 flyrpc machines uncordon b1

step "a refused group is offered the first time at which all its machines are free"
expect_exit 0 as ben reserve a1 --name next --at "$(at 18:00)" --ttl 1h
expect_exit 2 as ana reschedule class --at "$(at 14:00)" --json
expect_json ".error | .bookable_from[:16] == \"${day}T19:00\" and .bookable_until[:16] == \"${day}T21:00\""
expect_exit 2 as ana reschedule class --at "$(at 14:00)"
grep -q 'use --at ".*19:00" --until ".*21:00"' "$err" || fail "the refusal advises no time for the group"
expect_exit 0 as ana reschedule class --at "$(at 19:00)"
expect_exit 0 as ana reschedule class --at "$(at 13:00)"
expect_exit 0 as ben destroy next --booked

step "a quota stops the move halfway, and a repeat finishes it"
expect_exit 0 as ana reserve a1 --name early --at "$(at 07:00)" --until 08:30
expect_exit 0 flyrpc users quota set ana --vms 3
expect_exit 0 as ana reschedule early --at "$(at 06:00)"
expect_exit 2 as ana reschedule class --at "$(at 08:00)"
expect_text "$err" "3 of 4 bookings have the new time"
times_are class "08:00-10:00 08:00-10:00 08:00-10:00 13:00-15:00"
expect_exit 1 as ana reschedule class --at "$(at 20:00)"
expect_text "$err" "different times"
expect_text "$err" "${day}T13:00"
expect_exit 0 flyrpc users quota remove ana
expect_exit 0 as ana reschedule class --at "$(at 08:00)" --json
expect_json '.moved == 1'
all_are 08:00-10:00

step "an id moves one booking, also in a repeat, and only for its owner or an admin"
expect_exit 0 as ben status other --json
old=$(json_get .id)
expect_exit 77 as ana reschedule "$old" --at "$(at 20:00)"
expect_exit 1 as ana reschedule other --at "$(at 20:00)"
expect_exit 1 as ben reschedule b2 --at "$(at 20:00)"
expect_exit 0 flyrpc reschedule "$old" --at "$(at 20:00)" --json
expect_json '.moved == 1 and .vms[0].subject == "ben"'
expect_exit 0 as ben reschedule "$old" --at "$(at 20:00)" --json
expect_json '.moved == 0'
times_are other 20:00-21:00

step "a running reservation of the name keeps its bookings from moving"
expect_exit 0 as ben reserve a2 --name other --ttl 1h
expect_exit 1 as ben reschedule other --until +2h
expect_text "$err" "already started"
times_are other 20:00-21:00

step "HTTP"
FLYRPC_TOKEN=${tokens[ana]}
dash POST /v1/bookings/class/reschedule --json "{\"starts_at\": \"$(at 09:00)\", \"ttl\": \"1h\"}"
http_is 200
expect_json '.moved == 4'
two=$(json_get '[.vms[:2][].id] | join(",")')
dash POST /v1/bookings/class/reschedule --json "{\"starts_at\": \"$(at 20:00)\"}"
http_error 409 REGION_FULL
expect_json '.error.obstacles[0].machine == "b2"'
dash POST "/v1/bookings/$two/reschedule" --json "{\"ends_at\": \"$(at 11:00)\"}"
http_is 200
times_are class "09:00-11:00 09:00-11:00 09:00-10:00 09:00-10:00"
dash POST /v1/bookings/class/reschedule --json "{\"starts_at\": \"$(at 12:00)\"}"
http_is 409
dash POST /v1/bookings/nothing/reschedule --json '{"ttl": 60}'
http_is 404
for bad in '{}' '[]' '{"until": "18:00"}' '{"starts_at": "18:00"}' "{\"ttl\": 60, \"ends_at\": \"$(at 11:00)\"}"; do
    dash POST /v1/bookings/class/reschedule --json "$bad"
    http_is 400
done

step "nothing moves while a peer may have a part of the group"
stop_node b
expect_exit 75 as ana reschedule early --at "$(at 03:00)" --timeout 3s
