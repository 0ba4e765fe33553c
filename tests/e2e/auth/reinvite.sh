#!/bin/bash
# An invite for a removed name must confirm the apps and volumes that the new user gets. Root only.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

free_port
http=127.0.0.1:$port
start_node one --host --region SIN --http "$http"
use one regions,launch,run,exec,read,destroy,watch,admin
# post BODY STATUS
post() {
    expect_equal "$(curl -sS -H "Authorization: Bearer $FLYRPC_TOKEN" --json "$1" -o "$out" -w '%{http_code}' \
        "http://$http/v1/invites")" "$2" "the status"
}
mkdir "$tmp/app"
echo 'worker: sleep 1000' >"$tmp/app/Procfile"
bob=$(flyrpc token create --subject bob --scope regions,launch,run,exec,read,destroy,watch)
FLYRPC_TOKEN=$bob expect_exit 0 flyrpc deploy "$tmp/app" --name diary --volume pages:/data:20MB --stop-timeout 1s

step "a present user gets another device"
expect_exit 0 flyrpc users invite bob

step "a removed one's name needs a confirmation"
expect_exit 0 flyrpc users remove bob
expect_exit 1 flyrpc users invite bob
expect_text "$err" "would get the app diary, the volume pages"
post '{"subject": "bob"}' 409
expect_text "$out" "the app diary"
expect_exit 0 flyrpc users --json
expect_json 'map(select(.name == "bob").invites) == [[]]'
post '{"subject": "bob", "yes": true}' 200
expect_exit 0 flyrpc users invite bob --yes
expect_text "$err" "the new bob gets the app diary"

step "once the new user has signed in, the name is in use again"
mkdir "$tmp/home"
expect_exit 0 env -u FLYRPC_TOKEN -u FLYRPC_EDGE HOME="$tmp/home" XDG_CONFIG_HOME="$tmp/home" flyrpc login "$(cat "$out")"
expect_exit 0 flyrpc users invite bob
