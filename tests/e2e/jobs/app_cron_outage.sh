#!/bin/bash
# Another slice takes over the [cron] plans of an unreachable slice, and no plan exists twice when the slice returns.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

manifest() { printf '[processes]\nworker = "sleep 1000"\n[cron]\nsay = "%s true"\n' "$1" >"$tmp/app/fly.toml"; }
deploy() { flyrpc deploy "$tmp/app" --memory 64MB --disk 10MB --region SIN --name "$@"; }
# Lists the reachable slices' plans, and compares their apps and times.
plans_are() {
    flyrpc work cron --json >"$out" 2>"$err" </dev/null || [ $? -eq 75 ] || return 1
    jq -e "map((.queue | ltrimstr(\"flylight.cron.admin.\")) + \" \" + .times) | sort == ($1 | sort)" "$out" >/dev/null
}
in_slice_two() {
    expect_exit 0 flyrpc work stats --json
    jq -e "any(.queue == \"flylight.cron.admin.$1\" and .slice == \"$(ls "$tmp/two/state/slices")\")" "$out" >/dev/null
}
# Creates queues until one is in the second node's slice, and deploys that queue's app. Sets `app`.
deploy_to_two() {
    local i
    for i in {1..30}; do
        app=$1-$i
        expect_exit 0 flyrpc work set "flylight.cron.admin.$app" --attempts 2
        if in_slice_two "$app"; then
            expect_exit 0 deploy "$app"
            return
        fi
    done
    fail "no queue was created in the second slice"
}
queues_answer() { flyrpc work cron --json >/dev/null 2>&1; }

printf 'name,region,cores,memory_bytes\nother,DEN,1,1000000000\n' >"$tmp/machines.csv"
cluster_init one --region SIN
start_member one --host --host-cores 8
use_edges regions,launch,run,read,destroy,exec one
mkdir "$tmp/app"
cluster_join two
start_member two --machines "$tmp/machines.csv"
wait_for 30 "both nodes" members_are alive one two
wait_for 30 "both slices" queues_answer
manifest @daily
deploy_to_two kept
kept=$app
deploy_to_two changed
changed=$app
deploy_to_two gone
gone=$app

step "the reachable slice takes over the plans, and follows deploys"
kill9_node two
wait_for 30 "the node to be dead" members_are dead two
manifest @monthly
expect_exit 0 deploy "$changed"
expect_exit 0 deploy new
expect_exit 0 flyrpc apps destroy "$gone"
expected="[\"$kept @daily\", \"$changed @monthly\", \"new @monthly\"]"
wait_for 60 "the takeover" plans_are "$expected"
expect_exit 0 flyrpc work put "flylight.cron.admin.$kept" --data say --wait --timeout 60s
expect_exit 0 flyrpc work cron "flylight.cron.admin.$kept" --json
ran_last=$(json_get '.[0].id')

step "the slice returns with outdated plans, and each app keeps one current plan"
start_member two --machines "$tmp/machines.csv"
wait_for 60 "both slices" queues_answer
wait_for 60 "the duplicates to go" plans_are "$expected"
expect_json "any(.id == \"$ran_last\")"
for app in "$kept" "$changed"; do
    expect_exit 0 flyrpc work put "flylight.cron.admin.$app" --data say --wait --timeout 60s
done
stop_node two
stop_node one
