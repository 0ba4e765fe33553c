#!/bin/bash
# While a host is shut down, each list that could have its entries names it, in the command and over HTTP.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/dash.sh"

has_host() { flyrpc machines --json 2>/dev/null </dev/null | jq -e 'any(.programs)' >/dev/null; }
has_workers() { run flyrpc work workers --json && jq -e "length == $1" "$out" >/dev/null; }
has_left() { run flyrpc volume list && grep -q 'storeroom .* is not running' "$err"; }
# names_host CODE COMMAND...
names_host() {
    expect_exit "$1" flyrpc "${@:2}"
    expect_text "$err" storeroom
}

free_port
dash_url=http://127.0.0.1:$port
cluster_init front --region SIN --roles-for-join peer
start_member front --http "${dash_url#http://}"
cluster_join storeroom --roles peer --region SIN
start_member storeroom --host --vm-ports "$vm_ports"
use_edges regions,launch,run,read,destroy,exec,watch,admin front
wait_for 60 "the host" has_host
mkdir "$tmp/app"
echo 'worker: exec sleep 100000' >"$tmp/app/Procfile"
expect_exit 0 flyrpc deploy "$tmp/app" --name gone --volume left:/srv:20MB --min-uptime 1s
expect_exit 0 flyrpc apps destroy gone
expect_exit 0 flyrpc deploy "$tmp/app" --name kept --secret KEY=value --min-uptime 1s
expect_exit 0 flyrpc apps stop kept

step "a worker is listed while it waits, and no longer"
flyrpc work run idle -- cat >"$tmp/worker.log" 2>&1 </dev/null &
worker=$!
wait_for 30 "the worker" has_workers 1
kill -KILL "$worker"
wait_for 30 "the worker to be gone" has_workers 0

step "a complete list names nobody"
for path in trash volumes build-caches work jobs workers; do
    dash GET "/v1/$path"
    expect_json '.absent == [] and .unreachable == []'
done

step "the host is shut down"
stop_node storeroom
wait_for 60 "the edge to notice" has_left
names_host 0 trash list
names_host 0 trash empty --yes
names_host 75 trash restore gone
names_host 0 images
names_host 0 images cache
names_host 75 releases kept
for list in stats dead workers; do
    names_host 75 work "$list"
done
run flyrpc logs kept
expect_text "$err" storeroom
for path in trash volumes build-caches work jobs workers; do
    dash GET "/v1/$path"
    expect_json '.absent | map(.node) == ["storeroom"]'
done
for path in logs metrics 'releases?partial=true' config; do
    dash GET "/v1/apps/kept/$path"
    expect_text "$out" storeroom
done

step "a deploy does not go on without the secrets that only this host has"
names_host 75 deploy "$tmp/app" --name kept
expect_text "$err" "may have the app's settings and secrets"
stop_node front
