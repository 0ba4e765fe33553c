#!/bin/bash
# The cordon of a peer reaches and names each machine once, although it takes several calls and batches.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"

{
    echo name,region,cores,memory_gb
    seq -f 'm%062.0f,SIN,8,64' 4700
} >"$file"
cluster_init a
start_member a --machines "$file"
cluster_join e --roles edge
start_member e
use_edges regions,read,admin e
settles 4700
for change in cordon:cordoned uncordon:free; do
    expect_exit 0 flyrpc machines "${change%:*}" a --json
    expect_json '.machines | length == 4700 and (unique | length) == 4700'
    wait_for 30 "the new state" machines_are "length == 4700 and all(.[]; .state == \"${change#*:}\")"
done
stop_node e
stop_node a
