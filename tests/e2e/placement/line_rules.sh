#!/bin/bash
# The rules of the line: several parts, holders, backfill, urgency and quotas, also over HTTP. The edge in use is not
# always the one that keeps the line.
# Labels: slow cost=30
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"

release() { expect_exit 0 flyrpc destroy "$@" --yes; }
expect_no_vm() {
    expect_exit 0 flyrpc list --json
    expect_json 'length == 0'
}

cat >"$file" <<'CSV'
name,region,address,cores,memory_gb,labels,devices
b1,SIN,10.9.0.1,2,8,board=rpi4,
b2,SIN,10.9.0.2,4,8,board=rpi3,
b3,SIN,10.9.0.3,4,8,board=rpi3,
t1,SIN,10.9.0.4,4,8,tgen,
g1,SIN,10.9.0.5,16,64,gpu,gpu=4
CSV
free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --http "${dash_url#*//}" --launches-per-minute 1000
cluster_join b --roles edge
start_member b --roles edge
use_edges regions,launch,read,destroy,admin,watch a b
wait_for 30 "both nodes" members_are alive a b
names_line() { run flyrpc rpc call fly.v1.Line/List '{}' && [ "$code" = 0 ]; }
wait_for 30 "the line" names_line
use_edges regions,launch,read,destroy,admin,watch "$(printf '%s\n' a b | grep -vx "$(json_get .node)")"
expect_exit 0 flyrpc machines apply "$file"
settles 5
ana=$(user_token ana)
ben=$(user_token ben)
ci=$(user_token ci)
has_parts() { run flyrpc reserve --where tgen --and --where gpu -- true && [ "$code" = 0 ]; }
wait_for 60 "the cluster's version" has_parts

step "the variables follow the parts, and no part takes the only machine of a later one"
# shellcheck disable=SC2016 # for the command's shell
expect_exit 0 flyrpc reserve --where tgen --and --device gpu=2 --and --where board --count 2 --and --where board=rpi4 \
    --ttl 1h -- sh -c 'echo "$FLY_MACHINE/$FLY_DEVICES_GPU"'
grep -qxE 't1 g1 (b2 b3|b3 b2) b1/- 0,1 - - -' "$out" || fail "wrong variables: $(cat "$out")"
expect_no_vm

step "all or none, once for each key"
pair=(reserve --name pair --where board=rpi4 --and --where tgen --key pair --json)
expect_exit 0 flyrpc reserve --where tgen --name holder
expect_exit 2 flyrpc "${pair[@]}"
expect_json '.error | .reason == "REGION_FULL" and (.message | test("part 2")) and (.hint | test("--wait-for-room"))'
expect_exit 2 flyrpc "${pair[@]}" --wait-for-room 1s
expect_json '.error.hint | test("--wait-for-room") | not'
release holder
expect_no_vm
expect_exit 0 flyrpc "${pair[@]}"
expect_json '.vms | map([.machine, .name]) == [["b1", "pair"], ["t1", "pair"]]'
mapfile -t ids < <(json_get '.vms[].id')
expect_exit 0 flyrpc "${pair[@]}"
expect_json '.replayed and .vms[1].id == $id' --arg id "${ids[1]}"
run flyrpc "${pair[@]/tgen/gpu}"
expect_json '.error.reason == "KEY_REUSED"'
release "${ids[@]}"

step "parts that can never fit, and bad ones"
expect_exit 2 flyrpc reserve --where tgen --and --where scope --wait-for-room 1h --json
expect_json '.error.reason == "NO_MATCH"'
expect_exit 2 flyrpc reserve --where tgen --and --where tgen --wait-for-room 1h --json
expect_json '.error.reason == "TOO_LARGE"'
expect_exit 64 flyrpc reserve --where tgen --and
expect_exit 64 flyrpc reserve --where tgen --and --where board --partial
expect_exit 64 flyrpc reserve --count 64 --and --where board
for bad in '[]' '[1]' '[{"whole_machine": true, "ttl": 5}]' '[{"where": "tgen"}]'; do
    dash POST /v1/vms --json "{\"whole_machine\": true, \"and\": $bad}"
    http_error 400 INVALID_ARGUMENT
done
expect_no_vm

step "a holder passes the waiter that needs its machine, and nobody else does"
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve --where board=rpi4 --name board
FLYRPC_TOKEN=$ben waits both reserve --where board=rpi4 --and --where tgen --json
expect_exit 0 flyrpc list --waiting --json
expect_json 'length == 1 and .[0].and[0].where == ["tgen"]'
FLYRPC_TOKEN=$ci expect_exit 2 flyrpc reserve --where tgen
FLYRPC_TOKEN=$ci expect_exit 2 flyrpc reserve --where tgen --ttl 5s # the holder may end now
FLYRPC_TOKEN=$ci expect_exit 2 flyrpc launch --region SIN --whole-machine --where tgen
FLYRPC_TOKEN=$ci dash POST /v1/vms --json '{"whole_machine": true, "where": "tgen"}'
http_error 409 REGION_FULL
expect_json '.error | .cause == "EARLIER_WAITERS" and (.hint | test("/v1/line") and (test("--wait") | not))'
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve --where tgen -- true

