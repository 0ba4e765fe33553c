#!/bin/bash
# An admin's pages in a browser outside UTC: a file's plan, lasting cordons, restored machines, a maintenance,
# utilization, History and the map.
# Labels: slow browser no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"

free_port
export DASH_URL=http://127.0.0.1:$port
cluster_init a
start_member a --http "${DASH_URL#http://}"
use_edges regions,launch,run,read,destroy,exec,watch,admin a
# As a restore does before it adds the machine.
wait_for 30 "the closure" flyrpc rpc call --json fly.v1.MachinesFile/CloseRestored \
    '{"machines": [{"name": "old-1", "region": "FRA", "closed_reason": "restored from a backup"}]}'
ANA_TOKEN=$(flyrpc token create --subject ana --scope regions,launch,read,destroy,watch)
ANA_TOKEN=$ANA_TOKEN LAB_FILE=$tmp/lab.csv DASH_TOKEN=$FLYRPC_TOKEN browse admin 400
stop_node a
