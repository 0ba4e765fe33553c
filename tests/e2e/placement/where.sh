#!/bin/bash
# Conditions find three GPU machines among 1,000 on three peers, over every protocol, and a launch waits for them.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/grpc.sh"
. "$root/tests/e2e/lib/dash.sh"
needs nngcat

size=(--region SIN --memory 1 --cores 8)
launch() { flyrpc launch "${size[@]}" --json "$@"; }
post() { dash POST /v1/vms --json "{\"region\": \"SIN\", \"cores\": 8, \"memory\": 1000000000, $1}" "${@:2}"; }
listed() { run flyrpc machines --where "$1" --json && jq -e "$2" "$out" >/dev/null; }
free_gpus() { wait_for 30 "$1 free GPU machines" listed gpu "map(select(.cores_free == 8)) | length == $1"; }
destroy_all() {
    local vm
    expect_exit 0 flyrpc list --json
    for vm in $(jq -r '.[].id' "$out"); do expect_exit 0 flyrpc destroy "$vm"; done
    free_gpus 3
}
# wait_in_background OPTION... - starts a launch that must wait, and sets `waiter`
wait_in_background() {
    : >"$tmp/waiter.err"
    flyrpc launch "${size[@]}" --json --timeout 30s --where gpu --wait-for-room 5m "$@" \
        >"$tmp/waiter.out" 2>"$tmp/waiter.err" &
    waiter=$!
    wait_for 30 "the launch to wait" grep -q "waiting for room: .*match gpu" "$tmp/waiter.err"
}
waiter_exits() {
    code=0
    wait "$waiter" || code=$?
    cp "$tmp/waiter.out" "$out"
    cp "$tmp/waiter.err" "$err"
    expect_equal "$code" "$1" "the waiting launch's exit code"
}

# Consecutive rows belong to different peers.
awk 'BEGIN {
    print "name,region,address,cores,memory_bytes,labels"
    for (i = 1; i < 1000; i++) {
        gpu = i == 500 ? " gpu=h100" : i == 501 || i == 502 ? " gpu=a100" : ""
        printf "m%d,SIN,m%d.lan:22,8,64000000000,rack=%d%s\n", i, i, i % 10, gpu
    }
    print "far,AMS,far.lan:22,8,64000000000,fpga"
}' >"$tmp/machines.csv"
free_port
nng=127.0.0.1:$port
free_port
grpc=127.0.0.1:$port
free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --machines "$tmp/machines.csv" --share 1/3 --grpc "$grpc" --nng "$nng" --http "${dash_url#*//}" --vms-max 20
for peer in b:2 c:3; do
    cluster_join "${peer%:*}" --roles peer
    start_member "${peer%:*}" --roles peer --machines "$tmp/machines.csv" --share "${peer#*:}/3"
done
use_edges regions,launch,run,read,destroy,watch,exec,admin a
wait_for 60 "all machines" listed 'no!=label' 'map(select(.state == "free")) | length == 1000'
mkdir "$tmp/stubs"
expect_exit 0 env -C "$tmp/stubs" PROTO="$root/proto" bash "$clients/generate.sh"

step "lookups filter, and show labels and addresses"
expect_exit 0 flyrpc machines --where gpu --json
expect_json 'length == 3 and (map(.slice) | unique | length) == 3'
expect_exit 0 flyrpc candidates "${size[@]}" --where gpu --where 'gpu!=a100' --json
expect_json '.candidates | map([.machine, .address, .labels]) == [["m500", "m500.lan:22", ["gpu=h100", "rack=0"]]]'
expect_exit 0 flyrpc machines --where fpga
expect_text "$out" far.lan:22
expect_exit 0 flyrpc machines --name far
expect_text "$out" far.lan:22 # a script's table has the same columns without conditions
dash GET '/v1/machines?where=gpu,gpu!=a100'
expect_json '.machines | map([.address, .labels]) == [["m500.lan:22", ["gpu=h100", "rack=0"]]]'
dash GET '/v1/candidates?cores=1&memory=1000000000&where=rack=3'
expect_json '.machines == 100'

step "each protocol reserves two of the three GPU machines, and its key means the same to the command"
for protocol in flyrpc grpc nng http; do
    case $protocol in
    flyrpc) expect_exit 0 launch --where gpu --count 2 --key "by-$protocol" ;;
    http) post '"where": ["gpu"], "count": 2' -H "Idempotency-Key: by-$protocol" ;;
    *) expect_exit 0 python3 "$root/tests/e2e/lib/launch_where.py" "$protocol" "${!protocol}" "by-$protocol" ;;
    esac
    expect_json '.vms | (map(.machine) | unique | length) == 2 and
        all(.[]; (.machine | test("^m50[012]$")) and .machine_address == .machine + ".lan:22")'
    expect_exit 0 launch --where gpu --count 2 --key "by-$protocol"
    expect_json .replayed
    destroy_all
