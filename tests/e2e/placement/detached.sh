#!/bin/bash
# An edge waits for users who have left: through its own restart, and only while their tokens and quotas allow it.
# Labels: slow cost=60
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"
. "$root/tests/e2e/lib/dash.sh"

free_port
dash_url=http://127.0.0.1:$port
write_rows 1
cluster_init p
start_member p --machines "$file" --http "${dash_url#*//}"
cluster_join e --roles edge
start_member e --roles edge
use_edges regions,launch,read,destroy,watch,admin p
wait_for 30 "all nodes" members_are alive p e
settles 1
for name in p e; do
    FLYRPC_ADDR=127.0.0.1:${node_port[$name]} wait_for 30 "the line at $name" flyrpc list --waiting
done
serves_http() { dash GET /v1/detached && jq -e .waiters "$out" >/dev/null; }
wait_for 30 "p to know its cluster" serves_http # flyrpc would have turned to e
ana=$(user_token ana) ben=$(user_token ben) eve=$(user_token eve)

# detach TOKEN NAME [OPTION...] - at the edge e. The name is also the key.
detach() {
    FLYRPC_TOKEN=$1 FLYRPC_ADDR=127.0.0.1:${node_port[e]} \
        flyrpc reserve --detach --ttl 1h --wait-for-room 1h --name "$2" --key "$2" "${@:3}"
}
# state_is OWNER KEY STATE - leaves the waiter in $out
state_is() {
    dash GET "/v1/detached?owner=$1"
    jq -e --arg key "$2" --arg state "$3" '.waiters[] | select(.detached.key == $key and .state == $state)' "$out" \
        >"$tmp/waiter" && cp "$tmp/waiter" "$out"
}

step "bad requests, and one that need not wait"
expect_exit 64 flyrpc reserve --detach --ttl 1h
expect_exit 64 flyrpc reserve --detach --wait-for-room 1h
expect_exit 64 flyrpc reserve --detach --wait-for-room 25h --ttl 1h
expect_exit 64 flyrpc reserve --detach --wait-for-room 1h --ttl 1h -- true
dash POST /v1/detached --json '{"launch": {"whole_machine": true}, "wait": "1h"}'
http_error 400 INVALID_SPEC
dash POST /v1/detached --json '{"launch": {"whole_machine": true, "ttl": "1h", "where": "none"}, "wait": "1h"}'
expect_json '.error.code == "NO_MATCH"'
expect_exit 0 detach "$ana" first
wait_for 30 "the first reservation" state_is ana first reserved
vm=$(json_get '.vms[0].id')
expect_exit 0 detach "$ana" first
expect_text "$out" "Its id is $vm"

step "waiters of the command, HTTP and RPC stand in one line, and a repeated request takes no second place"
expect_exit 0 detach "$ben" w1
expect_text "$out" "e waits for you until"
expect_text "$out" "at position 1 in the line. The key is w1"
expect_exit 0 detach "$eve" w2
expect_exit 0 detach "$ben" w1 --json
expect_json '.state == "waiting" and .position == 1'
run detach "$ben" w1 --where rack=1
expect_text "$err" "another request waits with this key"
FLYRPC_TOKEN=$ana dash POST /v1/detached -H 'Idempotency-Key: w3' \
    --json '{"launch": {"whole_machine": true, "ttl": "1h", "name": "w3"}, "wait": "1h"}'
expect_json '.position == 3 and .detached.node == "p"'
expect_exit 0 flyrpc rpc call fly.v1.Line/Detach \
    '{"demand": {"launch": {"wholeMachine": true, "ttlS": 3600, "name": "w4"}}, "waitS": 3600}'
key=$(json_get .demand.detached.key)
expect_exit 0 detach "$ben" w5
expect_exit 0 detach "$ben" w6
expect_line w{1..6}
expect_exit 0 flyrpc list --waiting
expect_text "$out" "$key"

