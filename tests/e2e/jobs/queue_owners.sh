#!/bin/bash
# jobs/queue_owners.sh - only the owner or an admin changes a cron schedule or an app's queue.
# shellcheck disable=SC2016
. "$(dirname "$0")/../lib/lib.sh"

free_port
http=127.0.0.1:$port
start_node a --http "$http"
use a run,read,admin
token() { flyrpc token create --state "$tmp/a/state" --subject "$1" --scope run,read; }
ada=$(token ada) bob=$(token bob)
allowed() { FLYRPC_TOKEN=$ada expect_exit 0 flyrpc work "$@"; }
denied() {
    FLYRPC_TOKEN=$bob expect_exit 77 flyrpc work "$@"
    expect_text "$err" "belongs to ada"
}
forbidden() { # METHOD PATH
    expect_equal "$(curl -sS -X "$1" -H "Authorization: Bearer $bob" -o /dev/null -w '%{http_code}' \
        "http://$http/v1/work/$2")" 403 "$1 $2"
}

step "another user neither replaces nor cancels a schedule"
allowed cron reports yearly '0 3 1 1 *'
plan=$(cat "$out")
denied cron reports yearly @daily
denied cancel "$plan"
forbidden POST 'reports?plan=yearly&times=@daily'
forbidden DELETE "$plan"
allowed cron --json
expect_json 'map(.times) == ["0 3 1 1 *"]'

step "the destroy policy says who cancels a job, and the job names that user"
# cancelled_by USER
cancelled_by() {
    allowed list reports --json
    expect_json 'map(select(.id == $id).error) == ["it was cancelled by " + $user]' --arg id "$job" --arg user "$1"
}
allowed put reports --data x
job=$(cat "$out")
denied cancel "$job"
forbidden DELETE "$job"
allowed cancel "$job"
cancelled_by ada
allowed retry "$job"
expect_exit 0 flyrpc work cancel "$job"
allowed retry "$job"
expect_exit 0 flyrpc cluster destroy-policy everyone
FLYRPC_TOKEN=$bob expect_exit 0 flyrpc work cancel "$job"
stop_node a
start_node a --http "$http"
use a run,read,admin
cancelled_by bob

step "ordinary queues stay shared"
FLYRPC_TOKEN=$bob expect_exit 0 flyrpc work cron reports other @monthly
expect_exit 0 flyrpc work cancel "$(cat "$out")"

step "a schedule keeps its owner when an admin changes it"
expect_exit 0 flyrpc work cron reports yearly @monthly
allowed cancel "$(cat "$out")"

step "another user changes nothing in an app's queues"
for queue in flylight.cron.ada.shop flylight.run.ada.shop; do
    allowed put "$queue" --data x
    job=$(cat "$out")
    denied put "$queue" --data x
    denied set "$queue" --max 1
    denied cron "$queue" extra @daily
    denied run "$queue" --once -- cat
    denied cancel "$job"
    forbidden POST "$queue/lease"
    expect_exit 0 flyrpc work cancel "$job"
    denied retry "$job"
    allowed retry "$job"
done
