#!/bin/bash
# A restart of an app waits for each replica to stop, and leaves the other replicas running meanwhile.
# Stop, start, share and destroy change the app's record, and the status commands show the result.
# Labels: cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

cluster_init one --region SIN
start_member one --host --host-cores 8
use_edges regions,launch,run,read,destroy,exec,watch one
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

step "doctor and apps report the replica that is missing"
app_is() { flyrpc apps --json >"$out" 2>"$err" && jq -e ".[0] | $1" "$out" >/dev/null; }
wait_for 30 "a degraded app" app_is '.state == "degraded" and .desired == 2 and .healthy == 1 and .cause != null'
expect_exit 1 flyrpc doctor
expect_text "$out" "app has 1 of 2 replicas healthy"

step "an app stays stopped until it is started"
expect_exit 0 flyrpc stop app --wait --json
expect_json '.app | .state == "stopped" and .stopped and .desired == 0'
expect_exit 0 flyrpc ps app --json
expect_json 'map(.state) == ["stopped", "stopped"]'
run flyrpc doctor --json
expect_json 'map(select(.about == "apps") | .ok) == [true]'
# as after a reboot of the host
keeper=$(cat "$(vms_of one)/$id/lock")
kill -KILL "$keeper"
wait_for 30 "the keeper to end" flock -n "$(vms_of one)/$id/lock" true
expect_exit 0 flyrpc logs "$id"
expect_text "$out" "fly stopped"
expect_exit 0 flyrpc logs app --lines 1
expect_equal "$(wc -l <"$out")" 2 "the last lines of the stopped replicas"
expect_exit 0 flyrpc start app --wait --json
expect_json '.app | .state == "running" and .healthy == 2'

step "a destroyed replica is replaced"
expect_exit 0 flyrpc destroy "$id"
expect_text "$err" "the cluster replaces it"
wait_for 60 "the replacement" app_is '.healthy == 2 and .settled'
expect_exit 0 flyrpc apps show app --json
expect_json '(.replicas | length == 2 and all(.id != $id)) and .processes[0].healthy == 2' --arg id "$id"
expect_exit 0 flyrpc history app
expect_text "$out" "deployed release 1"
expect_text "$out" "replica removed"
expect_exit 0 flyrpc history --type app_stopped --json
expect_json 'map([.app, .by]) == [["app", "admin"]]'

step "a collaborator may start the app, but not share or destroy it"
bob=$(flyrpc token create --state "$tmp/one/state" --subject bob --scope launch,run,read,destroy)
FLYRPC_TOKEN=$bob expect_exit 77 flyrpc start app
expect_exit 0 flyrpc apps share app bob ci --json
expect_json '.collaborators | sort == ["bob", "ci"]'
FLYRPC_TOKEN=$bob expect_exit 0 flyrpc start app
FLYRPC_TOKEN=$bob expect_exit 77 flyrpc apps unshare app ci
FLYRPC_TOKEN=$bob expect_exit 77 flyrpc apps destroy app
expect_exit 0 flyrpc apps unshare app bob
expect_exit 0 flyrpc apps share app --json
expect_json '.collaborators == ["ci"]'

step "an app without replicas is listed until it is destroyed"
for id in $(flyrpc ps app --json | jq -r '.[].id'); do
    expect_exit 0 flyrpc exec "$id" -- touch /data/go
done
expect_exit 0 flyrpc scale app 0
app_is '.desired == 0 and .copies == 0' || fail "the app is not listed: $(cat "$out")"
expect_exit 1 flyrpc restart app
destroyer=$(flyrpc token create --state "$tmp/one/state" --subject admin --scope read,destroy)
FLYRPC_TOKEN=$destroyer expect_exit 0 flyrpc apps destroy app
expect_exit 1 flyrpc apps show app
expect_exit 0 flyrpc history app --json
expect_json '.[0].type == "app_destroyed"'
stop_node one
