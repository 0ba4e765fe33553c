#!/bin/bash
# Which sessions are remembered and renewed, what a code for another device grants, and what ends them.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"

# as JAR METHOD PATH [CURL ARGUMENTS] - a request of the browser that has these cookies
as() { call "${@:2}" -b "$tmp/$1" -c "$tmp/$1" -H "Origin: $dash_url"; }

# sign_in JAR TOKEN REMEMBER
sign_in() {
    as "$1" POST /v1/session --data "{\"token\":\"$2\",\"remember\":$3}"
    http_is 200
}

is_out() {
    as "$1" GET /v1/session
    [ "$http" = 401 ]
}

# pass_on JAR [CURL ARGUMENTS] - creates a code at a, and uses it at b; the token is then in $passed
pass_on() {
    as "$1" POST /v1/sign-in-codes "${@:2}"
    expect_json '.expires_in_s == 600'
    local body
    body=$(jq -c '{code}' "$out")
    dash_url=$url_b call POST /v1/login --data "$body"
    http_is 200
    passed=$(json_get .token)
    call POST /v1/login --data "$body"
    http_is 404
}

two_dashboards
dash_url=$url_a
expect_exit 0 flyrpc users invite bob --session 1h --scope regions,read,watch --json
call POST /v1/login --data "$(jq -c '{invite}' "$out")"
login=$(json_get .token)
narrowed=$(FLYRPC_TOKEN=$login flyrpc token narrow --scope read)

step "only a login is remembered, and only on request"
for given in "$login false" "$FLYRPC_TOKEN true" "$narrowed true"; do
    sign_in plain "${given% *}" "${given#* }"
    refuse_text "$tmp/headers" Max-Age
    expect_json 'has("renew_in_s") | not'
    as plain POST /v1/session/renew
    http_error 409 FAILED_PRECONDITION
    as plain POST /v1/sign-in-codes
    http_error 403 PERMISSION_DENIED
done
sign_in laptop "$login" false
cp "$tmp/laptop" "$tmp/oldest"
sign_in laptop "$login" true
[[ $(header Set-Cookie) =~ Max-Age=3[0-6][0-9][0-9]$ ]] || fail "the cookie does not last as long as its token"
expect_json '.renew_in_s > 1200 and .renew_in_s <= 1800'
cp "$tmp/laptop" "$tmp/older"
as laptop POST /v1/session/renew
expect_json '.subject == "bob" and .scopes == ["regions", "read", "watch"] and .renew_in_s <= 1800'
expect_text "$tmp/headers" Max-Age

step "a code passes on exactly its creator's token, once"
pass_on none -H "Authorization: Bearer $narrowed"
expect_equal "$passed" "$narrowed" "the narrowed token"
as laptop POST /v1/sign-in-codes --data '{"scope":"admin"}'
http_is 400
as laptop POST /v1/invites --data '{"subject":"bob"}'
http_is 403
for path in session/renew sign-in-codes; do
    call POST "/v1/$path" -b "$tmp/laptop"
    http_is 403
done
pass_on laptop
[ "$passed" != "$login" ] || fail "the renewal has kept the first token"
sign_in tablet "$passed" true
dash_url=$url_b sign_in phone "$passed" true

step "signing out ends that browser's earlier cookies and unused codes, and no other device"
cp "$tmp/laptop" "$tmp/newest"
for jar in laptop tablet; do
    as "$jar" POST /v1/sign-in-codes
    jq -c '{code}' "$out" >"$tmp/$jar.code"
done
as laptop DELETE /v1/session
http_is 204
sleep 5 # a code cannot be polled, because the first try would use it up
dash_url=$url_b call POST /v1/login --data "@$tmp/laptop.code"
http_is 404
dash_url=$url_b call POST /v1/login --data "@$tmp/tablet.code"
http_is 200
kill9_node a
dash_url=$url_b as phone POST /v1/session/renew
[[ $http = 5* ]] || fail "a renewal without a key holder answers $http"
dash_url=$url_b as phone GET /v1/session
http_is 200
start_member a --roles peer,edge,dash --machines "$tmp/machines.csv" --http "${url_a#http://}"
for jar in oldest older newest; do
    is_out "$jar" || fail "the $jar cookie still works"
done
as tablet GET /v1/session
http_is 200

step "revoking the login ends every device"
expect_exit 0 flyrpc token list --json
expect_exit 0 flyrpc token revoke "$(json_get '.. | objects | select(.subject == "bob") | .id')"
wait_for 60 "the end of the tablet's session" is_out tablet
dash_url=$url_b wait_for 60 "the end of the phone's session" is_out phone
