#!/bin/bash
# `logs APP` and `exec APP` with two processes, through an edge that is not the host. A follower prints every line
# once, across deploys, scaling to zero and a restart of the edge. The logs of destroyed replicas stay readable.
# Labels: slow no-asan cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

app=$tmp/shop
# release WORD - each replica counts ten times a second, and prints one more line when it is stopped
release() {
    cat >"$app/count.sh" <<SH
trap 'echo "last words of $1"; exit' TERM
echo "\$1 begins $1"
i=0; while :; do echo "count \$FLY_VM \$((i += 1))"; sleep 0.1; done
SH
}
as() { FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/host/state" --subject "$1" --scope read,run) flyrpc "${@:2}"; }
followed() { [ -e "$tmp/followed" ] && [ "$(grep -c "$1" "$tmp/followed")" -ge "$2" ]; }
retained() { [ "$(find "$tmp/host/state/logs" -name replica | wc -l)" -eq "$1" ]; }

step "an app with one replica"
cluster_init host --region SIN
start_member host --host --host-cores 12
cluster_join edge --roles edge
start_member edge --roles edge
use_edges regions,launch,run,read,destroy,exec edge
wait_for 30 "the host" sh -c 'flyrpc machines --json | jq -e "length == 1" >/dev/null'
mkdir "$app"
echo 'worker: sh count.sh worker' >"$app/Procfile"
release one
expect_exit 0 flyrpc deploy "$app" --memory 64MB --disk 20MB --env WORD=hush
expect_exit 0 flyrpc ps shop --json
first=$(json_get '.[0].id')

step "exec has the app's directory, variables and PATH, also by VM id"
# shellcheck disable=SC2016
show='echo "$PWD $HOME $WORD $PATH $1"'
expect_exit 0 flyrpc run shop -- sh -c "$show" sh 'a  "b"'
like_run=$(cat "$out")
for target in shop "$first"; do
    expect_exit 0 flyrpc exec "$target" -- sh -c "$show" sh 'a  "b"'
    expect_equal "$(cat "$out")" "$like_run" "the environment of exec"
done
expect_exit 127 flyrpc exec shop -- no-such-program

step "the log of a replaced replica is readable by its id, with its last lines"
flyrpc logs "$first" -f >"$tmp/followed" 2>"$tmp/follower.err" </dev/null &
follower=$!
wait_for 30 "the follower" followed 'begins one' 1
release two
expect_exit 0 flyrpc deploy "$app"
wait "$follower" || fail "logs -f ended with $?: $(cat "$tmp/follower.err")"
expect_text "$tmp/followed" "last words of one"
wait_for 30 "the log to be retained" retained 1
expect_exit 0 flyrpc logs "$first"
cmp "$out" "$tmp/followed" || fail "the follower printed other lines"
expect_exit 0 flyrpc logs "$first" --lines 2
expect_equal "$(cat "$out")" "$(tail -n 2 "$tmp/followed")" "the last lines"

step "another user can neither read, list nor delete it"
expect_exit 77 as eve logs "$first"
expect_exit 77 as eve logs "$first" --delete
expect_exit 77 as eve rpc call fly.v1.AppLogs/Retained '{"app":"shop","owner":"admin"}'
expect_exit 0 flyrpc rpc call --json fly.v1.AppLogs/Retained '{"app":"shop"}'
expect_json "(.logs | length) == 1 and .logs[0].vm == \"$first\" and .logs[0].release == 1"

step "it stays readable after a restart, and when the slice no longer knows the VM"
stop_node host
[ "${first:0:1}" = 7 ] && unknown=6${first:1} || unknown=7${first:1}
mv "$tmp/host/state/logs/$first" "$tmp/host/state/logs/$unknown"
start_member host --host --host-cores 12
wait_for 30 "the log" flyrpc logs "$unknown" >"$out" 2>"$err"
expect_text "$out" "last words of one"
expect_exit 1 flyrpc status "$unknown"
expect_exit 77 as eve logs "$unknown"
expect_exit 0 flyrpc logs "$unknown" --delete
expect_exit 1 flyrpc logs "$unknown"
wait_for 30 "the log to be deleted" retained 0

step "exec chooses a replica of the main process, or of another"
printf '%s\n' 'worker: sh count.sh worker' 'clock: sh count.sh clock' >"$app/Procfile"
release three
expect_exit 0 flyrpc deploy "$app"
both_began() { flyrpc logs shop --json >"$tmp/lines" 2>"$err" && [ "$(grep -c 'begins three' "$tmp/lines")" -eq 2 ]; }
wait_for 30 "the first line of each process" both_began
for process in worker clock; do
    [ "$process" = worker ] && option=() || option=(--process "$process")
    expect_exit 0 flyrpc exec shop "${option[@]}" -- printenv FLY_VM
    expect_equal "$(cat "$out")" "$(jq -r "select(.text == \"$process begins three\") | .vm" "$tmp/lines")" "its VM"
done
expect_exit 64 flyrpc exec shop --process nope -- true
expect_text "$err" "worker, clock"
jq -r .time "$tmp/lines" | sort -c || fail "the lines are not in order of time"
expect_exit 0 flyrpc logs shop --process clock
refuse_text "$out" "worker begins"

step "a follower continues across a deploy, a restart of the edge, and scaling to zero"
rm "$tmp/followed"
flyrpc logs shop -f --json >"$tmp/followed" 2>"$tmp/follower.err" </dev/null &
follower=$!
wait_for 30 "the follower" followed 'begins three' 2
echo 'release: echo migrating' >>"$app/Procfile"
release four
expect_exit 0 flyrpc deploy "$app"
stop_node edge
start_member edge --roles edge
wait_for 30 "the signal handlers" followed 'begins four' 2
expect_exit 0 flyrpc scale shop worker=0 clock=0
wait_for 30 "the last lines" followed 'last words of four' 2
expect_exit 1 flyrpc exec shop -- true
expect_text "$err" "no running replica"
expect_exit 0 flyrpc logs shop
expect_text "$out" "last words of four"
refuse_text "$out" three
expect_exit 0 flyrpc scale shop worker=2
wait_for 30 "the new replicas" followed 'worker begins four' 3

step "a failed release keeps its log"
echo 'echo the-error; exit 3' >"$app/count.sh"
expect_exit 1 flyrpc deploy "$app" --min-uptime 1m
expect_text "$err" the-error
expect_exit 0 flyrpc logs shop --release 5
expect_text "$out" the-error
expect_text "$out" migrating
refuse_text "$out" four
expect_exit 1 flyrpc logs shop --release 99

step "the log of a failed release command is readable as soon as the deploy returns"
printf '%s\n' 'worker: sh count.sh worker' 'release: echo bad-migration; exit 3' >"$app/Procfile"
expect_exit 1 flyrpc deploy "$app"
expect_exit 0 flyrpc logs shop --release 6
expect_text "$out" bad-migration

step "a collaborator reads such logs, for as long as the app is shared"
expect_exit 77 as eve logs shop --release 5
expect_text "$err" "flyrpc apps share"
expect_exit 0 flyrpc apps share shop eve
wait_for 30 "access for eve" as eve logs shop --release 5 >"$out" 2>"$err"
expect_text "$out" the-error
expect_exit 77 as eve logs shop --release 5 --delete
expect_exit 0 as eve history shop # without the scope watch
expect_text "$out" "release 6 failed"
expect_text "$err" "scope watch"
expect_exit 0 flyrpc apps unshare shop eve
expect_exit 77 as eve rpc call fly.v1.AppLogs/Retained '{"app":"shop","owner":"admin"}'
expect_exit 77 as eve logs shop --release 5

step "the follower ends with the app, and has printed every line once"
expect_exit 0 flyrpc apps destroy shop
wait "$follower" || fail "logs -f ended with $?: $(cat "$tmp/follower.err")"
wait_for 30 "the VMs to be removed" nothing_left host
expect_exit 0 flyrpc logs shop --since 1h --json
lines_of() { jq -c 'select(.release >= 3) | [.vm, .next, .text]' "$1" | sort; }
diff <(lines_of "$out") <(lines_of "$tmp/followed") >&2 || fail "the follower printed other lines"
