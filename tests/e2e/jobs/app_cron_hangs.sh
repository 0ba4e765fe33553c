#!/bin/bash
# [cron] entries that never end block neither the app's other entries nor other apps on the host.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

start_node a --host --region SIN
use a regions,launch,run,read,destroy
mkdir "$tmp/app"
{
    printf '[processes]\nworker = "sleep 1000"\n[cron]\nshort = "0 3 1 1 * true"\n'
    printf 'stuck%s = "0 3 1 1 * exec sleep 1000"\n' 1 2 3 4
} >"$tmp/app/fly.toml"
for app in one two good; do
    expect_exit 0 flyrpc deploy "$tmp/app" --name "$app" --region SIN --memory 256MB --disk 50MB
done
put() { flyrpc work put "flylight.cron.admin.$1" --data "${@:2}"; }
hang() { for _ in {1..8}; do expect_exit 0 put "$@"; done; }
began() { [ "$(flyrpc logs "$1" 2>"$err" </dev/null | grep -c 'cron stuck')" -eq "$2" ]; }

step "an entry with eight stuck runs is skipped, and the app's other entries run"
hang one stuck1
expect_exit 1 put one stuck1 --wait --timeout 60s
expect_text "$err" "skipped: 8 earlier runs of 'stuck1'"
expect_exit 0 put one short --wait --timeout 60s

step "two apps take all of the host's shared runs, and a third app's entry still runs"
for entry in 1 2 3 4; do
    [ "$entry" = 1 ] || hang one "stuck$entry"
    hang two "stuck$entry"
done
wait_for 60 "the first app's runs" began one 32
wait_for 60 "the second app's runs" began two 32
expect_exit 0 put good short --wait --timeout 60s

step "a restart ends the stuck runs, and the app's entries run again"
expect_exit 0 flyrpc restart one
expect_exit 0 put one short --wait --timeout 60s

step "an app with stuck runs is destroyed, and only its plans end"
expect_exit 0 flyrpc apps destroy two
expect_exit 0 flyrpc work cron --json
expect_json 'length == 10 and all(.queue != "flylight.cron.admin.two")'
stop_node a
