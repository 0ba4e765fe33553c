#!/bin/bash
# Tokens from afar: who may make which, and what ends them; after a restart they are as they were.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
start_node a
use a regions,launch,read,destroy,watch,admin
as() { FLYRPC_TOKEN=$1 "${@:2}"; }

step "an admin makes one for ada, with no scope that he lacks"
expect_exit 77 flyrpc token create --sub ada --scope exec
expect_text "$err" "your own token lacks"
expect_exit 0 flyrpc token create --sub ada --scope regions,read,launch --ttl 1d --json
ada=$(json_get .token)
expect_json '.subject == "ada" and .scope == "regions,launch,read"'

step "ada passes on a part of it"
expect_exit 0 as "$ada" flyrpc token create --scope regions --ttl 7d --json
part=$(json_get .token)
expect_json '.subject == "ada" and .scope == "regions" and .expires_at == $until' \
    --arg until "$(flyrpc token inspect "$ada" --json | jq -r .expires_at)"
expect_exit 0 as "$part" flyrpc regions
expect_exit 77 as "$part" flyrpc list
expect_exit 77 as "$ada" flyrpc token create --scope regions,destroy
expect_exit 77 as "$ada" flyrpc token create --scope regions --sub bob
expect_text "$err" "for another user"
expect_exit 77 as "$ada" flyrpc token list
expect_exit 77 as "$ada" flyrpc token revoke --subject admin

step "the part ends alone, or with the whole"
expect_exit 0 as "$ada" flyrpc token create --scope regions
other=$(cat "$out")
expect_exit 0 flyrpc token revoke "$part"
expect_exit 77 as "$part" flyrpc regions
expect_exit 0 as "$other" flyrpc regions
expect_exit 0 as "$ada" flyrpc regions
expect_exit 0 flyrpc token revoke "$ada"
expect_exit 77 as "$other" flyrpc regions
expect_text "$err" "revoked"

step "after kill -9 too; all of a person, and what she gets then"
expect_exit 0 flyrpc token create --sub bob --scope regions
bob=$(cat "$out")
expect_exit 0 flyrpc invite bob --scope regions --ttl 1h
unused=$(cat "$out")
expect_exit 0 flyrpc invite eve --scope regions
of_eve=$(cat "$out")
expect_exit 0 flyrpc token revoke --subject bob
kill9_node a
start_node a
login() { XDG_CONFIG_HOME=$tmp/login env -u FLYRPC_ADDR -u FLYRPC_TOKEN flyrpc login "$1"; }
expect_exit 77 login "$unused"
expect_text "$err" "the invite was revoked"
expect_exit 0 login "$of_eve"
expect_exit 0 flyrpc invite bob --scope regions --ttl 1h
expect_exit 0 login "$(cat "$out")"
for token in "$ada" "$part" "$other" "$bob"; do
    expect_exit 77 as "$token" flyrpc regions
done
expect_exit 0 flyrpc token create --sub bob --scope regions
expect_exit 0 as "$(cat "$out")" flyrpc regions
expect_exit 0 flyrpc token list --json
expect_json '(map(select(.kind == "subject")) | length) == 1 and any(.[]; .subject == "bob" and .revoked_at == null)'

# a sanitizer takes no preload
if LD_PRELOAD=$FLY_BIN/fly_clock.so flynode version >/dev/null 2>&1; then
    step "a revocation survives a start with the clock behind"
    kill9_node a
    FLY_CLOCK_AHEAD_S=-3600 LD_PRELOAD=$FLY_BIN/fly_clock.so start_node a
    FLY_CLOCK_AHEAD_S=-3600 LD_PRELOAD=$FLY_BIN/fly_clock.so use a admin,regions
    expect_exit 0 flyrpc token revoke --subject nobody # rewrites the file
    stop_node a
    start_node a
    use a regions,launch,read,destroy,watch,admin
    expect_exit 77 as "$ada" flyrpc regions
else
    skip_part "a clock that is behind: a sanitizer takes no preload"
fi

step "a token that the folder made is ended like others; what is no token is refused"
made=$(token_of a regions)
expect_exit 0 as "$made" flyrpc regions
expect_exit 0 flyrpc token revoke "$made"
expect_exit 77 as "$made" flyrpc regions
expect_exit 64 flyrpc token revoke
expect_exit 64 flyrpc token revoke no
expect_exit 64 flyrpc token revoke nosuch
expect_exit 64 flyrpc token revoke --subject 'A b'

step "revoking a key ends the unused invites that it sealed, but no later one"
expect_exit 0 flyrpc invite carol --scope regions
unused=$(cat "$out")
expect_exit 0 flyrpc token inspect "$FLYRPC_TOKEN" --json
expect_exit 0 flyrpc token revoke --key "$(json_get .key_id)"
expect_exit 77 login "$unused"
expect_text "$err" "the invite was revoked"
invites_again() { use a admin,regions && run flyrpc invite carol --scope regions && login "$(cat "$out")"; }
wait_for 30 "an invite from after the revocation" invites_again
