#!/bin/bash
# No device has two holders: over every protocol, and through retries, a takeover, a rename and a row that shrinks.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/grpc.sh"
. "$root/tests/e2e/lib/dash.sh"
needs nngcat
own_etcd

reserve() { flyrpc reserve --json --timeout 60s "$@"; }
over() { python3 "$root/tests/e2e/lib/edge_call.py" "$1" "${!1}" "${@:2}"; }
# equip NAME DEVICES GPUS - rewrites the row that has the address of $rig
equip() {
    sed -i "/,10.9.0.${rig#m},/s/.*/$1,SIN,10.9.0.${rig#m},8,64,up,$2,$3/" "$file"
    expect_exit 0 flyrpc machines apply "$file" --detach --yes --timeout 60s
}
# gpus_are TOTAL FREE STATE
gpus_are() {
    wait_for 60 "$2 of $1 GPUs on a $3 machine" machines_are \
        "map(select(.devices) | [.devices.gpu.total, .devices.gpu.free, .state]) == [[$1, $2, \"$3\"]]"
}

write_rows 30
sed -i '1s/$/,devices,gpus/; 2,$s/$/,,/' "$file"
free_port
nng=127.0.0.1:$port
free_port
grpc=127.0.0.1:$port
free_port
dash_url=http://127.0.0.1:$port
cluster_init p1
start_member p1 --grpc "$grpc" --nng "$nng" --http "${dash_url#*//}"
for name in p2 p3; do
    cluster_join "$name" --roles peer
    start_member "$name"
done
use_edges regions,launch,read,destroy,admin,watch p1
wait_for 60 "the peers" members_are alive p1 p2 p3
expect_exit 0 flyrpc machines apply "$file"
start_move
mkdir "$tmp/stubs"
expect_exit 0 env -C "$tmp/stubs" PROTO="$root/proto" bash "$clients/generate.sh"
wait_for 120 "the replicated store" shared 3
settles 30
rig=$(names_in "$(slice_led_by p3)" | sed -n 1p)

step "the plan, the export and the tables show a row's devices"
sed "/^$rig,/s/,,\$/,fpga=1,8/" "$file" >"$tmp/planned.csv"
expect_exit 0 flyrpc machines apply "$tmp/planned.csv" --plan
expect_text "$out" "fpga=1,gpu=8"
equip "$rig" fpga=1 8
gpus_are 8 8 free
flyrpc machines export >"$tmp/exported.csv"
expect_text "$tmp/exported.csv" "fpga=1 gpu=8"
expect_exit 0 flyrpc machines apply "$tmp/exported.csv" --plan
refuse_text "$out" "$rig"
cut -d, -f1-6 "$file" >"$tmp/bare.csv"
dash PUT '/v1/machines/file?plan=true' -T "$tmp/bare.csv"
expect_json '.erases_devices and .changes[0].before.devices == {fpga: 1, gpu: 8}'
expect_exit 0 flyrpc candidates --device gpu=3 --json
expect_json '.candidates | map([.machine, .fits, .devices.gpu.free]) == [[$rig, 2, 8]]' --arg rig "$rig"

step "each protocol gets the next numbers, and its key means the same to the command"
expect_exit 0 reserve --device gpu=2 --key first
expect_json '.devices == {gpu: [0, 1]}'
first=$(json_get .id)
for protocol in grpc nng; do
    expect_exit 0 over "$protocol" Candidates '{"cores": 1, "memory_bytes": 1000000, "devices": "gpu"}'
    expect_json '.candidates | length == 1'
    expect_exit 0 over "$protocol" Launch "{\"region\": \"SIN\", \"cores\": 1, \"memory_bytes\": 1000000000,
        \"devices\": \"gpu\", \"key\": \"$(printf %s "by-$protocol" | base64)\"}"
    expect_json '.vm.devices == {grpc: "gpu=2", nng: "gpu=3"}[$protocol]' --arg protocol "$protocol"
    expect_exit 0 over "$protocol" Extend "{\"vm\": \"$(json_get .vm.id)\", \"ttl_s\": 3600}"
    expect_exit 0 flyrpc launch --region SIN --cores 1 --memory 1 --device gpu=1 --key "by-$protocol" --json
    expect_json '.replayed and .ends_at != null'
done
dash POST /v1/vms --json '{"region": "SIN", "devices": "gpu=2,fpga"}'
expect_json '.vm.devices == {fpga: [0], gpu: [4, 5]}'
highest=$(json_get .vm.id)
FLY_DEVICES_FPGA=7 expect_exit 0 flyrpc reserve --device gpu=2 -- sh -c 'echo "$FLY_DEVICES_GPU ${FLY_DEVICES_FPGA:-none}"'
expect_equal "$(cat "$out")" "6,7 none" "the command's devices"
gpus_are 8 2 free
expect_exit 0 flyrpc machines
expect_text "$out" "fpga=0/1,gpu=2/8"

step "a refusal says that devices are missing"
expect_exit 2 reserve --device gpu=3
expect_json '.error.reason == "REGION_FULL" and (.error.message | contains("has enough free devices: "))'
expect_exit 2 reserve --device gpu=9 --wait-for-room 1h
expect_json '.error.reason == "NO_MATCH" and (.error.message | contains("gpu=9"))'
expect_exit 0 flyrpc why --region any --device gpu=2 --json
expect_json 'map(select(.fits > 0) | [.name, .fits]) == [[$rig, 1]]' --arg rig "$rig"
expect_exit 1 reserve --device gpu=1 --key first
expect_exit 64 reserve --device gpu=0

step "the peer that takes over knows the holders, and racing launches share no number"
expect_exit 0 flyrpc destroy "$first"
kill9_node p3
wait_for 60 "p3 to be dead" members_are dead p3
gpus_are 8 4 free
racers=()
for i in 1 2 3 4 5 6; do
    reserve --device gpu >"$tmp/racer$i.json" 2>/dev/null &
    racers+=($!)
done
wait "${racers[@]}" || true
expect_equal "$(jq -sc '[.[].devices.gpu // [] | .[]] | sort' "$tmp"/racer?.json)" "[0,1,6,7]" "the racers' numbers"
for vm in $(jq -r '.id // empty' "$tmp"/racer?.json); do expect_exit 0 flyrpc destroy "$vm"; done

step "a renamed row offers no device twice, and one that shrinks keeps its held devices"
equip renamed fpga=1 7
gpus_are 7 3 free
equip renamed "" 4
gpus_are 7 3 cordoned
wait_for 30 "the exceeded row" finds rows_exceeded "$rig"
expect_exit 2 reserve --device gpu
expect_exit 0 flyrpc destroy "$highest"
gpus_are 4 2 free

step "a drain leaves devices, and a whole machine has them all"
expect_exit 2 flyrpc machines drain "$rig" --timeout 60s
expect_exit 0 flyrpc machines uncordon "$rig"
expect_exit 0 flyrpc list --json
for vm in $(jq -r '.[].id' "$out"); do expect_exit 0 flyrpc destroy "$vm"; done
wait_for 60 "the new name" machines_are 'any(.[]; .name == "renamed" and .state == "free")'
expect_exit 0 reserve --whole-machine --device gpu
expect_json '.machine == "renamed" and .devices == {gpu: [0, 1, 2, 3]}'
expect_exit 2 reserve --device gpu
stop_node p2
stop_node p1
