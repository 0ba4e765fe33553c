#!/bin/bash
# A host gets its labels from --host-labels, and a program runs only on a host that matches.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

listed() { run flyrpc machines --where "$1" --json && jq -e "$2" "$out" >/dev/null; }
program() { flyrpc launch --region any --memory 64MB --cores shared --timeout 30s --json "$@" -- sleep 600; }

printf 'name,region,cores,memory_gb,labels\nrow,SIN,8,64,tpu\n' >"$tmp/machines.csv"
cluster_init a --region SIN
expect_exit 64 flynode run --state "$tmp/a/state" --host --host-labels 'a==b'
start_member a --host --machines "$tmp/machines.csv"
cluster_join b --region SIN
take_vm_ports
start_member b --host --host-labels 'ssd gpu=a100' --vm-ports "$vm_ports"
use_edges regions,launch,run,read,destroy a
wait_for 60 "the labelled host" listed gpu 'map([.labels, .programs, .address]) == [[["gpu=a100", "ssd"], true, "127.0.0.2"]]'
host=$(json_get '.[0].name')

step "programs go to the matching host"
expect_exit 0 program --where gpu --count 2 --wait
expect_json '.vms | all(.[]; .machine == $host and .state == "started" and .machine_address == "127.0.0.2")' --arg host "$host"
for vm in $(json_get '.vms[].id'); do expect_exit 0 flyrpc destroy "$vm"; done
expect_exit 2 program --where tpu
expect_json '.error.reason == "NO_MATCH" and (.error.message | startswith("no host matches"))'

step "a start without the setting removes the labels"
stop_node b
start_member b --host --vm-ports "$vm_ports"
wait_for 60 "no labels" listed gpu '. == []'
stop_node b
stop_node a
