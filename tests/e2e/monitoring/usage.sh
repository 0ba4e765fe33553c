#!/bin/bash
# Usage equals what the script computes from its own launches, through a takeover and a change of daylight time.
# Labels: slow cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/grpc.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
own_etcd

# reserve USER OPTION... - sets vm
reserve() {
    FLYRPC_TOKEN=${tokens[$1]} expect_exit 0 flyrpc reserve --json --timeout 60s "${@:2}"
    vm=$(json_get .id)
    cat "$out" >>"$tmp/launches"
}
has_end() { run flyrpc rpc call fly.v1.Edge/Status "{\"vm\": \"$1\"}" && jq -e '.vm.state == "VM_STATE_DESTROYED"' "$out" >/dev/null; }
note_end() {
    wait_for 60 "the end of $1" has_end "$1"
    jq -c '.vm | {id, ended_ms: (.destroyed_at_ms // .destroyedAtMs | tonumber)}' "$out" >>"$tmp/ends"
}
# release USER VM
release() {
    FLYRPC_TOKEN=${tokens[$1]} expect_exit 0 flyrpc destroy "$2" --yes --timeout 60s
    note_end "$2"
}
has_come() { [ "$(date +%s)" -ge "$1" ]; }
# Sets `second` to the next whole second, and waits for it.
next_second() {
    second=$(($(date +%s) + 1))
    wait_for 10 "the next second" has_come "$second"
}
# sums_are_right SINCE UNTIL - of the report in $out
sums_are_right() {
    python3 "$root/tests/e2e/lib/usage_sums.py" "$tmp/launches" "$tmp/ends" "$@" <"$out" || fail "the sums differ"
}
local_time() { date -d "@$1" +%Y-%m-%dT%H:%M:%S; }

{
    echo name,region,cores,memory_gb,labels,devices
    printf 'gpu-%s,SIN,8,64,gpu,gpu=4 fpga=1\n' {1..30}
    printf 'pi-%s,SIN,4,8,pi,\n' {1..30}
} >"$file"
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
declare -A tokens=([ana]=$(user_token ana) [ben]=$(user_token ben) [007]=$(user_token 007) [admin]=$FLYRPC_TOKEN)
expect_exit 0 flyrpc machines apply "$file"
start_move
wait_for 120 "the replicated store" shared 3
settles 60
expect_exit 0 flyrpc machines --json
# These are machines of the peer that will die.
mapfile -t gpus < <(jq -r --arg slice "$(slice_led_by p3)" '.[] | select(.slice == $slice).name | select(test("^gpu"))' "$out")
mapfile -t pis < <(jq -r --arg slice "$(slice_led_by p3)" '.[] | select(.slice == $slice).name | select(test("^pi"))' "$out")

step "reservations that end before the period, or reach into it"
reserve ben --candidates "${pis[0]}"
release ben "$vm"
reserve ana --candidates "${gpus[0]}" --label vision,ci
early=$vm
reserve ben --candidates "${gpus[1]}" --device gpu=3 --cores 0.5 --memory 1 --label ci
across=$vm
reserve 007 --where pi --label =1
next_second
since=$second

step "an expiry, and a launch that is no reservation"
reserve ben --where gpu --device gpu=1 --ttl 2s
note_end "$vm"
expect_exit 0 flyrpc launch --region SIN --where pi --cores 1 --memory 1 --ttl 1s
release ana "$early"

step "a waiter"
reserve ana --candidates "${pis[0]}"
FLYRPC_TOKEN=${tokens[ben]} flyrpc reserve --candidates "${pis[0]}" --wait-for-room 5m --json >"$tmp/waiter" </dev/null &
waiter=$!
is_waiting() { run flyrpc list --waiting --json && jq -e 'length == 1' "$out" >/dev/null; }
wait_for 60 "the waiter" is_waiting
arrived=$(date -d "$(json_get '.[0].arrived_at')" +%s%3N)
next_second
next_second
released=$(date +%s%3N)
release ana "$vm"
expect_end "$waiter" 0
cat "$tmp/waiter" >>"$tmp/launches"
started=$(date -d "$(jq -r .created_at "$tmp/waiter")" +%s%3N)

