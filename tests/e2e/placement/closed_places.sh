#!/bin/bash
# An offline region, and a row that a peer's own file has lost, take no new allocation. Keys still find their VMs.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"

rows() { printf '%s\n' name,region,cores,memory_gb "$@" >"$file"; }
launch() { flyrpc launch --cores 1 --memory 1 --json "$@"; }
set_status() { expect_exit 0 flyrpc regions add SIN Singapore --at 1.3,103.8 --status "$1"; }
is_offline() { expect_json '.error.reason == "CORDONED" and (.error.message | contains("SIN is offline"))'; }

rows m1,SIN,8,64 m2,FRA,4,64 m3,AMS,1,1
cp "$root/data/regions.csv" "$tmp/regions.csv"
sed -i '/^AMS,/s/operational$/offline/' "$tmp/regions.csv"
cluster_init p1
FLY_REGIONS=$tmp/regions.csv start_member p1 --machines "$file"
cluster_join edge --roles edge
start_member edge
use_edges regions,launch,read,destroy,watch,admin edge
settles 3
expect_exit 0 launch --region SIN --key early
early=$(json_get .id)

step "a region that only the peer's regions file calls offline"
expect_exit 2 launch --region AMS
expect_exit 0 launch --region AMS,FRA
expect_json '.machine == "m2"'

step "a region that an admin has set offline"
set_status offline
for place in "--region SIN" "--candidates m1" "--region SIN --count 2" "--region SIN --wait-for-room 1s"; do
    read -ra words <<<"$place"
    expect_exit 2 launch "${words[@]}"
    is_offline
done
expect_exit 0 launch --region SIN --key early
expect_json ".replayed and .id == \"$early\""
expect_exit 0 launch --region SIN,FRA
expect_json '.machine == "m2"'
expect_exit 0 launch --candidates m1,m2
expect_json '.machine == "m2"'
expect_exit 2 flyrpc launch --region any --cores 6 --memory 1
run flyrpc candidates --region SIN --cores 1 --memory 1 --json
expect_json '.candidates == []'
set_status operational
expect_exit 0 launch --region SIN
late=$(json_get .id)

step "a deleted row closes its busy machine, until it is listed again"
rows m2,FRA,4,64 m3,AMS,1,1
kill -HUP "${node_pid[p1]}"
settles 3 m1
expect_exit 2 launch --region SIN
expect_exit 2 flyrpc machines uncordon m1
rows m1,SIN,8,64 m2,FRA,4,64 m3,AMS,1,1
kill -HUP "${node_pid[p1]}"
settles 3

step "so it does after a restart, and the machine goes with its last VM"
stop_node p1
rows m2,FRA,4,64 m3,AMS,1,1
start_member p1 --machines "$file"
settles 3 m1
expect_exit 0 flyrpc destroy "$early" "$late"
settles 2
stop_node edge
stop_node p1
