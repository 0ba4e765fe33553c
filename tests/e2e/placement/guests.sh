#!/bin/bash
# Guests, hand-overs and moves of bookings: who may ask, what the quota, the teams and the line do, and the HTTP API.
# Labels: slow cost=20
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"
. "$root/tests/e2e/lib/dash.sh"

declare -A tokens
as() { FLYRPC_TOKEN=${tokens[$1]} "${@:2}"; }
# does USER COMMAND... - sets $vm
does() { as "$1" expect_exit 0 flyrpc "${@:2}" --json && vm=$(json_get .id); }
# refused USER CODE TEXT COMMAND...
refused() { as "$1" expect_exit "$2" flyrpc "${@:4}" && expect_text "$err" "$3"; }
# vm_is ID FILTER
vm_is() { expect_exit 0 flyrpc status "$1" --json && expect_json "$2"; }

free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --http "${dash_url#*//}"
cluster_join b --roles peer,edge
start_member b
use_edges regions,launch,read,destroy,watch,admin a
wait_for 30 "all nodes" members_are alive a b
tokens[admin]=$FLYRPC_TOKEN
for user in ana ben cy; do tokens[$user]=$(user_token "$user"); done
{ echo name,region,cores,memory_gb,teams,clean && seq -f 'm%g,FRA,4,8,,1m' 12 && echo fw-01,FRA,4,8,fw, && echo spare,FRA,4,8,,; } >"$file"
accepts_teams() { run flyrpc machines apply "$file" && [ "$code" = 0 ]; }
wait_for 60 "the cluster's version" accepts_teams
has_part() { [ "$(names_in "$(slice_led_by "$1")" | wc -l)" -ge 3 ]; }
for peer in b a; do wait_for 60 "the rows of $peer" has_part "$peer"; done
settles 14
mapfile -t near < <(names_in "$(slice_led_by a)")
mapfile -t far < <(names_in "$(slice_led_by b)")
board=${far[0]}

step "only the owner or an admin names guests, who may do nothing else"
does ana reserve "$board" --ttl 1h --name work
first=$vm
refused ben 77 "" allow "$first" ben
does ana allow "$board" ben cy
expect_json '.guests == ["ben", "cy"] and (.unchanged | not)'
does ana allow work ben
expect_json .unchanged
does admin allow "$first" cy --remove
refused ana 1 "owns the reservation" allow work ana
refused ana 64 "not a user's name" allow work Ben,cy
as ana expect_exit 0 flyrpc allow work bne
expect_text "$err" "knows no user named bne"
does ana allow work bne --remove
does ben status "$board"
expect_json ".id == \"$first\" and .guests == [\"ben\"]"
for words in "extend $first 2h" "allow $first cy" "give $first cy" "destroy $first --yes"; do
    # shellcheck disable=SC2086
    refused ben 77 "" $words
done
refused ben 1 "no reservation on the machine" destroy "$board" --yes
expect_exit 0 flyrpc list
grep -q "$first.*ben" "$out" || fail "the list lacks the guest"

step "a hand-over needs both users, keeps the end, and causes no cleaning"
refused ben 1 "is not offered to ben" reserve --take "$board"
refused ben 1 "no reservation to take over" reserve --take "${far[1]}"
refused ben 1 "unknown machine" reserve --take absent
refused ben 64 "one whole machine" reserve --take --where board
refused ben 64 "runs no command" reserve --take "$board" -- true
does ana give work cy
does ana give work --withdraw
refused cy 1 "is not offered to cy" reserve --take "$board"
as ana expect_exit 0 flyrpc give "$board" ben
expect_text "$err" "other open logins"
expect_exit 0 flyrpc users quota set ben --cores 3
refused ben 2 "quota" reserve --take "$board"
expect_exit 0 flyrpc users quota set ben --cores 4
does ben reserve "${near[0]}" --at +3h --until +1h
does ben reserve --take "$board" --key take-1
second=$vm
expect_text "$err" "other open logins"
expect_json ".continues == \"$first\" and .subject == \"ben\" and .guests == null and .fixed_end == null and .ends_at != null"
does ben reserve --take "$board" --key take-1
expect_equal "$vm" "$second" "the VM of a repeated take"
refused ben 1 "already holds" reserve --take "$board"
expect_exit 0 flyrpc users quota remove ben
vm_is "$first" '.state == "destroyed" and .end_cause == "taken" and .ended_by == "ben"'
refused ana 1 "has ended" allow "$first" cy
as ana expect_exit 0 flyrpc notices
expect_text "$out" "ben has taken over ana's reservation on $board"
expect_exit 0 flyrpc history --machine "$board"
for text in "allowed ben" "disallowed cy" "withdrawn from cy" "offered to ben" "taken by ben" "taken from ana"; do
    expect_text "$out" "$text"