step "only its user or an admin cancels a waiter, at any edge"
FLYRPC_TOKEN=$eve expect_exit 77 flyrpc cancel w5 --owner ben
FLYRPC_TOKEN=$eve dash GET '/v1/detached?owner=ben'
http_is 403
FLYRPC_TOKEN=$eve expect_exit 0 flyrpc cancel w5
expect_line w{1..6}
FLYRPC_TOKEN=$ben expect_exit 0 flyrpc cancel w5
expect_exit 0 flyrpc cancel w6 --owner ben --json
expect_json '.state == "cancelled" and .cancelled_by == "admin"'
expect_exit 0 flyrpc rpc call fly.v1.Edge/Cancel "{\"key\": \"$(printf %s "$key" | base64)\"}"
wait_for 30 "the waiter to learn of its cancelled key" line_is w1 w2 w3

step "the name of a waiter or a reservation is no key"
expect_exit 0 detach "$ben" render --key job-7
FLYRPC_TOKEN=$ben expect_exit 64 flyrpc cancel render
expect_text "$err" "its key is job-7"
FLYRPC_TOKEN=$ben expect_exit 0 flyrpc cancel job-7
expect_exit 64 flyrpc cancel first
expect_text "$err" "flyrpc destroy $vm"
FLYRPC_TOKEN=$eve expect_exit 0 flyrpc cancel first

step "a booking does not pass a detached waiter, and does not wait itself"
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/p/state" --subject joe --scope regions,launch,read --ttl 12h) \
    expect_exit 0 flyrpc reserve --detach --until +10h --wait-for-room 8h --key long --name long
dash POST /v1/vms --json "{\"region\": \"any\", \"whole_machine\": true, \"candidates\": [\"m1\"], \"ttl\": \"1h\",
    \"starts_at\": \"$(date -u -d '+5 hours' +%FT%TZ)\"}"
expect_json '.error.cause == "EARLIER_WAITERS"'
expect_exit 0 flyrpc cancel long --owner joe
expect_exit 0 flyrpc reserve m1 --at +5h --ttl 1h --json
expect_exit 0 flyrpc destroy "$(json_get .id)" --yes
expect_exit 64 flyrpc reserve m1 --at +5h --ttl 1h --wait-for-room 1h --detach

step "a wait ends at its time"
expect_exit 0 detach "$ben" short --wait-for-room 2s
wait_for 30 "the end of the wait" state_is ben short timed_out

step "the waiters keep their order through a crash of their edge"
kill9_node e
wait_for 60 "the places of that edge to lapse" line_is w3
start_member e --roles edge
wait_for 60 "the waiters to return" line_is w1 w2 w3

step "a revoked token ends its wait, and so does a quota that would never allow the reservation"
expect_exit 0 flyrpc token revoke "$eve"
wait_for 30 "the refusal" state_is eve w2 failed
expect_json '(.refusal | test("revoked")) and .refusal_reason == "TOKEN_INVALID"'
expect_exit 0 flyrpc users quota set ben --ttl 10m
wait_for 60 "the refusal by the quota" state_is ben w1 failed
expect_exit 0 flyrpc users quota set ben --ttl 2h
expect_exit 0 detach "$ben" w7

step "the turns come in order, also after a clean restart"
stop_node e
start_member e --roles edge
wait_for 60 "the line" line_is w3 w7
for turn in ana:w3 ben:w7; do
    expect_exit 0 flyrpc destroy "$vm" --yes
    wait_for 60 "the turn of $turn" state_is "${turn%:*}" "${turn#*:}" reserved
    vm=$(json_get '.vms[0].id')
    expect_exit 0 flyrpc list --json
    expect_json 'map(.subject + ":" + .name) == [$turn]' --arg turn "$turn"
done
wait_for 30 "an empty line" line_is
stop_node e
! grep -qF "$ben" "$tmp/e/state/detached" || fail "the edge keeps the token of a wait that has ended"
stop_node p
