#!/bin/bash
# Edges without keys forward invites, sign-ins, tokens and join tokens. As in deploy/up, the founder is no edge.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/dash.sh"

as_ada() { env -u FLYRPC_ADDR -u FLYRPC_TOKEN XDG_CONFIG_HOME="$tmp/ada" flyrpc "$@"; }
rpc() { flyrpc rpc call --json "fly.v1.$1" "${2:-"{}"}"; }
invite() {
    run flyrpc invite "$1"
    word=$(cat "$out")
    [ "$code" -eq 0 ]
}
http_login() {
    call POST /v1/login -H 'Content-Type: application/json' -d "{\"invite\":\"$word\"}"
    [ "$http" != 503 ]
}

cluster_init first --roles-for-join peer,edge,dash
start_member first --roles peer
cluster_join second --roles peer
start_member second
cluster_join edge --roles edge,dash
free_port
dash_url=http://127.0.0.1:$port
start_member edge --http "127.0.0.1:$port"
use_edges regions,launch,run,exec,read,destroy,watch,admin edge
wait_for 30 "all members" members_are alive first second edge

step "an invite works once, at the edge"
wait_for 30 "an invite" invite ada
expect_exit 0 as_ada login "$word"
expect_exit 0 as_ada regions
expect_exit 77 as_ada login "$word"
expect_text "$err" "already used"

step "the key holder applies the user's own permissions"
expect_exit 0 as_ada token create --sub ada --scope read
FLYRPC_TOKEN=$(cat "$out") expect_exit 0 flyrpc members
expect_exit 77 as_ada token create --sub bob --scope read
expect_exit 77 as_ada token create --sub ada --scope admin
expect_exit 77 as_ada invite bob

step "the dashboard signs a user in, and the token can be renewed"
invite bob || fail "no invite"
wait_for 30 "the dashboard" dash_answers
http_login
http_is 200
bob=$(json_get .token)
FLYRPC_TOKEN=$bob expect_exit 0 rpc Edge/Renew
FLYRPC_TOKEN=$(json_get .token) expect_exit 0 flyrpc regions

step "join tokens, with a token that cannot look up the admitting node"
admin=$(token_of first admin)
FLYRPC_TOKEN=$admin expect_exit 0 flyrpc join-token create --roles edge --json
join_token=$(json_get .token)
id=$(json_get .id)
cluster_join spare --roles edge
expect_exit 0 rpc Admin/ListJoinTokens
expect_text "$out" "$id"
FLYRPC_TOKEN=$admin expect_exit 0 flyrpc join-token revoke "$id"

step "an edge's own key makes no tokens"
cp -a "$tmp/first/state" "$tmp/server"
# refused ANSWER [ARGUMENTS]
refused() {
    expect_exit 0 fly_caller --port "${node_port[first]}" --state "$tmp/spare/state" --server "$tmp/server" "${@:2}"
    expect_text "$out" "Edge/Invite $1"
    expect_text "$out" "Admin/CreateJoinToken $1"
    expect_text "$out" "Edge/Destroy 7 ROLE"
}
refused "7 ROLE"
expect_text "$out" "Edge/CreateToken 7 ROLE"
refused "16 TOKEN_INVALID" --forward "${admin%????}AAAA"
expect_text "$out" "Edge/CreateToken 16 TOKEN_INVALID"
refused "7 SCOPE_MISSING" --forward "$bob"

step "the error names the key while its holder is down"
stop_node first
invite eve && fail "an invite without the key"
expect_text "$err" "no node with issuer.key is reachable"

step "a plain peer can hold the key"
stop_node second
mv "$tmp/first/state/issuer.key" "$tmp/second/state/"
start_member first --roles peer
start_member second
wait_for 30 "all members" members_are alive first second edge
wait_for 30 "an invite" invite eve
wait_for 30 "a sign-in" http_login
http_is 200
expect_text "$tmp/second/log" node.signed_in
for name in edge second first; do
    stop_node "$name"
done
