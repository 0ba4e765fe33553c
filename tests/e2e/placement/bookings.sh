#!/bin/bash
# Bookings: who is refused and told why, who uses the gap, what stays hidden, and a start after a takeover and a removal.
# Labels: slow cost=50
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/grpc.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
own_etcd

as() { FLYRPC_TOKEN=${tokens[$1]} flyrpc "${@:2}"; }
iso() { date -u -d "@$1" +%FT%TZ; }
# vm_is VM FILTER
vm_is() { run flyrpc status "$1" --json && jq -e "$2" "$out" >/dev/null; }
# book USER MACHINE AT UNTIL - sets vm
book() {
    expect_exit 0 as "$1" reserve "$2" --at "$3" --until "$4" --json --timeout 60s
    vm=$(json_get .id)
}
is_booked() { machines_are "any(.[]; .name == \"$1\" and .booked_at != null)"; }
waiters_are() { run flyrpc list --waiting --json && jq -e "length == $1" "$out" >/dev/null; }
# events_are VM TYPES - oldest first
events_are() { run flyrpc history "$1" --json && jq -e "map(.type) | reverse == $2" "$out" >/dev/null; }

write_rows 40
free_port
dash_url=http://127.0.0.1:$port
free_port
grpc=127.0.0.1:$port
cluster_init p1
start_member p1 --http "${dash_url#*//}" --grpc "$grpc"
for name in p2 p3; do
    cluster_join "$name" --roles peer
    start_member "$name"
done
use_edges regions,launch,read,destroy,admin,watch p1
wait_for 60 "the peers" members_are alive p1 p2 p3
declare -A tokens=([ana]=$(user_token ana) [ben]=$(user_token ben))
expect_exit 0 flyrpc machines apply "$file"
start_move
wait_for 120 "the replicated store" shared 3
settles 40
wait_for 60 "the cluster's version" has_usage
mapfile -t rigs < <(names_in "$(slice_led_by p3)") # of the peer that will die
rig=${rigs[0]}
soon=$(($(date +%s) + 7200))

step "bad times are refused at once"
for bad in "--at 14:00" "--at +1h --until +1h --ttl 1h" "--at noon --until +1h" "--at 2020-01-01T10:00 --until +1h" \
    "--until 2020-01-01T10:00" "--at +1h --until +1h --cores 1 --memory 1" "--at +1h --until +1h --wait-for-room 1m" \
    "--at +91d --until +1h" "--at +1h --until +1h -- true"; do
    read -r -a options <<<"$bad"
    expect_exit 64 as ana reserve "$rig" "${options[@]}"
done
expect_exit 64 as ana reserve --at +1h --until +1h

