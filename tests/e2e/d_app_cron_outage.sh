#!/bin/bash
# An app's [cron] can be deployed while a slice is unreachable, and no entry exists twice afterwards.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/run.sh"

manifest() { printf '[processes]\nworker = "sleep 1000"\n[cron]\nsay = "%s true"\n' "$1" >"$tmp/app/fly.toml"; }
deploy() { flyrpc deploy "$tmp/app" --memory 64MB --disk 10MB --region SIN --name "$@"; }
times_are() {
    expect_exit 0 flyrpc work cron "flylight.cron.admin.$1" --json
    expect_json "map(.times) == [\"$2\"]"
}
queues_answer() { flyrpc work cron --json >/dev/null 2>&1; }

printf 'name,region,cores,memory_bytes\nother,DEN,1,1000000000\n' >"$tmp/machines.csv"
cluster_init one --region SIN
start_member one --host --host-cores 8
use_edges regions,launch,run,read,destroy,exec one
mkdir "$tmp/app"
manifest @daily
expect_exit 0 deploy old
cluster_join two
start_member two --machines "$tmp/machines.csv"
wait_for 30 "both nodes" members_are alive one two

step "a schedule in the reachable slice changes and runs; the deploy reports the other slice"
stop_node two
manifest @monthly
expect_exit 75 deploy old
times_are old @monthly
expect_exit 0 flyrpc work put flylight.cron.admin.old --data say --wait --timeout 60s

step "a new app runs, whichever slice its schedule belongs to"
expect_exit 75 deploy new
run flyrpc list --name new --region SIN --json
expect_json 'map(.state) == ["started"]'

step "the next deploy leaves one schedule for each app"
start_member two --machines "$tmp/machines.csv"
wait_for 60 "both slices" queues_answer
for name in old new; do
    expect_exit 0 deploy "$name"
    times_are "$name" @monthly
done
stop_node two
stop_node one
