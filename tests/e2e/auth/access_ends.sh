#!/bin/bash
# An unshare and a revocation end all that a user has open, and a forbidden change over HTTP returns 403.
# Labels: slow
# shellcheck disable=SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/dash.sh"
needs python3

scopes=regions,launch,run,read,destroy,exec,watch
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
# opens NAME TEXT COMMAND... - runs it as bob until it has printed the text; $tmp/NAME.code appears when it ends
opens() {
    (
        FLYRPC_TOKEN=$bob "${@:3}" >"$tmp/$1.out" 2>&1 </dev/null
        echo $? >"$tmp/$1.code"
    ) &
    wait_for 30 "$1 to begin" grep -qa "$2" "$tmp/$1.out"
}
# ends NAME CODE TEXT
ends() {
    wait_for 10 "$1 to end" test -s "$tmp/$1.code"
    expect_equal "$(cat "$tmp/$1.code")" "$2" "the exit code of $1"
    expect_text "$tmp/$1.out" "$3"
}
# raw REQUEST - sends it with the token, and prints what arrives until the end or a WebSocket's close frame
raw() {
    python3 -uc '
import os, socket, sys
s = socket.create_connection(("127.0.0.1", int(sys.argv[1])))
s.sendall(f"{sys.argv[2]}\r\nHost: a\r\nAuthorization: Bearer {os.environ[sys.argv[3]]}\r\n\r\n".encode())
while data := s.recv(65536):
    print(data)
    if b"\x11\x31the token" in data:
        break' "$http_port" "$(printf '%b' "$1")" FLYRPC_TOKEN
}
# forbidden TOKEN METHOD ROUTE [JSON]
forbidden() {
    FLYRPC_TOKEN=$1 dash "$2" "/v1/apps/shop$3" ${4:+--json "$4"}
    http_is 403
}

step "an app that is shared with bob"
free_port
http_port=$port
dash_url=http://127.0.0.1:$port
start_node a --host --host-cores 12 --region SIN --http "127.0.0.1:$port"
use a "$scopes,admin"
wait_for 30 "the host" has_host
bob=$(flyrpc token create --state "$tmp/a/state" --subject bob --scope "$scopes")
eve=$(flyrpc token create --state "$tmp/a/state" --subject eve --scope "$scopes")
mkdir "$tmp/shop"
echo 'worker: echo ready; exec sleep 1000' >"$tmp/shop/Procfile"
expect_exit 0 flyrpc deploy "$tmp/shop" --memory 64MB --disk 20MB --stop-timeout 1s --volume data:/store:20MB
expect_exit 0 flyrpc apps share shop bob

step "forbidden changes"
forbidden "$eve" POST /stop
forbidden "$eve" POST /restart
forbidden "$eve" POST /secrets '{"set":{"A":"b"}}'
forbidden "$eve" GET /releases
forbidden "$bob" DELETE ""
forbidden "$bob" POST /collaborators '{"add":["eve"]}'
forbidden "$bob" POST /mounts '{"mount":["other:/other"]}'
forbidden "$bob" POST /volumes '{"volume":"data","action":"grow","size_mb":40}'
dash_s=150 forbidden "$bob" POST "/mounts?wait=2m" '{"mount":["data:/store:40MB"]}'
expect_text "$out" "cannot grow the volume"
FLYRPC_TOKEN=$bob expect_exit 0 flyrpc env set shop MODE=shared

step "an unshare ends the shell and the log, and nothing else"
opens shell begun flyrpc exec shop -- sh -c 'echo begun; sleep 1000'
opens log ready flyrpc logs -f shop
opens events "200 OK" raw 'GET /v1/events HTTP/1.1'
expect_exit 0 flyrpc apps unshare shop bob
ends shell 77 "no longer shares"
ends log 77 bob
[ ! -e "$tmp/events.code" ] || fail "the events ended too"

FLYRPC_TOKEN=$bob expect_exit 77 flyrpc releases shop
expect_text "$err" "belongs to"
expect_exit 64 flyrpc history blog
expect_text "$err" "no app or VM has the name 'blog'"

step "a revocation ends the rest"
expect_exit 0 flyrpc apps share shop bob
opens shell2 begun flyrpc exec shop -- sh -c 'echo begun; sleep 1000'
opens live hello raw 'GET /v1/live HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r
Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA=='
opens upload Continue raw 'PUT /v1/apps/shop/archive HTTP/1.1\r\nContent-Length: 1000\r\nExpect: 100-continue'
call POST /v1/session --json "{\"token\":\"$bob\"}" -c "$tmp/cookies"
call GET /v1/members -b "$tmp/cookies"
http_is 200
expect_exit 0 flyrpc token revoke --subject bob
expect_text "$err" "bob remains a collaborator of shop"
ends shell2 77 revoked
ends events 0 UNAUTHENTICATED
ends live 0 "no longer valid"
ends upload 0 Continue
call GET /v1/members -b "$tmp/cookies"
http_is 401
call POST /v1/session --json "{\"token\":\"$bob\"}"
http_is 401
FLYRPC_TOKEN=$eve dash GET /v1/members
http_is 200
expect_exit 0 flyrpc apps destroy shop --yes
stop_node a
