#!/bin/bash
# A removed peer's cordon holds when the only peer lists that address under another name.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"

# rows PEER NAME=ADDRESS...
rows() {
    local row
    echo name,region,cores,memory_gb,address >"$tmp/$1.csv"
    for row in "${@:2}"; do echo "${row%=*},SIN,8,32,${row#*=}"; done >>"$tmp/$1.csv"
}

rows a box=10.8.0.1
rows b broken=10.8.0.4
cluster_init a
start_member a --machines "$tmp/a.csv"
cluster_join b
start_member b --machines "$tmp/b.csv"
use_edges regions,launch,run,exec,read,destroy,watch,admin a
settles 2
expect_exit 0 flyrpc machines cordon broken
settles 2 broken
stop_node b
wait_for 60 "the removal" remove_peer b
settles 1
rows a box=10.8.0.1 again=10.8.0.4
expect_exit 0 flynode reload --state "$tmp/a/state"
settles 2 again

step "a row at a new address opens"
rows a box=10.8.0.1 again=10.8.0.4 later=10.8.0.5
expect_exit 0 flynode reload --state "$tmp/a/state"
settles 3 again
stop_node a