done
expect_exit 1 launch --where rack --count 2 --key by-http
expect_json '.error.reason == "KEY_REUSED" and (.error.message | contains("conditions"))'

step "packing, any region and candidates respect conditions"
expect_exit 0 launch --where gpu=h100 --cores 1
free_gpus 2
expect_exit 0 launch --where gpu --cores 1 --binpack
expect_json '.machine == "m500"'
expect_exit 0 launch --where gpu --cores 1 --spread
expect_json '.machine != "m500"'
expect_exit 0 flyrpc launch --region any --memory 1 --cores 1 --where fpga --json
expect_json '.machine == "far"'
expect_exit 0 launch --where rack=2 --candidates m1,m2
expect_json '.machine == "m2"'
destroy_all

step "a refusal tells missing machines from full ones"
expect_exit 64 launch --where gpu=
expect_exit 2 launch --where tpu --wait-for-room 1h --timeout 30s
expect_json '.error.reason == "NO_MATCH"'
expect_exit 2 flyrpc candidates "${size[@]}" --where tpu
expect_text "$err" "no machine matches tpu"
post '"where": ["tpu"]'
http_error 409 NO_MATCH
expect_exit 0 launch --where gpu --count 3
mapfile -t vms < <(json_get '.vms[].id')
expect_exit 2 launch --where gpu --wait-for-room 300ms --timeout 30s
expect_json '.error.reason == "REGION_FULL"'

step "a launch waits, with and without the scope watch, and an interrupt launches nothing"
wait_in_background
kill -INT "$waiter"
waiter_exits 130
for scopes in launch,watch launch; do
    FLYRPC_TOKEN=$(token_of a "$scopes") wait_in_background
    expect_exit 0 flyrpc destroy "${vms[0]}"
    waiter_exits 0
    vms[0]=$(json_get .id)
done

step "a count keeps its key while only some of its VMs fit"
expect_exit 0 flyrpc destroy "${vms[0]}"
free_gpus 1
wait_in_background --count 2 --key both
expect_exit 0 flyrpc destroy "${vms[1]}"
waiter_exits 0
expect_exit 0 flyrpc destroy "${vms[2]}"
free_gpus 1
expect_exit 0 launch --where gpu --count 2 --key both --wait-for-room 5m
expect_json '.replayed and (.vms | length) == 2'
destroy_all

step "an HTTP launch takes a time to live and labels, and its count respects --vms-max"
post '"ttl": "1h", "labels": ["db"], "not_with": ["db"], "where": "gpu", "count": 4, "partial": true'
http_is 201
expect_json '.lack != null and (.vms | length == 3 and all(.[]; .labels == ["db"] and .ends_at != null))'
for bad in '"ttl": 0' '"count": 0' '"labels": ["a b"]' '"where": [1]' '"where": "a=="'; do
    post "$bad"
    http_error 400 INVALID_ARGUMENT
done
post '"count": 18'
http_error 409 QUOTA

step "a count stays within --launches-per-minute, and a refused one uses none of it"
post '"count": 31'
http_error 400 INVALID_ARGUMENT
post '"count": 30'
http_error 429 RATE
post '"count": 2'
http_is 201
destroy_all

step "a drain moves an allocation only to a machine that meets its conditions, also after a restart"
expect_exit 0 launch --cores 1 --where gpu=a100 --count 2 --label db --not-with db
for peer in b:2 c:3; do
    stop_node "${peer%:*}"
    start_member "${peer%:*}" --roles peer --machines "$tmp/machines.csv" --share "${peer#*:}/3"
done
wait_for 60 "the peers" listed gpu 'length == 3 and all(.[]; .state == "free")'
expect_exit 2 flyrpc machines drain m501 --timeout 30s
expect_text "$out" "stays: the machines that match gpu=a100"
sed -i '/^m7,/s/rack=7/gpu=a100/; s/m7.lan/new.lan/' "$tmp/machines.csv"
kill -HUP "${node_pid[a]}" "${node_pid[b]}" "${node_pid[c]}"
wait_for 60 "the new label" listed gpu=a100 'length == 3'
expect_exit 0 flyrpc machines drain m501
expect_exit 0 flyrpc list --machine m7 --json
expect_json 'map([.machine_address, .where, .not_with]) == [["new.lan:22", ["gpu=a100"], ["db"]]]'

step "a dead peer's machine is unreachable, and not missing"
kill9_node b
kill9_node c
wait_for 60 "unreachable machines" listed gpu 'any(.[]; .state == "unreachable")'
expect_exit 75 launch --cores 1 --timeout 5s --where "$(json_get 'map(select(.state == "unreachable" and .name != "m7" and
    (.cordoned | not)))[0].labels | join(",")')"
stop_node a
