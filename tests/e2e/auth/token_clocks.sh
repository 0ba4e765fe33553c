#!/bin/bash
# Tokens and time: wrong clocks neither forget nor misplace a revocation, and a token that is in use is named before it
# expires.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/clock.sh"

day=86400
set_clock 0
shifted flynode version >/dev/null 2>&1 || skip "a sanitizer build takes no preloaded clock"

scopes=regions,read,admin
as() { FLYRPC_TOKEN=$1 shifted "${@:2}"; }
offline() { shifted flyrpc token create --state "$tmp/a/state" --subject "$1" --scope regions --ttl "${2:-90d}"; }
user() { XDG_CONFIG_HOME=$tmp/login shifted env -u FLYRPC_ADDR -u FLYRPC_TOKEN flyrpc "$@"; }
# now_is WALL_S [BOOT_S] - with a new token for the admin
now_is() { set_clock "$@" && shifted use a "$scopes"; }
restart_at() { stop_node a && set_clock "$1" && shifted start_node a && now_is "$1"; }
is_revoked() {
    expect_exit 77 as "$1" flyrpc regions
    expect_text "$err" revoked
}

shifted start_node a
now_is 0

step "starts in 1970 and two years ahead forget neither a revocation nor a token"
leaked=$(offline ci)
expect_exit 0 flyrpc token revoke "$leaked"
expect_exit 0 flyrpc token create --subject kept --scope regions --ttl 30d
restart_at $((730 * day))
expect_exit 0 shifted flyrpc token revoke --subject nobody # rewrites the file
restart_at $((day - $(date +%s)))
expect_exit 0 shifted flyrpc token revoke --subject nobody
restart_at 0
is_revoked "$leaked"
expect_exit 0 flyrpc token list --json
expect_json 'any(.[]; .subject == "kept" and .revoked_at == null)'

step "a revocation in 1970 ends the tokens of today"
bob=$(offline bob)
now_is $((day - $(date +%s)))
expect_exit 0 shifted flyrpc token revoke --subject bob
now_is 0
is_revoked "$bob"

step "a revocation from a clock that was ahead ends the earlier tokens, and no later one"
before=$(offline eve)
now_is $((730 * day))
during=$(offline eve)
expect_exit 0 shifted flyrpc token revoke --subject eve
now_is 0
is_revoked "$before"
after=$(offline eve)
expect_exit 0 as "$after" flyrpc regions
expect_exit 0 flyrpc invite eve --scope regions
expect_exit 0 user login "$(cat "$out")"
expect_exit 0 user regions
expect_exit 0 flyrpc token revoke --subject eve
is_revoked "$after"
expect_exit 77 user regions
now_is $((731 * day))
is_revoked "$during"

step "a token and an invite from a clock that was ahead do not outlive a revocation"
expect_exit 0 shifted flyrpc token create --subject dan --scope regions --ttl 30d
postdated=$(cat "$out")
unused=$(offline dan)
expect_exit 0 shifted flyrpc invite dan --scope regions
invite=$(cat "$out")
now_is 0
expect_exit 0 flyrpc token revoke --subject dan
expect_exit 77 user login "$invite"
now_is $((732 * day))
is_revoked "$postdated"
is_revoked "$unused"
expect_exit 0 as "$(offline dan)" flyrpc regions

step "a login that was renewed while the clocks were ahead works after the correction"
now_is 0
expect_exit 0 flyrpc invite ada --scope regions
expect_exit 0 user login "$(cat "$out")"
now_is $((20 * day))
expect_exit 0 user regions
[ -s "$tmp/login/flylight/contexts/dev.last" ] || fail "the login was not renewed"
now_is 0
expect_exit 0 user regions

step "doctor and the webhook name the tokens that are in use and expire within 14 days"
free_port
python3 -c 'import http.server, sys
class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        with open(sys.argv[2], "ab") as file:
            file.write(self.rfile.read(int(self.headers["Content-Length"])) + b"\n")
        self.send_response(204)
        self.end_headers()
http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Hook).serve_forever()' "$port" "$tmp/events" 2>/dev/null &
for name_ttl in soon:87d later:90d; do
    expect_exit 0 flyrpc token create --subject "${name_ttl%:*}" --scope regions --ttl "${name_ttl#*:}"
    expect_exit 0 as "$(cat "$out")" flyrpc regions
done
expect_exit 0 flyrpc token create --subject unused --scope regions --ttl 87d
remote=$(offline remote 84d)
expect_exit 0 as "$remote" flyrpc regions
# named SUBJECT... - doctor names the tokens of exactly these
named() {
    run shifted flyrpc doctor
    expect_equal "$(sed -n 's/.* of \([a-z]*\) is in use and expires.*/\1/p' "$out" | sort | xargs)" "$*" "the tokens"
}
restart_at $((74 * day))
for name_ttl in fresh:7d brief:1d; do
    expect_exit 0 shifted flyrpc token create --subject "${name_ttl%:*}" --scope regions --ttl "${name_ttl#*:}"
    expect_exit 0 as "$(cat "$out")" flyrpc regions
done
restart_at $((74 * day))
named remote soon
expect_exit 0 shifted flyrpc notify set "http://127.0.0.1:$port/"
# heard SUBJECT STATUS
heard() {
    jq -se --arg key "token:$1/" --arg status "$2" \
        'any(.event == "token_expiring" and .status == $status and (.key | startswith($key)))' \
        "$tmp/events" >/dev/null 2>&1
}
wait_for 90 "the alert" heard remote firing
wait_for 90 "the other alert" heard soon firing
expect_exit 0 shifted flyrpc token revoke "$remote"
named soon

step "a revocation resolves the alert, and an expiry does not"
wait_for 90 "the recovery" heard remote resolved
now_is $((80 * day))
named fresh later soon
now_is $((88 * day))
wait_for 90 "the event of the expiry" heard soon expired
expect_text "$tmp/events" "of soon has expired"
! heard soon resolved || fail "the webhook has heard that the expired token is no problem"

step "a revoked key locks nobody out after a clock that was ahead"
now_is $((730 * day))
expect_exit 0 shifted flyrpc token inspect "$FLYRPC_TOKEN" --json
expect_exit 0 shifted flyrpc token revoke --key "$(json_get .key_id)"
now_is 0
expect_exit 0 flyrpc regions
expect_exit 77 user regions
stop_node a