done
expect_exit 0 flyrpc history --machine "$board" --json
expect_json 'map(select(.access_change == "disallowed").by) == ["admin", "ana"] or map(select(.access_change == "disallowed").by) == ["ana", "admin"]'
expect_json 'all(.machine_care == null) and all(.[] | select(.end_cause == "taken"); .machine_cores_free == 0)'

step "a take passes a waiter, but two friends cannot keep that waiter out"
as cy waits patient reserve "$board" --ttl 1h
does ben give "$board" ana
does ana reserve --take "$board"
expect_json ".fixed_end and .continues == \"$first\""
refused ana 1 "cannot be extended" extend "$board" 3h
gives_up patient
does ana give "$board" ben
does ben reserve --take "$board" --ttl 8h
expect_json .fixed_end
refused ben 1 "cannot be extended" extend "$board" 3h

step "nor can they hide a waiter behind a booking, which they cancel after the take"
does ana reserve spare --ttl 1h
does ana reserve spare --at +5h --until +1h
screen=$vm
as cy waits hidden reserve spare
does ana give spare ben
does ben reserve --take spare
does ana destroy "$screen" --yes
refused ben 1 "cannot be extended" extend spare 8h
gives_up hidden
does ben destroy spare --yes

step "a guest needs no team, but a recipient does"
expect_exit 0 flyrpc users team add fw ana
does ana reserve fw-01 --ttl 1h
does ana allow fw-01 ben
does ana give fw-01 ben
refused ben 77 "serves only the team fw, and ben is not a member" reserve --take fw-01
expect_exit 0 flyrpc users team add fw ben
expect_exit 0 flyrpc machines cordon fw-01
refused ben 2 "cordoned" reserve --take fw-01
expect_exit 0 flyrpc machines uncordon fw-01
does ben reserve --take fw-01

step "a held command can have guests, but cannot give its machine"
as ana expect_exit 1 flyrpc reserve "${near[1]}" --name job --keep-on-failure 1h -- \
    sh -c 'flyrpc allow "$FLY_VM" ben && flyrpc give "$FLY_VM" ben'
expect_text "$err" "a command holds cannot be given"
vm_is job '.guests == ["ben"] and .offered_to == null and (.held | not)'

step "a name covers several bookings"
for machine in "${far[1]}" "${near[2]}"; do does ana reserve "$machine" --at +2h --until +2h --name class --label c1; done
as ana expect_exit 0 flyrpc allow class cy
refused ana 1 "only after its start" give class cy
refused cy 1 "has not started" ssh "$vm"
expect_exit 0 flyrpc list --booked --name class --json
expect_json 'map(.guests) == [["cy"], ["cy"]]'
booking=$(json_get ".[] | select(.machine == \"${far[1]}\").id")

step "a removal also reaches the bookings that a running reservation of their name hides"
does ana reserve "${near[0]}" --at +20h --until +1h --name nightly
later=$vm
does ana allow nightly ben cy
does ana reserve "${near[2]}" --ttl 10m --name nightly
running=$vm
does ana allow nightly ben
does ana allow "$running" cy --remove
vm_is "$later" '.guests == ["ben", "cy"]'
as ana expect_exit 0 flyrpc allow nightly ben --remove --json
expect_json "map(.id) == [\"$running\", \"$later\"] and map(.guests) == [null, [\"cy\"]]"
for id in "$running" "$later"; do does ana destroy "$id" --yes; done

