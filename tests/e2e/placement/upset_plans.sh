#!/bin/bash
# An owner is told of a shortening, a cordon, a failed check, a deleted row, and a cancelled or missed booking.
# Labels: slow cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/dash.sh"

free_port
dash_url=http://127.0.0.1:$port
free_port
hook=$port
write_rows 5
cluster_init p
start_member p --http "${dash_url#*//}"
cluster_join e --roles edge
start_member e --roles edge
use_edges regions,launch,read,destroy,watch,admin p
wait_for 30 "all nodes" members_are alive p e
expect_exit 0 flyrpc machines apply "$file"
settles 5
ana=$(user_token ana)
: >"$tmp/events"
python3 "$root/tests/e2e/lib/webhook_receiver.py" "$hook" "$tmp/events" >"$tmp/hook.log" 2>&1 </dev/null &
listener=$!
expect_exit 0 flyrpc notify set "http://127.0.0.1:$hook/"
expect_exit 0 flyrpc notify notices on

at_edge() { FLYRPC_TOKEN=$ana FLYRPC_ADDR=127.0.0.1:${node_port[e]} flyrpc "$@"; }
# gets ARGUMENT... - sets vm
gets() {
    FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve --json "$@"
    vm=$(json_get .id)
}
# has VM KIND [FILTER]
has() {
    run at_edge notices --json
    jq -e "any(.notices[]; .vm == \"$1\" and .kind == \"$2\" and (${3:-true}))" "$out" >/dev/null 2>&1
}
lacks() { ! has "$1" "$2" && [ "$code" = 0 ]; }
day=$(date -u -d '+10 days' +%F)
book() { gets "$1" --at "${day}T14:00Z" --ttl 2h; }
dated="(.starts_at | startswith(\"${day}T14:00\")) and (.vm as \$vm | .text | contains(\$vm) and contains(\"$day 14:00 UTC\"))"

step "a shortening by somebody else, and none by the owner"
gets m1 --ttl 10d
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc extend "$vm" 9d --shorten
expect_exit 0 flyrpc extend "$vm" 11d
expect_exit 0 flyrpc extend "$vm" 2d --shorten
wait_for 30 "the notice" has "$vm" shortened '.by == "admin" and .ends_at != null'
expect_json '.notices | length == 1'
expect_exit 0 flyrpc history "$vm"
[ "$(grep -oE '(shortened|extended):' "$out" | xargs)" = "shortened: extended: shortened:" ] || fail "the history's words"

step "a cordon of a machine that was booked before the edge started, until the cordon ends"
book m2
stop_node e
start_member e --roles edge
expect_exit 0 flyrpc machines cordon m2 --reason 'the mainboard is dead'
wait_for 30 "the notice" has "$vm" cordoned "$dated and .by == \"admin\" and .reason == \"the mainboard is dead\""
TZ=JST-9 expect_exit 0 at_edge notices
expect_text "$out" "booking $vm of m2 from $(LC_ALL=C date -d "$day" +%a) $day 23:00"
FLYRPC_TOKEN=$ana dash GET /v1/notices
expect_json "any(.notices[]; .kind == \"cordoned\" and $dated)"
expect_exit 0 flyrpc machines uncordon m2
wait_for 30 "the notice to go" lacks "$vm" cordoned

step "a cancelled booking"
expect_exit 0 flyrpc destroy "$vm" --yes --reason 'a class needs it'
wait_for 30 "the notice" has "$vm" ended "$dated and (.text | test(\"admin has cancelled .*: a class needs it\"))"

step "a moved booking"
book m1
expect_exit 0 flyrpc reschedule "$vm" --ttl 3h --json
wait_for 30 "the notice" has "$(json_get '.vms[0].id')" moved '.by == "admin"'

step "a deleted row"
book m5
write_rows 4
expect_exit 0 flyrpc machines apply "$file" --yes
wait_for 30 "the notice" has "$vm" cordoned "$dated and (.reason | contains(\"row was deleted\"))"

step "also that of a machine which is cordoned already"
book m4
expect_exit 0 flyrpc machines cordon m4 --reason 'until Monday'
wait_for 30 "the notice" has "$vm" cordoned '.reason == "until Monday"'
write_rows 3
expect_exit 0 flyrpc machines apply "$file" --yes
wait_for 30 "the notice" has "$vm" cordoned "$dated and (.reason | contains(\"row was deleted\"))"

step "a failed check, and a booking that is missed because of it"
gets m3 --at +20s --ttl 2s
soon=$vm
book m3
# shellcheck disable=SC2016
flyrpc machines tend --check 'echo no ping >"$FLY_REASON_FILE"; [ "$FLY_MACHINE" != m3 ]' --check-every 1s >"$tmp/tend.log" 2>&1 </dev/null &
tender=$!
wait_for 30 "the notice" has "$vm" down "$dated and (.reason | contains(\"no ping\"))"
wait_for 60 "the notice" has "$soon" missed '.starts_at != null'
kill "$tender"

step "the webhook gets each with its owner and its machine"
posted() {
    jq -es 'map(select(.owner == "ana") | .event + " " + .machine) | contains(["reservation_shortened m1",
        "reservation_ended m2", "booking_cordoned m5", "booking_down m3", "booking_missed m3",
        "booking_moved m1"])' "$tmp/events" >/dev/null
}
wait_for 90 "the webhook" posted
kill "$listener"
stop_node e
stop_node p
