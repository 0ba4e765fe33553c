#!/bin/bash
# A machine's name means the caller's reservation on it, and refusals name who has a machine or why it is closed.
# Labels: slow cost=6
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"

cat >"$tmp/machines.csv" <<'END'
name,region,cores,memory_bytes,labels,devices
gpu-01,FRA,32,256000000000,gpu,4x NVIDIA A100
pi-01,FRA,4,8000000000,board,
pi-02,FRA,4,8000000000,board,
END
free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --machines "$tmp/machines.csv" --http "${dash_url#http://}"
use_edges regions,launch,run,read,destroy,watch,admin a
user() { flyrpc token create --sub "$1" --scope "${2:-regions,launch,read,destroy,watch}"; }
ana=$(user ana)
ben=$(user ben)
has_machines() { run flyrpc machines --json && jq -e "$1" "$out" >/dev/null; }
wait_for 30 "the machines" has_machines 'length == 3 and all(.[]; .state == "free") and any(.[]; .devices.gpu.total == 4)'

step "reserve, extend and status take the name of a machine"
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve pi-02 --ttl 1h --name board --json
expect_json '.machine == "pi-02" and .whole_machine'
id=$(json_get .id)
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc extend pi-02 2h
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc status PI-02 --json
expect_json '.id == $id' --arg id "$id"
ends=$(json_get .ends_at)
expect_exit 64 flyrpc reserve pi-01 --candidates pi-02
expect_exit 64 flyrpc reserve ./test.sh
expect_text "$err" "after --"
for name in board pi-02; do
    FLYRPC_TOKEN=$ana expect_exit 1 flyrpc release "$name"
    expect_text "$err" "flyrpc destroy $name"
done

step "the name never means another user's reservation, even for an admin"
expect_exit 1 flyrpc destroy pi-02 --yes --reason mine
expect_text "$err" "you have no reservation on the machine pi-02"
expect_text "$err" "ana's reservation board ($id)"
expect_exit 1 flyrpc status pi-01
expect_text "$err" "you have no reservation on the machine pi-01"

step "a refusal names the holder, the end and the cordon"
FLYRPC_TOKEN=$ben expect_exit 2 flyrpc reserve pi-02
expect_text "$err" "pi-02 is in use by ana until $(date -d "$ends" '+%a %H'):"
expect_text "$err" "--wait-for-room"
expect_exit 0 flyrpc machines cordon pi-01 --reason "broken fan"
wait_for 30 "the cordon" has_machines 'any(.[]; .cordon_reason == "broken fan")'
FLYRPC_TOKEN=$ben expect_exit 2 flyrpc reserve --where board --wait-for-room 1s
expect_text "$err" "; pi-01 is cordoned by admin (broken fan)"
refuse_text "$err" "--wait-for-room"
FLYRPC_TOKEN=$ben dash POST /v1/vms --json '{"whole_machine": true, "where": "board"}'
expect_json '.error | .obstacle_count == 2 and (.hint | contains("--") | not)
    and (.obstacles | map([.machine, .state, .cordon_reason, (.holders | map([.id, .subject, .ends_at[:13]]))])) ==
    [["pi-02", "full", null, [[$id, "ana", $ends[:13]]]], ["pi-01", "cordoned", "broken fan", []]]' \
    --arg id "$id" --arg ends "$ends"
FLYRPC_TOKEN=$(user ci launch) expect_exit 2 flyrpc reserve --where board --json
expect_json '.error | (has("obstacles") | not) and (.message | contains("ana") | not)'
expect_exit 0 flyrpc machines uncordon pi-01

step "a free machine that exceeds the quota is not called busy"
expect_exit 0 flyrpc users quota set ben --device gpu=1
FLYRPC_TOKEN=$ben expect_exit 2 flyrpc reserve GPU-01
expect_text "$err" "ben's quota of gpu=1"
refuse_text "$err" "--wait-for-room"
expect_exit 0 flyrpc users quota remove ben

step "two shares of one machine need their own names"
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve gpu-01 --device gpu=2 --name left
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve gpu-01 --device gpu=1 --name right --ttl 1s
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve gpu-01 --device gpu=1 --name third
FLYRPC_TOKEN=$ana expect_exit 1 flyrpc destroy gpu-01
expect_text "$err" "(left)"
expect_exit 0 flyrpc list --name left
expect_text "$out" "gpu=0,1"

step "an ended reservation is found by its name, with the cause of its end"
has_ended() { FLYRPC_TOKEN=$ana run flyrpc status "$1" --json && jq -e "$2" "$out" >/dev/null; }
wait_for 30 "the expiry" has_ended right '.end_cause == "expired"'
expect_exit 0 flyrpc destroy "$id"
wait_for 30 "the cause" has_ended board '.state == "destroyed" and .ended_by == "admin"'
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc status pi-02
expect_text "$out" "destroyed by admin"
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc history board
expect_text "$out" "$id"
FLYRPC_TOKEN=$ana expect_exit 1 flyrpc extend pi-02 1h
expect_text "$err" "$id has already ended (destroyed by admin)"

step "name is a key, and a key that no machine has gets a note"
wait_for 30 "the boards" has_machines 'map(select(.labels == ["board"] and .state == "free")) | length == 2'
for pair in 'name!=pi-01 pi-02' 'name=pi-01 pi-01'; do
    FLYRPC_TOKEN=$ben expect_exit 0 flyrpc reserve --where board --where "${pair% *}" --json
    expect_json '.machine == $m' --arg m "${pair#* }"
    refuse_text "$err" note
    FLYRPC_TOKEN=$ben expect_exit 0 flyrpc destroy "${pair#* }"
done
expect_exit 2 flyrpc reserve --where bord --json
expect_json '.error.unknown_keys == ["bord"]'
for command in reserve machines "candidates --whole-machine"; do
    read -ra words <<<"$command"
    expect_exit 0 flyrpc "${words[@]}" --where 'rak!=3'
    expect_text "$err" "no machine has a label with the key rak"
done
