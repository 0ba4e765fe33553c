#!/bin/bash
# A booking of several machines gets all or none over two slices, and its refusal offers a period that works.
# Labels: slow cost=15
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/grpc.sh"
. "$root/tests/e2e/lib/held.sh"
needs nngcat

export TZ=UTC
rows() { for i in 1 2 3 4 5; do echo "$1$i,$2,4,8,board,10m,"; done; }
{ echo name,region,cores,memory_gb,labels,clean,gpus && rows a SIN && echo gpu-1,SIN,2,64,server,,2; } >"$tmp/a.csv"
{ echo name,region,cores,memory_gb,labels,clean,gpus && rows b NRT; } >"$tmp/b.csv"
free_port
dash_url=http://127.0.0.1:$port
free_port
grpc=127.0.0.1:$port
free_port
nng=127.0.0.1:$port
cluster_init a
start_member a --machines "$tmp/a.csv" --http "${dash_url#*//}" --grpc "$grpc" --nng "$nng"
cluster_join b
start_member b --machines "$tmp/b.csv" --roles peer
use_edges regions,launch,read,destroy,admin,watch a
declare -A tokens=([ana]=$(user_token ana) [ben]=$(user_token ben))
as() { FLYRPC_TOKEN=${tokens[$1]} flyrpc "${@:2}"; }
day=$(date -d '+3 days' +%F)
at() { echo "${day}T$1:00Z"; }
during() { period=(--at "$(at "$1")" --until "$(at "$2")"); }
booked_are() { expect_exit 0 flyrpc list --booked --json && expect_json "length == $1"; }
cancel_all() {
    expect_exit 0 flyrpc list --booked --json
    mapfile -t ids < <(jq -r '.[].id' "$out")
    expect_exit 0 flyrpc destroy "${ids[@]}"
}
can_book() { run flyrpc candidates --at "$(at 01:00)" --ttl 1h --json && jq -e ".machines == $1" "$out" >/dev/null; }
wait_for 60 "the machines of both slices" can_book 11
wait_for 60 "the cluster's version" has_usage

step "a count spans the slices, leaves the GPU server, and a repeat books nothing more"
during 14:00 18:00
expect_exit 0 as ana reserve --count 7 --name class "${period[@]}" --key class --json
expect_json '.vms | (map(.machine) | unique | length) == 7 and all(.[]; .state == "booked" and .machine != "gpu-1")'
first=$(json_get '[.vms[].id] | join(",")')
expect_exit 0 as ana reserve --count 7 --name class "${period[@]}" --key class --json
expect_json ".replayed and ([.vms[].id] | join(\",\")) == \"$first\""
booked_are 7

step "a refusal books nothing, keeps its key, and offers the first period for all"
expect_exit 0 as ben reserve b5 b4 --name gap --at "$(at 19:00)" --until "$(at 20:00)"
expect_text "$out" STARTS
during 15:00 17:00
expect_exit 2 as ben reserve --where board --count 9 "${period[@]}" --key mine --json
offers=".error | .cause == \"TIME_TAKEN\" and .bookable_count == 3 and .bookable_from[:16] == \"${day}T20:10\"
    and .bookable_until[:16] == \"${day}T22:10\" and all(.obstacles[]; .bookings[0].subject == \"ana\")"
expect_json "$offers"
dash POST /v1/vms --json "{\"whole_machine\": true, \"where\": \"board\", \"count\": 9, \"starts_at\": \"$(at 15:00)\", \"ttl\": \"2h\"}"
http_error 409 REGION_FULL
expect_json "$offers"
expect_exit 2 as ben reserve --where board --count 9 "${period[@]}"
expect_text "$err" "only 3 of 9 machines"
eval "period=($(sed -n 's/.*hint: all 9 machines .*: use //p' "$err"))"
booked_are 9
expect_exit 0 as ben reserve --where board --count 9 "${period[@]}" --key mine
booked_are 18

step "what can never fit says so"
during 02:00 03:00
expect_exit 2 as ben reserve --where board --count 11 "${period[@]}" --json
expect_json '.error.reason == "TOO_LARGE" and .error.bookable_from == null'
expect_exit 2 as ben reserve --where board=rpi9 "${period[@]}" --json
expect_json '.error.reason == "NO_MATCH"'
expect_exit 1 as ben reserve a1 a9 "${period[@]}"
expect_text "$err" "unknown machine 'a9'"
for bad in "a1 a1" "a1 a2 --count 2" "a1,a2 a3" "--count 2 --cores 1 --memory 1" "--where board --and --device gpu=1"; do
    read -r -a options <<<"$bad"
    expect_exit 64 as ben reserve "${options[@]}" "${period[@]}"
done
booked_are 18
cancel_all

