#!/bin/bash
# Commands give complete results while the slices move into etcd and back.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"

slices_are() { fly store --json 2>"$err" </dev/null | jq -e "all(.slices[]; .together == $1)" &>/dev/null; }

repeat() {
    local said
    local -x FLYRPC_TIMEOUT=30s # as in expect_exit
    until [ -e "$tmp/stop" ]; do
        said=$(fly "$@" 2>&1 >/dev/null </dev/null) || echo "$*: exit code $?: $said" >>"$tmp/failures"
        echo >>"$tmp/runs"
    done
}

step "three hosts with an app"
with_etcd
app_hosts_up 3
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,run,exec,read,destroy,watch,admin
expect_exit 0 fly login "$(cat "$out")"
mkdir "$tmp/site"
echo hello >"$tmp/site/index.html"
expect_exit 0 fly deploy "$tmp/site" --count 3

step "the slices move five times under reads"
: >"$tmp/failures"
readers=()
for command in "volume list" apps list "logs site" machines; do
    # shellcheck disable=SC2086
    repeat $command &
    readers+=($!)
done
for move in together=true local=false together=true local=false together=true; do
    expect_exit 0 fly store "${move%=*}"
    wait_for 180 "the move" slices_are "${move#*=}"
done
touch "$tmp/stop"
wait "${readers[@]}"
[ -s "$tmp/runs" ] || fail "no command ran"
expect_equal "$(sort "$tmp/failures" | uniq -c)" "" "the failures of $(wc -l <"$tmp/runs") commands"
