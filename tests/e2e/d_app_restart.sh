#!/bin/bash
# A restart of an app waits for each replica to stop, and leaves the other replicas running meanwhile.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/run.sh"

cluster_init one --region SIN
start_member one --host --host-cores 8
use_edges regions,launch,run,read,destroy,exec one
mkdir "$tmp/app"
echo 'worker: sh work.sh' >"$tmp/app/Procfile"
cat >"$tmp/app/work.sh" <<'SH'
trap 'until [ -e /data/go ]; do sleep 0.1; done; exit' TERM
touch /tmp/ready
while :; do sleep 1; done
SH
expect_exit 0 flyrpc deploy "$tmp/app" --count 2 --memory 64MB --disk 10MB --stop-timeout 10m
for id in $(flyrpc list --name app --json | jq -r '.[].id'); do
    wait_for 60 "the signal handler" flyrpc exec "$id" -- test -e /tmp/ready </dev/null
done

flyrpc restart app >"$tmp/restart" 2>&1 </dev/null &
restart=$!
wait_for 90 "progress" grep -q "waiting for replica" "$tmp/restart"
expect_exit 0 flyrpc list --name app --json
expect_json 'map(.state) | sort == ["creating", "started"]'
for id in $(json_get 'sort_by(.state) | reverse | .[].id'); do
    run flyrpc exec "$id" -- touch /data/go
done
wait "$restart" || fail "the restart failed: $(cat "$tmp/restart")"
expect_exit 0 flyrpc list --name app --json
expect_json 'map(.state) == ["started", "started"]'

step "--wait returns when the VM has stopped or started, or at --timeout"
expect_exit 0 flyrpc stop "$id" --wait --json
expect_json '.state == "stopped"'
for verb in start restart; do
    expect_exit 0 flyrpc "$verb" "$id" --wait --json
    expect_json '.state == "started"'
done
expect_exit 0 flyrpc exec "$id" -- sh -c 'until [ -e /tmp/ready ]; do sleep 0.1; done; rm /data/go'
expect_exit 75 flyrpc stop "$id" --wait --timeout 2s
run flyrpc exec "$id" -- touch /data/go
expect_exit 0 flyrpc stop "$id" --wait
stop_node one
