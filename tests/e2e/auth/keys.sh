#!/bin/bash
# One key is one VM, at both doors, however the key is written; what is none is refused, and what was
# done is said even if the output cannot be written.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"

free_port
dash_url=http://127.0.0.1:$port
start_node a --http "127.0.0.1:$port"
use a regions,launch,read,destroy
spec=(--region SIN --memory 1 --cores 1)
body='{"region":"SIN","cores":1,"memory":1000000000}'

# vms_are N - so many live
vms_are() {
    expect_exit 0 flyrpc list --json
    expect_json 'length == $n' --argjson n "$1"
}

# raw_key TEXT - the key that older clients make of exactly this text
raw_key() { printf '00%.30s\n' "$(printf %s "$1" | b2sum -l 128)"; }

# same_by_cli ID TEXT..., same_by_http ID TEXT... - each gives that VM
same_by_cli() {
    local id=$1 text
    for text in "${@:2}"; do
        expect_exit 0 flyrpc launch "${spec[@]}" --key "$text" --json
        expect_json '.id == $id and .replayed' --arg id "$id"
    done
}
same_by_http() {
    local id=$1 text
    for text in "${@:2}"; do
        dash POST /v1/vms -H "Idempotency-Key: $text" --data "$body"
        http_is 200
        expect_json '.vm.id == $id and .replayed' --arg id "$id"
    done
}

step "a text of one's own, with what files, shells and clients put around it"
expect_exit 0 flyrpc launch "${spec[@]}" --key 'köln-91' --json
expect_json '.replayed == false'
id=$(json_get .id)
expect_equal "$(json_get .key)" "$(raw_key 'köln-91')" key
same_by_cli "$id" $'köln-91\r' $' \tköln-91\n\n' '"köln-91"' $'ko\xcc\x88ln-91' $'\xef\xbb\xbfköln-91\xc2\xa0' $'k\xf6ln-91'
same_by_http "$id" 'köln-91' '  köln-91  ' '"köln-91"' $'ko\xcc\x88ln-91' $'k\xf6ln-91'
vms_are 1

step "a key that a launch printed"
expect_exit 0 flyrpc launch "${spec[@]}" --json
id=$(json_get .id)
key=$(json_get .key)
uuid=${key:0:8}-${key:8:4}-${key:12:4}-${key:16:4}-${key:20}
# shellcheck disable=SC1111 # quotes as word processors set them
same_by_cli "$id" "$key" "$key"$'\r' " $key" "\"$key\"" "${key^^}" "$uuid" "0x$key" "'$key'," "“$key”."
same_by_http "$id" "$key" "$key " "\"$key\"" "${key^^}" "${uuid^^}"
vms_are 2

step "a key with a mistake is refused at both doors"
last=${key:31}
for text in "${key:0:16}" "${key:0:31}" "${key}0" "${key:0:8} ${key:8}" "${key:0:31}$([ "$last" = 0 ] && echo 1 || echo 0)" \
    $'order-1\norder-2' '"order-1' ' '; do
    expect_exit 64 flyrpc launch "${spec[@]}" --key "$text"
    expect_exit 64 flyrpc cancel "$text"
    case "$text" in *$'\n'* | ' ') continue ;; esac # not in a header
    dash POST /v1/vms -H "Idempotency-Key: $text" --data "$body"
    http_error 400 KEY_INVALID
done
expect_exit 64 flyrpc cancel "${key:0:16}"
expect_text "$err" "truncated"
vms_are 2

step "hex of another kind that begins as keys do is a text"
expect_exit 0 flyrpc launch "${spec[@]}" --key f1c9645dbc14efddc7d8a322685f26eb --json
id=$(json_get .id)
same_by_http "$id" f1c9645dbc14efddc7d8a322685f26eb
vms_are 3

step "what older clients launched with blanks or quotes in the key is found by them"
expect_exit 0 flyrpc launch "${spec[@]}" --key "$(raw_key '"order-92"')" --json
id=$(json_get .id)
same_by_cli "$id" '"order-92"'
same_by_http "$id" '"order-92"'
expect_exit 1 flyrpc launch --region SIN --memory 2 --cores 1 --key '"order-92"'
expect_text "$err" key
expect_exit 0 flyrpc cancel '"order-92"' --json
expect_json '.launched and .vm.id == $id' --arg id "$id"
expect_exit 0 flyrpc destroy "$id"
expect_exit 1 flyrpc launch "${spec[@]}" --key '"order-92"' --json
expect_json '.id == $id and .state == "destroyed"' --arg id "$id"
vms_are 3

step "cancel: the VM of a key with a line end; a VM's id is no key"
expect_exit 0 flyrpc cancel "$key"$'\r' --json
expect_json '.launched and .key == $key' --arg key "$key"
id=$(json_get .vm.id)
expect_exit 64 flyrpc cancel "$id"
expect_text "$err" "got a VM id; to destroy the VM, run: flyrpc destroy $id"
expect_exit 64 flyrpc cancel "${id^^}"
expect_text "$err" "flyrpc destroy $id"
expect_exit 64 flyrpc cancel "${id:0:8}"
expect_text "$err" "flyrpc destroy $id"
for text in "$id"$'\r' " ${id^^} " "\"$id\""; do
    expect_exit 0 flyrpc status "$text" --json
    expect_json '.id == $id' --arg id "$id"
done
expect_exit 0 flyrpc cancel 5gay640feres
expect_text "$out" "nothing was launched"
use a launch
expect_exit 64 flyrpc cancel "$id"
expect_text "$err" "flyrpc destroy $id"
use a regions,launch,read,destroy
vms_are 3

step "sizes without a unit are GB, and that is said where MB may have been meant"
expect_exit 0 flyrpc launch --vm-region SIN --vm-memory 512 --vm-cores 1 --json
expect_json '.memory_bytes == 512000000000'
expect_text "$err" "without a unit is GB"
expect_exit 0 flyrpc launch --vm-region SIN --vm-memory 6 --vm-cores 1
[ ! -s "$err" ] || fail "a word too many"
expect_exit 2 flyrpc launch --region SIN --memory 6144 --cores 1
expect_text "$err" "the default unit is GB: did you mean 6144MB?"
expect_exit 2 flyrpc launch --region SIN --memory 6144GB --cores 1
refuse_text "$err" "did you mean"
expect_exit 2 flyrpc launch --region SIN --memory 200 --cores 1024
refuse_text "$err" "did you mean"

step "what was done is said when the output cannot be written"
full() { "$@" >/dev/full; }
expect_exit 1 full flyrpc launch "${spec[@]}" --key full-1
expect_text "$err" "was launched with key $(raw_key full-1)"
id=$(grep -o 'VM [0-9a-z]*' "$err" | cut -c4-)
expect_exit 1 full flyrpc cancel full-1
expect_text "$err" "already created VM $id"
expect_exit 1 full flyrpc cancel full-2
expect_text "$err" "nothing was launched"
expect_exit 1 full flyrpc destroy "$id"
expect_text "$err" "VM $id is destroyed"
expect_exit 0 flyrpc status "$id" --json
expect_json '.state == "destroyed"'
stop_node a