step "a move replaces a booking, also within a full quota"
now_ms=$(($(date +%s) * 1000))
# move USER KEY ID FROM-HOURS UNTIL-HOURS [FIELDS]
move() {
    as "$1" run flyrpc rpc call --json fly.v1.Edge/Launch "{\"wholeMachine\": true, \"candidates\": [\"${far[1]}\"],
        \"key\": \"$(printf %s "$2" | base64)\", \"moves\": \"$3\", \"startsAtMs\": $((now_ms + $4 * 3600000)),
        \"endsAtMs\": $((now_ms + $5 * 3600000))${6:-}}"
}
does ben reserve "${far[1]}" --at +8h --until +1h
expect_exit 0 flyrpc users quota set ana --vms 2
move ben theft "$booking" 3 5
expect_text "$err" "ben has no booking $booking"
move ana too-long "$booking" 3 10
expect_text "$err" "ben"
! grep -q "$booking" "$err" || fail "a booking is in its own way: $(<"$err")"
move ana later "$booking" 3 5
expect_json '.vm.name == "class" and .vm.labels == "c1" and .vm.guests == "cy"'
moved=$(json_get .vm.id)
move ana later "$moved" 3 5
expect_json ".replayed and .vm.id == \"$moved\""
move admin by-admin "$moved" 4 6 ', "owner": "ana"'
expect_equal "$code" 0 "the exit code of an admin's move"
as ana expect_exit 0 flyrpc notices --json
expect_json '[.. | objects | select(.starts_at != null and .kind != null).kind] == ["moved"]'
expect_exit 0 flyrpc history --machine "${far[1]}"
expect_text "$out" "moved from $booking"
expect_exit 0 flyrpc users quota remove ana

step "the HTTP API"
does ana reserve "${far[2]}" --ttl 1h
take="{\"take\": true, \"whole_machine\": true, \"candidates\": [\"${far[2]}\"]}"
as ana dash PUT "/v1/vms/$vm/guests/cy"
http_is 200
expect_json '.guests == ["cy"]'
as cy dash GET "/v1/vms?shared_with=cy"
expect_json "[.vms[].id] == [\"$vm\"]"
as cy dash DELETE "/v1/vms/$vm/guests/cy"
http_is 403
as ana dash DELETE "/v1/vms/$vm/guests/cy"
expect_json '.guests == null'
as ana dash PUT "/v1/vms/$vm/guests/Cy"
http_is 400
as ana dash PUT "/v1/vms/$vm/offer" -d '{"user": "cy"}'
as ana dash DELETE "/v1/vms/$vm/offer"
as cy dash POST /v1/vms -d "$take"
http_is 409
expect_text "$out" NOT_OFFERED
as ana dash PUT "/v1/vms/$vm/offer" -d '{"user": "cy"}'
expect_json '.offered_to == "cy"'
as cy dash POST /v1/vms -d "$take"
http_is 201
expect_json ".vm.continues == \"$vm\""
dash GET "/v1/history?machine=${far[2]}"
expect_text "$out" vm_access

step "a removed user is neither a guest nor a recipient"
does ben give fw-01 cy
expect_exit 0 flyrpc users remove cy
expect_text "$err" "cancelled cy's offer to take over"
expect_exit 0 flyrpc list --booked --json
expect_json 'all(.guests == null)'
refused ana 1 "cy was removed" allow class cy

step "an extension during a take does not carry the recipient beyond the quota"
tokens[dee]=$(user_token dee)
expect_exit 0 flyrpc users quota set dee --vms 1
does dee reserve spare --at +3h --until +1h
does ana status job
given=$vm
does ana give "$given" dee
freeze b # the take waits for that peer's count
FLYRPC_TOKEN=${tokens[dee]} flyrpc reserve --take "${near[1]}" --json >"$tmp/take" &
taker=$!
sleep 0.2
run flyrpc extend "$given" 8h
thaw b
if wait "$taker"; then # otherwise the extension came first
    vm_is "$(jq -r .id "$tmp/take")" ".ends_at < \"$(date -u -d '+2 hours' +%FT%T)\""
else
    expect_text "$tmp/take" QUOTA
fi
