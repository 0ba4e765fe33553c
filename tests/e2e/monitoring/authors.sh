#!/bin/bash
# The history names who changed each machine and why each reservation ended, and omits the cordons of claims.
# Labels: slow cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"

# story_is MACHINE JSON - the types and the authors of its events, oldest first
story_is() {
    run flyrpc history --machine "$1" --json &&
        jq -e --argjson story "$2" 'reverse | map("\(.type | ltrimstr("machine_")) \(.by)") == $story' "$out" >/dev/null
}
# ends_with VM FILTER - of its last event
ends_with() { run flyrpc history "$1" --json && jq -e ".[0] | .type == \"vm_destroyed\" and $2" "$out" >/dev/null; }
reserve() {
    FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve --json "$@"
    vm=$(json_get .id)
}

free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --http "${dash_url#*//}"
cluster_join b --roles peer
start_member b
use_edges regions,launch,read,destroy,watch,admin a
wait_for 60 "the peers" members_are alive a b
ada=$(user_token ada read,admin,destroy) bob=$(user_token bob read,admin) ana=$(user_token ana)
wait_for 60 "the cluster's version" has_usage

step "each row has the admin who changed it last"
write_rows 8
FLYRPC_TOKEN=$ada expect_exit 0 flyrpc machines apply "$file"
settles 8
sed -i '/^m1,/s/,8,64,/,16,64,/; /^m2,/d; /^m3,/s/,up$/,unavailable/' "$file"
FLYRPC_TOKEN=$bob expect_exit 0 flyrpc machines apply "$file" --yes
settles 7 m3
sed -i '/^m3,/s/,unavailable$/,up/' "$file"
FLYRPC_TOKEN=$ada expect_exit 0 flyrpc machines apply "$file" --json
version=$(json_get .version)
settles 7
wait_for 30 "m1's story" story_is m1 '["added ada", "resized bob"]'
wait_for 30 "m2's story" story_is m2 '["added ada", "removed bob"]'
wait_for 30 "m3's story" story_is m3 '["added ada", "cordoned bob", "uncordoned ada"]'
FLYRPC_TOKEN=$bob expect_exit 0 flyrpc machines apply "$file" --json
expect_json ".version == $version"

step "cordons and uncordons, also those that a pass over the machines finds first"
for name in m4 m5 m6 m7 m8; do
    FLYRPC_TOKEN=$ada expect_exit 0 flyrpc machines cordon "$name" --reason fans
done
for name in m4 m5 m6 m7 m8; do
    sleep 0.6 # a pass follows a change at once only after its pause
    FLYRPC_TOKEN=$bob expect_exit 0 flyrpc machines uncordon "$name"
    wait_for 30 "$name's story" story_is "$name" '["added ada", "cordoned ada", "uncordoned bob"]'
done
dash GET "/v1/history?search=BOB&type=machine_removed"
expect_json '.changes | map(.machine) == ["m2"]'
dash GET "/v1/history?search=fans&machine=m4"
expect_json '.changes | map(.type) == ["machine_cordoned"]'

step "a machine that moves to a new peer is nobody's change"
printf 'm%s,SIN,10.9.1.%s,8,64,up\n' {10..39}{,} >>"$file"
printf '%s\n' name,region,cores,memory_gb,devices gpu,FRA,8,64,gpu=4 >"$tmp/gpu.csv"
cluster_join d --roles peer
FLYRPC_TOKEN=$ada expect_exit 0 flyrpc machines apply "$file"
settles 37
start_member d --machines "$tmp/gpu.csv"
has_moved() { names_in "$(slice_led_by d)" >"$tmp/names" && moved=$(grep -m 1 '^m..$' "$tmp/names"); }
wait_for 120 "a move" has_moved
settles 38
wait_for 30 "$moved's story" story_is "$moved" '["added ada", "removed null", "added null"]'

step "the last event of a reservation has its owner, its devices and the cause"
reserve --region FRA --device gpu=1
first=$vm
reserve --region FRA --device gpu=2 --ttl 1s
wait_for 30 "the expiry" ends_with "$vm" '.end_cause == "expired" and .owner == "ana" and .devices == {gpu: [1, 2]}'
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc destroy "$first"
wait_for 30 "the release" ends_with "$first" '.end_cause == "released" and .devices == {gpu: [0]}'
reserve --region FRA
FLYRPC_TOKEN=$ada expect_exit 0 flyrpc destroy "$vm" --yes --reason repair
wait_for 30 "the destroy" ends_with "$vm" '[.end_cause, .by, .end_reason, .devices] == ["destroyed", "ada", "repair", {gpu: [0, 1, 2, 3]}]'
for ttl_and_cause in 1h:lease_lost 1s:expired; do
    FLYRPC_TOKEN=$ana dash POST /v1/vms --json "{\"region\": \"FRA\", \"whole_machine\": true, \"lease\": \"2s\", \"ttl\": \"${ttl_and_cause%:*}\"}"
    wait_for 30 "the end of a held VM" ends_with "$(json_get '.id // .vm.id')" ".end_cause == \"${ttl_and_cause#*:}\""
done
expect_exit 0 flyrpc history --owner ana --json
expect_json 'length == 10 and all(.[]; .owner == "ana")'
expect_exit 0 flyrpc history --owner ana --machine gpu
expect_text "$out" "reservation of ana with gpu=0,1,2,3: destroyed by ada"
dash GET "/v1/history?owner=ada"
expect_json '.changes == []'

step "usage says that a peer does not answer"
expect_exit 0 flyrpc usage --json
expect_json '.total.reservations == 5 and .uncovered_until == null'
stop_node d
expect_exit 75 flyrpc usage --json
expect_json '.unreachable != []'
for name in b a; do stop_node "$name"; done
