#!/bin/bash
# The pages Usage and History of a lab. With SHOTS, pictures go there.
# Labels: slow browser no-asan cost=30
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"

{
    echo name,region,cores,memory_gb,labels,devices
    printf 'gpu-%s,SIN,64,256,gpu,gpu=8\n' 1 2
    printf 'pi-%s,SIN,4,8,board,\n' {1..4}
    printf 'large-%s,FRA,4096,4096,,\n' 1 2
} >"$file"
free_port
export DASH_URL=http://127.0.0.1:$port
cluster_init a
start_member a --http "${DASH_URL#http://}"
cluster_join b --roles edge
start_member b
use_edges regions,launch,read,destroy,watch,admin a
export DASH_TOKEN=$FLYRPC_TOKEN
wait_for 60 "the cluster's version" has_usage
expect_exit 0 flyrpc machines apply "$file"
settles 8

step "an early user, thousands of events, reservations and cordons"
FLYRPC_TOKEN=$(user_token zoe) expect_exit 0 flyrpc reserve --candidates pi-1 --ttl 1s
for _ in 1 2 3 4 5; do expect_exit 0 flyrpc launch --region FRA --cores 1 --memory 1MB --count 1000 --timeout 60s; done
FLYRPC_TOKEN=$(user_token ana) expect_exit 0 flyrpc reserve --candidates gpu-1 --label vision
FLYRPC_TOKEN=$(user_token benjamin-with-a-long-name) expect_exit 0 flyrpc reserve --candidates gpu-2 --device gpu=3 --json
expect_exit 0 flyrpc destroy "$(json_get .id)" --yes --reason '<b>repair</b>'
FLYRPC_TOKEN=$(user_token ci) expect_exit 0 flyrpc reserve --candidates pi-2
ada=$(user_token ada admin,read) bob=$(user_token bob admin,read)
FLYRPC_TOKEN=$ada expect_exit 0 flyrpc machines cordon pi-3 --reason 'a new card'
FLYRPC_TOKEN=$bob expect_exit 0 flyrpc machines cordon pi-4 --reason 'a new card'
kill9_node b
wait_for 60 "b to be dead" members_are dead b

step "in the browser"
browse usage 600
stop_node a
