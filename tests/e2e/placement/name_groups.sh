#!/bin/bash
# A name covers all of a user's reservations, or else the bookings, and no clean-up cancels a booking.
# Labels: slow cost=10
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/held.sh"

printf '%s\n' name,region,cores,memory_gb a1,SIN,4,8 a2,SIN,4,8 a3,SIN,4,8 >"$tmp/a.csv"
printf '%s\n' name,region,cores,memory_gb b1,SIN,4,8 b2,SIN,4,8 >"$tmp/b.csv"
cluster_init a
start_member a --machines "$tmp/a.csv"
cluster_join b
start_member b --machines "$tmp/b.csv" --roles peer
use_edges regions,launch,read,destroy,admin,watch a
declare -A tokens=([ana]=$(user_token ana) [ben]=$(user_token ben))
as() { FLYRPC_TOKEN=${tokens[$1]} flyrpc "${@:2}"; }
day=$(date -u -d '+3 days' +%F)
# book USER MACHINE NAME HOUR OPTION...
book() { expect_exit 0 as "$1" reserve "$2" --name "$3" --at "${day}T$4:00Z" --ttl 30m "${@:5}"; }
booked_are() { expect_exit 0 flyrpc list --booked --json && expect_json "map(.name) | sort | join(\" \") == \"$1\""; }
has_machines() { run flyrpc machines --json && jq -e 'map(select(.host == null)) | length == 5' "$out" >/dev/null; }
wait_for 60 "the machines" has_machines

step "status, extend and destroy take all reservations of a name, and nobody else's"
expect_exit 0 as ana reserve --count 4 --name train --ttl 1h
expect_exit 0 as ben reserve --name train --ttl 1h --json
bens=$(json_get .id) bens_end=$(json_get '.ends_at[:15]')
expect_exit 0 as ana status train --json
expect_json 'length == 4 and all(.[]; .subject == "ana")'
first=$(json_get '.[0].machine')
expect_exit 0 as ana status train
expect_text "$out" "$first"
expect_exit 0 as ben status train --json
expect_json ".id == \"$bens\""
expect_exit 0 as ana extend train 5h --json
expect_json "length == 4 and all(.[]; .ends_at > \"$(date -u -d '+4 hours' +%FT%T)\" and .unchanged == false)"
expect_exit 0 as ben status train --json
expect_json ".ends_at[:13] == \"${bens_end:0:13}\""

step "a refused extension spares none of the others, and its key adds the time once"
book ben "$first" later 10
expect_exit 2 as ana extend train +5d --key k --json
expect_json 'map(.error.reason) | sort == [null, null, null, "BOOKED"]'
expect_text "$err" "only 3 of 4"
expect_exit 0 as ben destroy later
expect_exit 0 as ana extend train +5d --key k --json
expect_json 'map(.unchanged) | sort == [false, true, true, true]'
expect_exit 0 as ana extend train 1h --shorten

step "a release spares the bookings of that name, also when it is repeated"
book ana a1 train 10
expect_exit 0 as ana destroy train --json
expect_json 'length == 4 and all(.[]; .state == "destroyed" and .starts_at == null)'
expect_text "$err" "destroy train --booked"
expect_exit 1 as ana destroy train
expect_text "$err" "already ended"
expect_exit 2 as ana extend train +1h
expect_exit 0 as ben destroy train
booked_are train
expect_exit 0 as ana status train --json
expect_json '.state == "booked"'
expect_exit 0 as ana destroy train --booked
booked_are ""

step "a name without reservations means its bookings, but a machine or a label does not"
book ana a1 class 10 --label course
book ana b1 class 10 --label course
book ben a2 class 10 --label course
book ana a3 a3 10
expect_exit 0 as ana status class --json
expect_json 'map(.machine) == ["a1", "b1"]'
expect_exit 1 as ana destroy a1
expect_exit 1 as ana destroy a3
expect_exit 1 as ana destroy a3 --booked
expect_exit 0 as ana destroy --label course
booked_are "a3 class class class"
expect_exit 0 as ana destroy class --json
expect_json 'map(.machine) == ["a1", "b1"]'
expect_exit 0 as ben destroy --label course --booked
booked_are a3

step "the clean-up after a refused or interrupted request spares the bookings of its name"
expect_exit 0 as ben reserve b2 --name busy
book ana a1 nightly 10
expect_exit 2 as ana reserve b2 --name nightly --ttl 1h
expect_exit 1 as ana destroy nightly --yes
expect_text "$err" "destroy nightly --booked"
book ana a2 soak 10
FLYRPC_TOKEN=${tokens[ana]} flyrpc reserve b2 --name soak --wait-for-room 10m -- true 2>/dev/null &
waiter=$!
is_waiting() { run flyrpc list --waiting --json && jq -e 'length == 1' "$out" >/dev/null; }
wait_for 30 "the waiter" is_waiting
kill -TERM "$waiter"
wait "$waiter" || true
expect_exit 1 as ana destroy soak --yes
booked_are "a3 nightly soak"
expect_exit 0 as ana destroy nightly soak --booked
book ana a1 nightly 10
XDG_CONFIG_HOME=/dev/null/config expect_exit 2 as ana reserve b2 --name nightly --ttl 1h
XDG_CONFIG_HOME=/dev/null/config expect_exit 1 as ana destroy nightly --yes
expect_text "$err" "without a writable ~/.config"
expect_exit 0 as ana destroy nightly
expect_exit 0 as ben destroy busy

step "a job that got its machine leaves no file behind, whatever its command returns"
XDG_CONFIG_HOME=$tmp/ci expect_exit 1 as ana reserve b2 --name build-1 -- false
[[ -d $tmp/ci/flylight/requested ]] || fail "no request was marked"
expect_equal "$(ls -A "$tmp/ci/flylight/requested")" "" "the marks"

step "bookings with different times are listed, and need --booked"
book ana a1 weekly 12
book ana a1 weekly 14
expect_exit 1 as ana destroy weekly
expect_text "$err" "different times"
expect_text "$err" "${day}T14:00"
booked_are "a3 weekly weekly"
expect_exit 0 as ana destroy weekly --booked
booked_are a3

step "an admin's name may mean another user's reservation, and --booked ends no reservation"
expect_exit 0 as ben reserve b2 --name shared --json
running=$(json_get .id)
expect_exit 0 flyrpc reserve a1 --name shared --at "${day}T16:00Z" --ttl 30m
book ana a2 shared 16
expect_exit 1 flyrpc destroy shared --reason "new fans"
expect_exit 0 as ana destroy shared
booked_are "a3 shared"
expect_exit 1 as ben destroy shared --booked
expect_exit 1 as ben destroy "$running" --booked

step "a silent peer may have a part of the group"
book ana a1 split 18
book ana b1 split 18
stop_node b
expect_exit 75 as ana destroy split --timeout 5s
expect_exit 75 as ana destroy split --booked --timeout 5s
start_member b --machines "$tmp/b.csv" --roles peer
is_whole() { run as ana status split --json && jq -e 'length == 2' "$out" >/dev/null; }
wait_for 60 "both bookings" is_whole
