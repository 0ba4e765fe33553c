#!/bin/bash
# The HTTP API's terminal, backups and invites.
# Labels: slow
# shellcheck disable=SC2016,SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/run.sh"
needs restic

has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
terminal() { expect_exit 0 python3 -B "$root/tests/e2e/lib/terminal.py" "$dash_url" "$vm" "$@"; }
holds() { [ "$(flyrpc exec "$1" -- cat /data/note 2>/dev/null </dev/null)" = "$2" ]; }
job_ended() { dash GET "$1" && http_is 200 && jq -e .ended "$out" >/dev/null; }
# job METHOD PATH [BODY] - runs a backup job; $out has its end
job() {
    dash "$1" "/v1/backups$2" ${3:+--data "$3"}
    http_is 200
    wait_for 120 "the job" job_ended "/v1/backups/jobs/$(json_get .id)?node=$(json_get .node)"
}

step "an app with a volume"
free_port
dash_url=http://127.0.0.1:$port
cluster_init a --region SIN
start_member a --host --http "${dash_url#http://}"
use_edges regions,launch,run,read,destroy,exec,watch,admin a
wait_for 30 "the host" has_host
mkdir "$tmp/notes"
echo 'worker: exec sleep 100000' >"$tmp/notes/Procfile"
expect_exit 0 flyrpc deploy "$tmp/notes" --volume text:/data:20MB
expect_exit 0 flyrpc exec notes -- sh -c 'echo first >/data/note'
wait_for 30 "the dashboard" dash_answers
dash GET /v1/apps/notes
vm=$(json_get '.replicas[0].id')

step "a terminal: sizes, the exit code, both windows, refusals, a disconnect and a sign-out"
terminal session flow refusals endings

step "a setup keeps what it does not mention, and never returns the password"
expect_exit 0 python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/repository" staple
job PUT "" "{\"repository\":\"$tmp/repository\",\"password\":\"staple\",\"keep_daily\":9}"
expect_json '.exit_code == 0 and (tostring | contains("staple") | not)'
job PUT "" '{"keep_last":5}'
dash GET /v1/backups
expect_json '.enabled and .settings.interval_s == 86400 and .settings.keep == {last: 5, daily: 9, weekly: 4, monthly: 6}'
expect_json 'tostring | contains("staple") | not'
dash PUT /v1/backups --data '{"keep_last":0}'
http_error 400 INVALID_ARGUMENT

step "a restore overwrites only when it is told to, and a copy leaves the app alone"
job POST ""
backup=$(json_get .result.backup)
job POST /list
expect_json '[.result.backups[].id] == [$id]' --arg id "$backup"
expect_exit 0 flyrpc exec notes -- sh -c 'echo second >/data/note'
dash POST /v1/backups/restore --data '{"overwrite":true}'
http_error 400 INVALID_ARGUMENT
job POST /restore '{"app":"notes"}'
expect_json '.exit_code != 0 and (tostring | contains("In place") and (contains("--yes") | not))'
job POST /restore '{"app":"notes","overwrite":true,"dry_run":true}'
expect_json '.exit_code == 0 and (.result.existing | length) == 2'
job POST /restore '{"app":"notes"}'
expect_json '.exit_code == 1 and .result.error.code == "ALREADY_EXISTS"'
job POST /restore "{\"app\":\"notes\",\"as\":\"copy\",\"from\":\"$backup\"}"
expect_json '.exit_code == 0'
wait_for 60 "the copy's data" holds copy first
holds notes second || fail "the original has lost its data"
job DELETE ""
dash GET /v1/backups
expect_json '.enabled == false'
expect_exit 0 flyrpc apps destroy copy

step "an invite grants no admin scope by default"
dash POST /v1/invites --data '{"subject":"bob"}'
expect_json '.subject == "bob" and (.scope | contains("exec") and (contains("admin") | not))'
call POST /v1/login --data "{\"invite\":\"$(json_get .invite)\"}"
http_is 200

step "a node stops with an open terminal"
TERMINAL_NODE=${node_pid[a]} terminal stop
wait_for 30 "the node to stop" node_stopped a
node_ended a
expect_equal "$code" 0 "the node's exit code"
