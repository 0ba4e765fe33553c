#!/bin/bash
# An app with a volume returns to a good release: by rollback, after a hangup or a killed client, and when two deploys
# compete.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/run.sh"

app=$tmp/db
deploy() { expect_exit 0 flyrpc deploy "$app" "$@"; }
inside() { expect_exit 0 flyrpc exec db -- sh -c "$1"; }
has_logged() { flyrpc logs db 2>/dev/null | grep -q "$1"; }
# hang WORD [WRAPPER] - deploys in the background a release that is not healthy until /data/WORD exists
hang() {
    env --default-signal=HUP "${@:2}" flyrpc deploy "$app" -- \
        sh -c "echo $1; until [ -e /data/$1 ]; do sleep 0.1; done; exec python3 -m http.server 8080" >"$tmp/said" 2>&1 &
    client=$!
    wait_for 60 "the release to start" has_logged "$1"
}
client_exits() {
    local code=0
    wait "$client" || code=$?
    expect_equal "$code" "$1" "the exit code after: $(cat "$tmp/said")"
}

cluster_init one --region SIN
start_member one --host --host-cores 8
use_edges regions,launch,run,read,destroy,exec one
mkdir "$app"
echo 'web: python3 -m http.server 8080' >"$app/Procfile"
echo good >"$app/version"

step "a plan shows new volumes and links, and warns about a link without a target"
deploy --plan --volume data:/data --link cache:6379
expect_text "$out" "data:/data"
expect_text "$out" "cache:6379"
expect_text "$err" "no VM is named cache"

step "a rollback skips changes of secrets and size, or refuses"
deploy --memory 100MB --disk 20MB --volume data:/data:10MB --stop-timeout 1s
inside 'touch /data/row'
expect_exit 0 flyrpc stop db --wait
expect_exit 0 flyrpc secrets set db KEY=1
expect_text "$err" "this command starts it"
expect_exit 64 flyrpc rollback db
echo bad >"$app/version"
deploy
expect_exit 0 flyrpc scale db --memory 120MB
expect_exit 0 flyrpc rollback db
inside 'grep good version'

step "changes of settings evict no code, and a rollback undoes a mistyped volume"
deploy --env A=1
deploy --env A=2
deploy --volume dtaa:/data:10MB
expect_text "$err" "flyrpc rollback db"
expect_exit 0 flyrpc releases db --json
expect_json 'map(.release) == [8, 7, 6, 5]'
expect_exit 0 flyrpc rollback db 5
inside 'grep good version && test -e /data/row'

step "a hangup undoes the deploy"
hang hangup
kill -HUP "$client"
wait_for 30 "the undo" grep -q undoing "$tmp/said"
kill -HUP "$client" 2>/dev/null || true
client_exits 130
expect_text "$tmp/said" "stopped and restarted"
inside 'grep good version'

step "a killed client's release is neither inherited nor restored"
hang killed
kill -KILL "$client"
client_exits 137
deploy --plan
refuse_text "$out" killed
expect_exit 1 flyrpc deploy "$app" -- false
expect_text "$err" "release 9 has 1 healthy"

step "a deploy whose replica another deploy replaces exits 75"
hang overtaken
deploy
client_exits 75
expect_text "$tmp/said" "another command"

step "so does a deploy that finds the volume taken"
deploy --stop-timeout 60s -- sh -c 'trap "echo stopping" TERM; python3 -m http.server 8080 &
    until rm /data/exit 2>/dev/null; do sleep 0.1; done'
flyrpc deploy "$app" --unset command --env WHO=loser >"$tmp/said" 2>&1 &
client=$!
wait_for 60 "the stop" grep -q "to stop" "$tmp/said"
kill -STOP "$client"
inside 'touch /data/exit'
deploy --unset command --stop-timeout 1s --env WHO=winner
kill -CONT "$client"
client_exits 75
expect_text "$tmp/said" "another command"
refuse_text "$tmp/said" "starting release"
expect_exit 0 flyrpc run db -- printenv WHO
expect_text "$out" winner

step "under nohup, a deploy continues"
hang nohup nohup
kill -HUP "$client"
inside 'touch /data/nohup'
client_exits 0
expect_exit 0 flyrpc apps destroy db
