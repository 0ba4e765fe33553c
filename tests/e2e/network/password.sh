#!/bin/bash
# A domain's password closes the app's names and automatic ports, until the owner makes the app public. Root only.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"
. "$root/tests/e2e/lib/patched.sh"
needs setpriv

start() { start_node one --host --region SIN --names "$at" --domain apps.test; }
# status URL [CURL-OPTION...] - for another user of the machine; 000: no response
status() {
    setpriv --reuid 65534 --regid 65534 --clear-groups curl -qs -m 20 --noproxy '*' -o /dev/null -w '%{http_code}' \
        --connect-to ":80:$at" "$@"
}
# answers APP STATUSES - of its three names, its stable port and its host port
answers() {
    local url
    flyrpc apps show "$1" --json >"$tmp/shown" || return
    for url in "$1".{localhost,local,apps.test} $(jq -r '"127.0.0.2:\(.port)",
        (.audiences[] | select(.kind == "host_port").address)' "$tmp/shown"); do
        status "http://$url/"
        echo
    done | xargs >"$out"
    [ "$(cat "$out")" = "$2" ]
}
states() {
    flyrpc apps show "$1" --json >"$out" &&
        jq -e --arg a "$2" '[.audiences[] | select(.kind | test("_port")).audience] == [$a, $a]' "$out" >/dev/null
}
expect_open() {
    wait_for 30 "$1 to be open" answers "$1" "200 200 200 200 200"
    wait_for 30 "the audience of $1" states "$1" everyone
}
expect_closed() {
    wait_for 30 "$1 to be closed" answers "$1" "403 403 403 000 000"
    wait_for 30 "the audience of $1" states "$1" nobody
    expect_json '.port_url == null and (.audiences | all(.kind != "name"))'
    expect_equal "$(status "http://$1.localhost/" --http2-prior-knowledge -X POST)" 403 "a POST over HTTP/2"
    expect_equal "$(status "http://$1.example.org/")" 401 "the domain"
    expect_equal "$(status "http://$1.example.org/" -u admin:open-sesame)" 200 "the domain with the password"
}
protect() {
    echo open-sesame | flyrpc domains add "$1" "$1.example.org" --no-https --password >"$out" 2>"$err" ||
        fail "the password is refused"
}

mkdir "$tmp/site"
echo one >"$tmp/site/index.html"
mkdir "$tmp/bin"
ln -s "$FLY_BIN"/fly* "$tmp/bin"
patch_program flynode # a node runs the programs that are beside its own file
PATH=$tmp/bin:$PATH
start
use one regions,launch,run,exec,read,destroy,watch
expect_exit 0 flyrpc deploy "$tmp/site" --disk 20MB --name shop
expect_exit 0 flyrpc deploy "$tmp/site" --disk 20MB --name relayed --network relayed

step "a password closes the other addresses of its app alone"
protect shop
cp "$err" "$tmp/said"
expect_closed shop
expect_open relayed
expect_text "$tmp/said" "flyrpc apps set shop --public"
refuse_text "$tmp/said" "does not protect"

step "the proxy still uses the host port of a relayed app, also after a deploy and a restart"
protect relayed
expect_closed relayed
echo two >"$tmp/site/index.html"
expect_exit 0 flyrpc deploy "$tmp/site" --name relayed
refuse_text "$err" "warning"
expect_closed relayed
stop_node one
start
expect_closed relayed

step "the owner opens them on purpose"
expect_exit 0 flyrpc apps set shop --public
expect_open shop
expect_exit 0 flyrpc domains show shop.example.org
expect_text "$err" "does not protect shop.local (lan)"
expect_exit 0 flyrpc apps set shop --unset public
expect_closed shop

step "they open again without the password"
expect_exit 0 flyrpc domains add shop shop.example.org --no-password
expect_open shop

step "a password replaces the keepers that are too old to know it, and only those"
# old_keepers APP COUNT - those that record no release stand in for them
old_keepers() {
    local vm count=0
    for vm in $(flyrpc ps "$1" --json | jq -r '.[].id'); do
        [ -n "$(jq -r '.release // ""' "$tmp/one/state/vms/$vm/state.json")" ] || count=$((count + 1))
    done
    [ "$count" = "$2" ]
}
patch_program flykeeper "$own_release" ""
expect_exit 0 flyrpc deploy "$tmp/site" --disk 20MB --name wiki --count 2
expect_exit 0 flyrpc deploy "$tmp/site" --disk 20MB --name open
patch_program flykeeper
old_keepers wiki 2 || fail "the keepers are not old"
protect wiki
wait_for 60 "new keepers" old_keepers wiki 0
wait_for 30 "the closed ports" answers wiki "403 403 403 000 000 000"
old_keepers open 1 || fail "an app without a password was restarted"