step "a holder without an end is named, and one that ends in time is not in the way"
expect_exit 0 as ben reserve "$rig" --json
holder=$(json_get .id)
expect_exit 2 as ana reserve "$rig" --at "$(iso "$soon")" --until +2h --json
expect_json ".error | .cause == \"TIME_TAKEN\" and .obstacles[0].holders[0].id == \"$holder\"
    and (.message | contains(\"in use by ben without an end\"))"
expect_exit 0 as ben destroy "$holder" --yes
expect_exit 0 as ben reserve "$rig" --until "$(iso "$soon")" --json
holder=$(json_get .id)
expect_json ".ends_at | startswith(\"$(date -u -d "@$soon" +%FT%T)\")"
expect_exit 0 as ana reserve "$rig" --at "$(iso "$soon")" --until +2h --key later
expect_text "$out" "$rig is booked for you from $(date -d "@$soon" '+%a %F %H:%M %z')"
expect_exit 0 as ana reserve "$rig" --at "$(iso "$soon")" --until +2h --key later --json
expect_json '.replayed and .state == "booked"'
later=$(json_get .id)

step "extensions, other bookings and long launches are told of the booking"
names_later=".error | .obstacles[0].bookings[0].id == \"$later\" and (.message | contains(\"booked by ana\"))"
expect_exit 2 as ben extend "$holder" +1m --json
expect_json "($names_later) and .error.reason == \"BOOKED\""
expect_exit 2 as ana extend "$later" 5h
expect_exit 2 as ben reserve "$rig" --at "$(iso $((soon + 3600)))" --until +2h --json
expect_json "($names_later) and .error.obstacles[0].holders == []"
expect_exit 0 as ben destroy "$holder" --yes
wait_for 30 "the edge to know the booking" is_booked "$rig"
expect_exit 2 as ben reserve "$rig" --json
expect_json "$names_later"
expect_exit 2 as ben reserve "$rig" --ttl 3h --json
expect_json "$names_later"
expect_exit 2 launch_on "$rig" 1
expect_json "$names_later"

step "so are requests for several machines"
expect_exit 2 as ben reserve --candidates "${rigs[1]},$rig" --count 2 --ttl 3h --json
expect_json ".error.obstacles[1].bookings[0].id == \"$later\" and (.error.message | contains(\"booked by ana\"))"
expect_exit 2 as ben reserve --candidates "${rigs[1]}" --and --candidates "$rig" --ttl 3h --json
expect_json "$names_later"

step "short jobs use the gap, also past a waiter that the booking keeps out"
FLYRPC_TOKEN=${tokens[ana]} flyrpc reserve "$rig" --wait-for-room 10m >/dev/null 2>&1 </dev/null &
waiter=$!
wait_for 60 "the waiter" waiters_are 1
expect_exit 0 as ben reserve "$rig" --json -- true
expect_json ".limit_at | startswith(\"$(date -u -d "@$soon" +%FT%T)\")"
expect_exit 0 as ben reserve --where "name=$rig" --ttl 1h --json
expect_json '.fixed_end == null'
expect_exit 0 as ben destroy "$rig" --yes
kill "$waiter"
wait_for 60 "the waiter to leave" waiters_are 0

step "only those who ask for bookings see one"
expect_exit 0 flyrpc list --json
expect_json 'length == 0'
dash GET /v1/vms
expect_json '.vms == []'
expect_exit 0 flyrpc machines --json
expect_json 'all(.[]; .reservations == null and .state == "free")'
expect_exit 0 flyrpc list --booked
expect_text "$out" "$later"
dash GET '/v1/vms?state=booked'
expect_json ".vms | map(.id) == [\"$later\"]"

step "a booking passes a waiter only with an hour's notice"
expect_exit 0 as ben reserve "${rigs[1]}" --ttl 10m --json
holder=$(json_get .id)
FLYRPC_TOKEN=${tokens[ben]} flyrpc reserve "${rigs[1]}" --ttl 10m --wait-for-room 10m >/dev/null 2>&1 </dev/null &
waiter=$!
wait_for 60 "the waiter" waiters_are 1
expect_exit 2 as ana reserve "${rigs[1]}" --at +15m --until +1h --json
expect_json '.error.cause == "EARLIER_WAITERS"'
book ana "${rigs[1]}" +2h +1h
expect_exit 0 as ben destroy "$holder" --yes
expect_end "$waiter" 0
expect_exit 0 as ben destroy "${rigs[1]}" --yes

step "a quota counts a booking, and only its owner ends it"
expect_exit 0 flyrpc users quota set ana --vms 2
expect_exit 2 as ana reserve "${rigs[2]}" --at +2h --until +1h --json
expect_json '.error.reason == "QUOTA"'
expect_exit 77 as ben destroy "$vm" --yes
expect_exit 0 as ana destroy "$vm" --yes
wait_for 30 "its events" events_are "$vm" '["vm_booked", "vm_unbooked"]'
expect_json '.[0].end_cause == "released" and .[0].owner == "ana"'

step "HTTP and gRPC book too"
dash POST /v1/vms -d "{\"whole_machine\": true, \"candidates\": [\"${rigs[2]}\"], \"starts_at\": \"$(iso "$soon")\", \"ttl\": \"1h\"}"
http_is 201
expect_json '.vm.state == "booked"'
dash POST /v1/vms -d "{\"whole_machine\": true, \"candidates\": [\"$rig\"], \"starts_at\": \"$(iso "$soon")\", \"ttl\": 60}"
http_error 409 REGION_FULL
dash POST /v1/vms -d '{"whole_machine": true, "ends_at": "18:00"}'
http_is 400
mkdir "$tmp/stubs"
expect_exit 0 env -C "$tmp/stubs" PROTO="$root/proto" bash "$clients/generate.sh"
expect_exit 0 python3 "$root/tests/e2e/lib/edge_call.py" grpc "$grpc" Launch "{\"whole_machine\": true,
    \"candidates\": [\"${rigs[2]}\"], \"starts_at_ms\": $((soon + 3600))000, \"ends_at_ms\": $((soon + 7200))000}"
expect_json '.vm.state == "VM_STATE_BOOKED"'

step "a cordon and a drain name the bookings, and refuse new ones"
expect_exit 0 flyrpc machines cordon "$rig"
expect_text "$err" "$later"
expect_exit 2 as ben reserve "$rig" --at +10h --until +1h --json
expect_json '.error.reason == "CORDONED"'
expect_exit 2 flyrpc machines drain "$rig"
expect_text "$out" "booked by ana"
expect_exit 0 flyrpc machines uncordon "$rig"

step "a booking starts after a takeover, with its id and its end"
book ben "${rigs[3]}" +8s +1h
taken=$vm
end=$(json_get .ends_at)
kill9_node p3
wait_for 60 "p3 to be dead" members_are dead p3
wait_for 90 "the start" vm_is "$taken" '.state == "started"'
expect_json ".created_at >= .starts_at and (.ends_at[:16] == \"${end:0:16}\" or .ends_at[:19] < \"${end:0:19}\")"
expect_exit 0 flyrpc list --json
expect_json "map(.id) == [\"$taken\"]"
expect_exit 0 as ben destroy "${rigs[3]}" --yes
book ben "${rigs[3]}" +1s +3s
wait_for 60 "a short booking to start and end" vm_is "$vm" '.state == "destroyed"'

step "bookings outlast the replacement of their peer, and a restart"
cluster_join p4 --roles peer
start_member p4
wait_for 60 "the new peer" members_are alive p1 p2 p4
book ben "${rigs[4]}" +15s +1h
wait_for 120 "the removal" remove_peer p3
stop_node p1
start_member p1
wait_for 90 "a start in the retired slice" vm_is "$vm" '.state == "started"'
are_listed() { run flyrpc list --booked --json && jq -e "length == 3 and any(.[]; .id == \"$later\")" "$out" >/dev/null; }
wait_for 90 "the bookings" are_listed
# A retired slice cordons the machines that it cannot pass on yet.
is_refused() {
    run as ben reserve "$rig" --json
    jq -e "($names_later) and .error.reason == \"CORDONED\"" "$out" >/dev/null
}
wait_for 60 "the booking to keep its machine" is_refused
