#!/bin/bash
# A program that runs on another node than its key's home and the edge that is asked: launched, read,
# stopped and destroyed from there.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

{
    echo name,region,address,cores,memory_bytes,status
    echo "sin-0,SIN,10.0.0.1:1,64,256000000000,available"
} >"$tmp/machines.csv"

knows_all() {
    flyrpc rpc call --json fly.v1.Edge/Regions >"$out" 2>"$err" </dev/null &&
        jq -e '[.regions[].machines // 0] | add == 2' "$out" >/dev/null
}

step "a peer whose machines are rows, one that brings its own, and an edge"
cluster_init rows --region SIN --roles-for-join peer,edge
start_member rows --machines "$tmp/machines.csv"
cluster_join host --roles peer --region SIN
start_member host --host
cluster_join edge --roles edge
start_member edge
use_edges regions,run,read,destroy edge
wait_for 30 "the edge to know both" knows_all

step "a program runs on the host, whoever its key belongs to"
launch="{\"region\":\"SIN\",\"cores\":1,\"memory_bytes\":100000000,\"key\":\"$(new_key)\"}"
edge Run "{\"launch\":$launch,\"workload\":\"$(pack "" sh -c 'echo hello; sleep 1000')\"}"
vm=$(json_get .vm.id)
expect_equal "$(json_get .vm.node)" host "node"
settles '.state == "VM_STATE_STARTED"'
wait_for 30 "the log" log_has " out hello"

step "a reader that follows its log hears of its end"
flyrpc rpc call --json --timeout 1m fly.v1.Edge/Logs "{\"vm\":\"$vm\",\"follow\":true}" \
    >"$tmp/follow" 2>/dev/null </dev/null &
follower=$!
follows() { jq -j '.text | @base64d' "$tmp/follow" 2>/dev/null | grep >/dev/null -F "$1"; }
wait_for 30 "the follower" follows " out hello"
edge Want "{\"vm\":\"$vm\",\"want\":\"VM_WANT_STOP\"}"
wait_for 30 "the follower to hear of it" follows " fly stopped"
settles '.state == "VM_STATE_STOPPED"'

step "destroyed, it leaves nothing, and its reader ends"
edge Destroy "{\"vm\":\"$vm\"}"
wait_for 60 "the VM's end" nothing_left host
wait "$follower" # an end with any word
stop_node edge
stop_node host
stop_node rows