step "names, regions, parts and --partial"
expect_exit 0 as ana reserve b2 "${period[@]}"
expect_exit 2 as ben reserve a1 b2 b3 "${period[@]}"
expect_text "$err" "b2 is booked by ana"
expect_exit 0 as ben reserve --region NRT,any --count 5 "${period[@]}" --json
expect_json '[.vms[].region] == ["NRT", "NRT", "NRT", "NRT", "SIN"]'
expect_exit 0 as ben reserve --where board --count 6 --partial "${period[@]}" --json
expect_json '(.vms | length) == 4 and .lack != null'
during 04:00 05:00
expect_exit 0 as ben reserve --region SIN --count 5 --and --candidates a1 "${period[@]}" --json
expect_json '(.vms | map(.machine) | unique | length) == 6 and .vms[5].machine == "a1"'
during 06:00 07:00
expect_exit 0 as ben reserve a{1..5} b{1..5} --name ten "${period[@]}" --json
expect_json '[.vms[] | .name + .machine] | unique | length == 10 and all(.[]; startswith("ten"))'
expect_exit 0 as ben reserve --where server "${period[@]}" --json
expect_json '.machine == "gpu-1" and .state == "booked"'
cancel_all

step "HTTP, gRPC and nng"
dash POST /v1/vms --json "{\"whole_machine\": true, \"candidates\": [\"a1\", \"b1\"], \"count\": 2, \"starts_at\": \"$(at 08:00)\", \"ttl\": \"1h\"}"
http_is 201
expect_json '.vms | map(.machine) == ["a1", "b1"]'
make_stubs
launch="\"whole_machine\": true, \"where\": \"board\", \"starts_at_ms\": $(date -d "$(at 08:00)" +%s)000, \"ttl_s\": 3600"
expect_exit 0 python3 "$root/tests/e2e/lib/edge_call.py" grpc "$grpc" LaunchMany "{\"launch\": {$launch}, \"count\": 4}"
expect_json '.vms | length == 4'
expect_exit 0 python3 "$root/tests/e2e/lib/edge_call.py" nng "$nng" LaunchMany "{\"launch\": {$launch, \"key\": \"bm5n\"}, \"count\": 4}"
expect_json '.vms | length == 4'
booked_are 10
cancel_all

step "a region is a condition"
during 08:00 09:00
expect_exit 0 as ana reserve --region NRT "${period[@]}" --json
expect_json '.region == "NRT" and .state == "booked"'
cancel_all

step "a quota counts the whole group, and the offered period is within it"
expect_exit 0 flyrpc users quota set ana --vms 4
during 10:00 11:00
expect_exit 0 as ana reserve --count 2 "${period[@]}"
expect_exit 2 as ana reserve --count 3 "${period[@]}" --json
expect_json ".error | .reason == \"QUOTA\" and .bookable_from[:16] == \"${day}T11:00\""
expect_exit 2 as ana reserve --count 5 --at "$(at 22:00)" --ttl 1h --json
expect_json '.error | .reason == "QUOTA" and .bookable_from == null'
expect_exit 0 flyrpc users quota set ben --cores 10
expect_exit 2 as ben reserve --where board --count 3 "${period[@]}" --json
expect_json '.error.reason == "QUOTA"'
expect_exit 0 as ben reserve --count 3 "${period[@]}" --json
expect_json '[.vms[].cores] | add == 10'
expect_exit 0 flyrpc users quota remove ana
expect_exit 0 flyrpc users quota remove ben
cancel_all

step "several names are reserved now, in their order, all or none"
expect_exit 0 as ana reserve b3 a2 --name pair --ttl 10m --json
expect_json '.vms | map(.machine) == ["b3", "a2"] and all(.[]; .name == "pair")'
expect_exit 2 as ben reserve a1 a2
expect_text "$err" "in use by ana"
expect_exit 0 flyrpc list --json
expect_json 'length == 2'
# shellcheck disable=SC2016 # the command expands it
expect_exit 0 as ben reserve b1 a1 -- sh -c 'echo "got $FLY_MACHINE"'
expect_text "$out" "got b1 a1"

step "a group takes machines that are in use now, but none that somebody waits for"
waiters_are() { run flyrpc list --waiting --json && jq -e "length == $1" "$out" >/dev/null; }
expect_exit 0 as ben reserve a2 --ttl 10m --wait-for-room 50m --detach
wait_for 60 "the waiter" waiters_are 1
expect_exit 2 as ana reserve --where board --count 10 --at +40m --ttl 1h --json
expect_json '.error | .cause == "EARLIER_WAITERS" and .bookable_count == 9'
expect_exit 0 as ana reserve --where board --count 10 --at "$(json_get .error.bookable_from)" --ttl 1h
expect_exit 0 as ana reserve --where board --count 9 --at +30m --ttl 10m --json
expect_json 'all(.vms[]; .machine != "a2")'
cancel_all

step "a silent peer is named, unless the others have enough"
stop_node b
expect_exit 75 as ana reserve --where board --count 6 "${period[@]}" --timeout 3s
expect_exit 0 as ana reserve --where board --count 5 "${period[@]}"