step "daylight time begins, and a peer dies"
next_second
day=$((10#$(date -u -d "@$second" +%j) - 1))
export TZ
TZ="STD0DST,$day/$(date -u -d "@$second" +%T),$(((day + 100) % 365))"
kill9_node p3
wait_for 60 "p3 to be dead" members_are dead p3
wait_for 60 "the takeover" machines_are 'all(.[]; .state != "unreachable")'
release admin "$across"
reserve ana --candidates "${gpus[1]}" --device gpu=2,fpga=1
late=$vm
next_second
until=$second

step "what happens after the period does not count"
release ana "$late"
reserve ben --where gpu
expect_equal "$(date -d "@$since" +%Z) $(date -d "@$until" +%Z)" "STD DST" "the zones of the period"
for by in user machine label machine-label; do
    expect_exit 0 flyrpc usage --since "$(local_time "$since")" --until "$(local_time "$until")" --by "$by" --json
    sums_are_right "$since" "$until"
    expect_json '.uncovered_until == null and .unreachable == []'
done
expect_exit 0 flyrpc usage --since "$(local_time "$since")" --until "$(local_time "$until")" --json
cp "$out" "$tmp/report"

step "one machine's usage equals its row of the whole report"
by_machine=(--since "$(local_time "$since")" --until "$(local_time "$until")" --by machine --json)
expect_exit 0 flyrpc usage "${by_machine[@]}"
expect_json '.rows | length > 1'
cp "$out" "$tmp/by_machine"
for name in $(jq -r '.rows[].name' "$tmp/by_machine"); do
    expect_exit 0 flyrpc usage "${by_machine[@]}" --machine "${name^^}"
    expect_json '.rows == ($all[0].rows | map(select(.name == $name)))' --slurpfile all "$tmp/by_machine" --arg name "$name"
done

step "HTTP and gRPC have the same sums"
period="since=$(date -u -d "@$since" +%FT%TZ)&until=$(date -u -d "@$until" +%FT%TZ)"
dash GET "/v1/usage?$period"
expect_json '. == $report[0]' --slurpfile report "$tmp/report"
mkdir "$tmp/stubs"
expect_exit 0 env -C "$tmp/stubs" PROTO="$root/proto" bash "$clients/generate.sh"
expect_exit 0 python3 "$root/tests/e2e/lib/edge_call.py" grpc "$grpc" Usage "{\"since_ms\": ${since}000, \"until_ms\": ${until}000}"
expect_json '(.total.machineMs | tonumber) == ($report[0].total.machine_hours * 3600000 | round)' --slurpfile report "$tmp/report"
expect_exit 0 python3 "$root/tests/e2e/lib/edge_call.py" grpc "$grpc" History '{"owner": "007"}'
expect_json '.events | map(.owner) == ["007"]'

step "names stay text in CSV"
expect_exit 0 flyrpc usage --csv --since "$(local_time "$since")" --until "$(local_time "$until")"
grep -q "^'007," "$out" || fail "a spreadsheet would read the user 007 as a number"
cp "$out" "$tmp/csv"
dash GET "/v1/usage?$period&format=csv"
cmp "$out" "$tmp/csv" || fail "HTTP has another CSV"
expect_exit 0 flyrpc usage --csv --by label
grep -q "^'=1," "$out" || fail "a spreadsheet would run the label =1"

step "bad input"
expect_exit 64 flyrpc usage --since 2026-02-30
expect_exit 64 flyrpc usage --by colour
expect_exit 64 flyrpc usage --owner ''
expect_exit 64 flyrpc usage --since 1h --until 2h
dash GET "/v1/usage?since=yesterday"
http_is 400

step "the history has the peer's death"
expect_exit 0 flyrpc history --json
expect_json 'map(select(.type | startswith("member_")) | [.type, .name]) == [["member_died", "p3"]]'

step "the sums outlast the peer's return and the edge's restart"
start_member p3
stop_node p1
start_member p1
is_complete() {
    run flyrpc usage --since "$(local_time "$since")" --until "$(local_time "$until")" --json &&
        jq -e '.uncovered_until == null' "$out" >/dev/null
}
wait_for 60 "a complete report" is_complete
sums_are_right "$since" "$until"

step "the waiting time"
expect_json '.rows[] | select(.name == "ben") | .waiting_hours * 3600000 | . >= $least - 1 and . <= $most + 1' \
    --argjson least $((released - arrived)) --argjson most $((started - arrived))
for name in p3 p2 p1; do stop_node "$name"; done
