#!/bin/bash
# Extensions and detached waiters are told what would work, and a quota's refusal has the user's zone.
# Labels: slow cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"

export TZ=America/St_Johns
printf '%s\n' name,region,cores,memory_gb,labels,gpus,clean g1,SIN,8,64,g,4,10m g2,SIN,8,64,g,4, g3,SIN,16,64,g,2, \
    big,SIN,32,64,g,8, pi,SIN,4,8,pi,, rig,SIN,4,8,rig,,10m >"$file"
cluster_init p
start_member p --machines "$file"
cluster_join e --roles edge
start_member e --roles edge
use_edges regions,launch,read,destroy,watch,admin p
wait_for 30 "all nodes" members_are alive p e
settles 6
ana=$(user_token ana)
expect_exit 0 flyrpc users quota set ana --device gpu=6
day=$(date -d '+3 days' +%F)
weekday=$(date -d "$day" +%a)

as_ana() { FLYRPC_TOKEN=$ana FLYRPC_ADDR=127.0.0.1:${node_port[$edge]} flyrpc "$@"; }
edge=p

step "a quota names the booking in its way"
expect_exit 0 as_ana reserve g2 --at "$day 15:00" --until 18:00
expect_exit 2 as_ana reserve g1 --at "$day 14:30" --ttl 2h
expect_text "$err" "of g2 from $weekday 15:00 until $weekday 18:00"

step "a detached waiter and an extension are told until when the machine is free"
expect_exit 0 flyrpc reserve rig --at "$day 14:00" --until 18:00
expect_exit 0 as_ana reserve rig --ttl 5d --detach --wait-for-room 10m --key long
expect_text "$err" "use --until \"$weekday 13:50\" instead of --ttl"
expect_exit 0 as_ana cancel long
expect_exit 0 as_ana reserve rig --ttl 1h --json
vm=$(json_get .id)
expect_exit 2 as_ana extend "$vm" 5d
expect_text "$err" "from $weekday 14:00 until $weekday 18:00"
expect_text "$err" "use --until \"$weekday 13:50\""
expect_exit 0 as_ana extend "$vm" --until "$weekday 13:50"
