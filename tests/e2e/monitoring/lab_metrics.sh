#!/bin/bash
# Prometheus gets waiters, waiting time, free devices, and machines that are down or being cleaned.
# Labels: slow cost=10
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"

# metric_is PATTERN COMPARISON - an awk comparison of the one line whose name matches
metric_is() {
    curl -fsS "http://$status/metrics" >"$out" &&
        [ "$(awk "\$1 ~ /^flynode_$1\$/ { print (\$2 $2) }" "$out")" = 1 ]
}
shows() { wait_for 30 "$1 $2" metric_is "$@"; }

printf '%s\n' name,region,cores,memory_gb,devices,clean gpu-1,SIN,8,64,gpu=4, gpu-2,SIN,8,64,gpu=2, pi-1,SIN,4,8,,5m \
    pi-2,SIN,4,8,, >"$file"
free_port
status=127.0.0.1:$port
cluster_init a
start_member a --status "$status"
use_edges regions,launch,read,destroy,watch,admin a
wait_for 60 "the cluster's version" has_usage
expect_exit 0 flyrpc machines apply "$file"
settles 4

step "devices"
expect_exit 0 flyrpc reserve --candidates gpu-1 --device gpu=3 --json
holder=$(json_get .id)
shows 'devices_free.kind="gpu".' '== 3'
expect_exit 0 flyrpc machines cordon gpu-2
shows 'devices_free.kind="gpu".' '== 1'
shows 'devices.kind="gpu".' '== 6'

step "a waiter"
shows waiters '== 0'
flyrpc reserve --device gpu=2 --wait-for-room 5m >"$tmp/waiter" 2>&1 </dev/null &
waiter=$!
shows waiters '== 1'
shows longest_wait_seconds '>= 1'
expect_exit 0 flyrpc destroy "$holder"
expect_end "$waiter" 0
shows waiters '== 0'
shows 'reservation_wait_seconds_count.*' '== 2'

step "a cleaning, and a failed check"
shows machines_cleaning '== 0'
expect_exit 0 flyrpc reserve --candidates pi-1 --ttl 1s
shows machines_cleaning '== 1'
shows machines_down '== 0'
expect_exit 0 flyrpc rpc call fly.v1.Edge/Machines '{"name_prefix": "pi-2"}'
stamp=$(json_get '.machines[0] | .check_stamp // .checkStamp')
expect_exit 0 flyrpc rpc call fly.v1.Tending/Report "{\"results\": [{\"machine\": \"pi-2\", \"stamp\": $stamp}]}"
shows machines_down '== 1'

step "the waiting time"
shows 'reservation_wait_seconds_sum.*' '>= 1'
stop_node a
