#!/bin/bash
# A single peer keeps an admin's cordons after its ledger was damaged or lost.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

rows() { printf '%s\n' name,region,cores,memory_gb,status m1,SIN,8,64,up m2,SIN,8,64,up "m3,SIN,8,64,$1" >"$tmp/rows.csv"; }
start() { start_member a --machines "$tmp/rows.csv"; }
are_cordoned() { [ "$(flyrpc machines --json | jq -r 'map(select(.cordoned) | .name) | sort | join(" ")')" = "$*" ]; }

rows down
cluster_init a
start
use_edges regions,launch,read,admin a
expect_exit 0 flyrpc machines cordon m1

for harm in "truncate -s 20" rm true; do
    step "$harm machine-ledger"
    stop_node a
    $harm "$tmp/a/state/machine-ledger"
    start
    expect_exit 0 flyrpc launch --region SIN --cores 1 --memory 1 --json
    expect_json '.machine == "m2"'
    are_cordoned m1 m3 || fail "a cordon was lost"
done

step "the row and the admin can open their machines"
rows up
expect_exit 0 flynode reload --state "$tmp/a/state"
wait_for 30 "m3 to open" are_cordoned m1
expect_exit 0 flyrpc machines uncordon m1
stop_node a
start
are_cordoned || fail "an ended cordon has returned"
stop_node a
