# held.sh - what the scripts about held reservations share; after lib.sh.
# shellcheck shell=bash disable=SC2154

# user_token NAME [SCOPES]
user_token() {
    flyrpc token create --state "$tmp/$founder/state" --subject "$1" --scope "${2:-regions,launch,read,destroy,watch}" </dev/null
}
has_ended() { ! process_mark "$1" >/dev/null; }
# expect_end PID CODE - of a client in the background
expect_end() {
    local status=0
    wait_for 60 "the client to end" has_ended "$1"
    wait "$1" || status=$?
    expect_equal "$status" "$2" "the client's exit code"
}
end_of() { flyrpc status "$1" --json --timeout 30s | jq -er .ends_at; }
# is_renewed VM EARLIER-END
is_renewed() { [[ $(end_of "$1") > $2 ]]; }
has_usage() { flyrpc usage >/dev/null 2>&1 </dev/null; }
