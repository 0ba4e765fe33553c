#!/bin/bash
# Three nodes without the app platform form a cluster, look up candidates, launch VMs, report their events and
# serve the HTTP API.
. "$(dirname "$0")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"

ln -s "$FLY_BIN/fly_core_node" "$tmp/tools/flynode"
machines=$tmp/machines.csv
printf '%s\n' name,region,address,cores,memory_bytes m{1,2,3},SIN,,2,8000000000 >"$machines"

step "the nodes find each other"
cluster_init p1
free_port
dash_url=http://127.0.0.1:$port
start_member p1 --machines "$machines" --share 1/3 --roles peer,edge,dash --http "${dash_url#http://}"
for i in 2 3; do
    cluster_join "p$i"
    start_member "p$i" --machines "$machines" --share "$i/3"
done
use_edges regions,launch,run,read,watch p3
wait_for 20 "all members" members_are alive p1 p2 p3
wait_for 20 "all machines" adds_up "$machines"
expect_exit 0 flyrpc candidates --cores 2 --memory 1 --json
expect_json '[.candidates[].machine] | sort == ["m1", "m2", "m3"]'

step "a watcher sees a launch on each peer"
flyrpc watch --members --json >"$tmp/events" 2>"$tmp/watch.err" &
wait_for 20 "the watch to begin" test -s "$tmp/events"
for i in 1 2 3; do
    expect_exit 0 flyrpc launch --candidates "m$i" --cores 2 --memory 1 --json
    wait_for 20 "the event of the VM on m$i" grep -q "$(json_get .id)" "$tmp/events"
done

step "the dashboard has the cluster's routes, and says why it lacks the platform's"
expect_exit 0 curl -fsS "$dash_url/"
expect_text "$out" "<!doctype html>"
dash GET /v1/vms
expect_json '.vms | length == 3'
dash POST /v1/vms --json '{"region": "SIN", "cores": 1, "memory": 1000000}'
http_error 409 REGION_FULL
for path in apps backups domains; do # without `dash`, because openapi.json describes flynode
    expect_exit 0 curl -sS -H "Authorization: Bearer $FLYRPC_TOKEN" "$dash_url/v1/$path"
    expect_json '.error | .code == "NOT_FOUND" and (.message | contains("without the app platform"))'
done

step "the nodes refuse the platform's calls, and stop cleanly"
run flyrpc launch --region SIN --cores 1 --memory 1 -- /bin/true
expect_text "$err" "does not support this request"
for i in 1 2 3; do
    stop_node "p$i"
done