step "a later VM lets only a nested request pass"
share=(reserve --where tgen --cores 1 --memory 1)
expect_exit 2 flyrpc "${share[@]}" --urgent -- env -u FLY_MACHINE_ADDRESS flyrpc "${share[@]}" # as in an app
expect_exit 0 flyrpc "${share[@]}" --urgent -- flyrpc "${share[@]}" --wait-for-room 1m -- true

step "a request passes the waiter if it ends in time, and then cannot be extended"
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc extend board 2h --shorten
FLYRPC_TOKEN=$ci expect_exit 2 flyrpc reserve --where tgen --ttl 3h
FLYRPC_TOKEN=$ci expect_exit 0 flyrpc reserve --where tgen --ttl 1h --name short --wait-for-room 1m --json
expect_json '.fixed_end and .limit_at == .ends_at'
for time in 90m +1m; do
    FLYRPC_TOKEN=$ci expect_exit 1 flyrpc extend short "$time"
    expect_text "$err" "cannot be extended"
done
stop_node a
start_member a --http "${dash_url#*//}" --launches-per-minute 1000
wait_for 60 "the waiter to return" line_is both
expect_exit 1 flyrpc extend "$(flyrpc list --json --timeout 30s | jq -r '.[] | select(.name == "short").id')" 90m
FLYRPC_TOKEN=$ci release short
FLYRPC_TOKEN=$ci expect_exit 0 flyrpc reserve --where board=rpi3 --ttl 1m --name free --wait-for-room 1m --json
expect_json 'has("fixed_end") | not'
FLYRPC_TOKEN=$ci release free

step "an urgent request goes to the front, and ends nobody's reservation"
FLYRPC_TOKEN=$ci run flyrpc reserve --where tgen --urgent --json
expect_json '.error.reason == "SCOPE_MISSING"'
expect_exit 0 flyrpc reserve --where tgen --urgent -- true
waits rush reserve --where board=rpi4 --urgent --json
expect_line rush both
FLYRPC_TOKEN=$ana release board
is_served rush
expect_line both
release rush
is_served both
mapfile -t ids < <(jq -r '.vms[].id' "$tmp/both.out")

step "a program waits for several parts over HTTP, and launches without its ticket"
launch='{"whole_machine": true, "where": "tgen", "and": [{"devices": "gpu=1"}], "ttl": "1h"}'
FLYRPC_TOKEN=$ci dash POST /v1/line --json "{\"launch\": $launch}"
ticket=$(json_get .ticket)
FLYRPC_TOKEN=$ben release "${ids[@]}"
has_turn() { FLYRPC_TOKEN=$ci dash POST /v1/line --json "{\"launch\": $launch, \"ticket\": \"$ticket\"}" && jq -e .turn "$out" >/dev/null; }
wait_for 30 "the turn" has_turn
FLYRPC_TOKEN=$ci dash POST /v1/vms --json "$launch"
http_is 201
expect_json '.vms | map(.machine) == ["t1", "g1"]'
mapfile -t ids < <(json_get '.vms[].id')
FLYRPC_TOKEN=$ci dash DELETE "/v1/line/$ticket"
FLYRPC_TOKEN=$ci release "${ids[@]}"

step "a waiter at its quota waits for its own reservations, and delays nobody"
expect_exit 0 flyrpc users quota set ci --vms 2
is_limited() { FLYRPC_TOKEN=$ci dash POST /v1/line --json '{"launch": {"whole_machine": true, "count": 3}, "look": true}' && [ "$http" = 429 ]; }
wait_for 30 "the quota" is_limited
http_error 429 QUOTA
FLYRPC_TOKEN=$ci expect_exit 2 flyrpc reserve --where board --count 2 --and --where tgen --wait-for-room 1h --json
expect_json '.error.reason == "QUOTA"'
FLYRPC_TOKEN=$ci expect_exit 0 flyrpc reserve --where gpu --name own
FLYRPC_TOKEN=$ci waits limited reserve --where board=rpi4 --and --where tgen --json
is_at_quota() { flyrpc list --waiting --json | jq -e '.[0].at_quota' >/dev/null; }
wait_for 30 "the line to know" is_at_quota
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve --where tgen -- true
FLYRPC_TOKEN=$ci release own
is_served limited
