#!/bin/bash
# Most peers stop at once. The others take as many slices as gossip can announce, and each of those is reachable.
# Labels: slow no-asan cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/etcd.sh"

start_peer() { start_member "p$1" --roles peer,edge --etcd "$etcd_urls" --machines "$tmp/machines.csv" --share "$1/12"; }
# answer COUNT - the VMs of so many slices can be read
answer() {
    local vm count=0
    for vm in "${vms[@]}"; do
        ! flyrpc status "$vm" --timeout 1s >/dev/null 2>&1 </dev/null || count=$((count + 1))
    done
    [ "$count" -eq "$1" ]
}
all_serve() { flyrpc slice list --json 2>"$err" </dev/null | jq -e 'all(.state == "serving")' >/dev/null; }
taken_by() { awk '/ slice\.stands_in / { n++ } / slice\.given_back / { n-- } END { print n + 0 }' "$tmp/$1/log"; }
lead_three() { for name; do [ "$(taken_by "$name")" -eq 3 ] || return 1; done; }

step "twelve peers with a VM each"
etcd_make 1
etcd_start 0
{
    echo name,region,address,cores,memory_bytes,status
    for i in {1..12}; do echo "sin-$i,SIN,10.0.0.$i:1,8,8000000000,available"; done
} >"$tmp/machines.csv"
cluster_init p1
start_peer 1
for i in {2..12}; do
    cluster_join "p$i"
    start_peer "$i"
done
use_edges regions,launch,read,admin p1
wait_for 60 "all machines" adds_up "$tmp/machines.csv"
wait_for 60 "gossip to say that the last peer serves" all_serve
expect_exit 0 flyrpc launch --region SIN --cores 8 --memory 1 --count 12 --json
mapfile -t vms < <(json_get '.vms[].id')

step "nine stop, and each of the others takes three slices"
for i in {4..12}; do kill -TERM "${node_pid[p$i]}"; done
for i in {4..12}; do node_ended "p$i"; done
wait_for 90 "three slices on each peer" lead_three p1 p2 p3
wait_for 60 "all slices to answer" answer 12

step "a peer that returns to seven orphaned slices takes only three"
stop_node p2
stop_node p3
start_peer 2
wait_for 90 "three slices on each peer" lead_three p1 p2
wait_for 60 "eight slices to answer" answer 8
