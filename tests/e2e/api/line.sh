#!/bin/bash
# A program takes a place in the line over gRPC, nng and HTTP, and cannot claim an earlier arrival.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/grpc.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"
needs nngcat

write_rows 1
free_port
nng=127.0.0.1:$port
free_port
grpc=127.0.0.1:$port
free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --machines "$file" --grpc "$grpc" --nng "$nng" --http "${dash_url#*//}"
use_edges launch,read,destroy,watch a
settles 1
mkdir "$tmp/stubs"
expect_exit 0 env -C "$tmp/stubs" PROTO="$root/proto" bash "$clients/generate.sh"
program=$root/tests/e2e/lib/line_program.py
expect_exit 0 flyrpc reserve --json
vm=$(json_get .id)

step "gRPC and nng"
for protocol in grpc nng; do
    python3 "$program" wait "$protocol" "${!protocol}" >"$tmp/$protocol.out" 2>"$tmp/$protocol.err" &
    waiter_pid[$protocol]=$!
    wait_for 30 "the program's place" line_is "$protocol"
    waits behind reserve
    expect_exit 0 flyrpc destroy "$vm" --yes
    is_served "$protocol"
    expect_line behind
    gives_up behind
done

step "a detached waiter and its notice, over gRPC"
python3 "$program" detach grpc "$grpc" >"$tmp/detached.out" 2>"$tmp/detached.err" &
waiter_pid[detached]=$!
wait_for 30 "the edge to wait" grep -qx "position 1" "$tmp/detached.err"
expect_line detached
expect_exit 0 flyrpc destroy "$vm" --yes
is_served detached

step "HTTP"
launch='"launch": {"region": "SIN", "cores": 8, "memory": 1000000000, "name": "http"}'
place() { dash POST /v1/line --json "{$launch${1:+, $1}}"; }
place '"holders": true'
http_is 200
expect_json '.position == 1 and (.turn | not) and .machines == ["m1"] and (.holders | map(.id)) == [$vm]' --arg vm "$vm"
ticket=$(json_get .ticket)
dash GET /v1/line
expect_json '.node == "a" and (.waiters | map([.name, .cores])) == [["http", 8]]'
FLYRPC_TOKEN=$(user_token ben launch) place '"holders": true, "look": true'
expect_json '.position == 2 and .holders == [] and .machines == []'

step "a ticket serves one user and one demand, and only once"
FLYRPC_TOKEN=$(user_token ben launch) place "\"ticket\": \"$ticket\""
http_error 400 KEY_INVALID
FLYRPC_TOKEN=$(user_token ben launch) dash DELETE "/v1/line/$ticket"
http_error 400 KEY_INVALID
place "\"ticket\": \"${ticket:0:16}0000000000000000${ticket:32}\""
http_error 400 KEY_INVALID
launch=${launch/8/4} place "\"ticket\": \"$ticket\""
http_error 400 KEY_INVALID
expect_exit 0 flyrpc destroy "$vm" --yes
has_turn() { place "\"ticket\": \"$ticket\"" && jq -e .turn "$out" >/dev/null; }
wait_for 30 "the turn" has_turn
dash DELETE "/v1/line/$ticket"
http_is 200
place "\"ticket\": \"$ticket\""
http_error 409 KEY_EXPIRED
expect_line

step "bad input, and what can never fit"
for bad in '"ticket": 1' '"look": "yes"' '"arrived_at": 0'; do
    place "$bad"
    http_error 400 INVALID_ARGUMENT
done
dash POST /v1/line --json '[]'
http_error 400 INVALID_ARGUMENT
dash POST /v1/line --json '{"launch": {"region": "any", "whole_machine": true, "count": 2}}'
http_error 409 TOO_LARGE
dash POST /v1/line --json '{"launch": {"devices": "gpu=1"}}' # needs no size, as in a launch
http_error 409 NO_MATCH

step "a user's places are bounded, and flyrpc then waits behind the line"
expect_exit 0 flyrpc reserve --json
vm=$(json_get .id)
python3 "$program" fill grpc "$grpc" >"$tmp/fill.out" 2>"$tmp/fill.err" &
filler=$!
wait_for 60 "the user's last place" grep -qx "refused after 256 places" "$tmp/fill.out"
flyrpc reserve --wait-for-room 10m >"$tmp/crowded.out" 2>"$tmp/crowded.err" &
waiter_pid[crowded]=$!
wait_for 30 "flyrpc to wait" grep -q "waiting behind the line" "$tmp/crowded.err"
FLYRPC_TOKEN=$(user_token ben) waits bens reserve
expect_text "$tmp/bens.err" "position 257 in the line"
gives_up bens
kill "$filler"
expect_exit 0 flyrpc destroy "$vm" --yes
is_served crowded
