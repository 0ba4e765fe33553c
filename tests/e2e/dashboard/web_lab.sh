#!/bin/bash
# An admin and two users share a lab's machines in their browsers, and the pages stay usable with 6,000 machines.
# With PICTURES=docs/img, this replaces the picture of the guide "Share machines".
# Labels: slow browser no-asan cost=60
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"

free_port
export DASH_URL=http://127.0.0.1:$port
cluster_init alpha
start_member alpha --http "${DASH_URL#http://}"
cluster_join beta
start_member beta
use_edges regions,launch,run,read,destroy,exec,watch,admin alpha
wait_for 60 "both nodes" members_are alive alpha beta
ANA_TOKEN=$(flyrpc token create --sub ana --scope regions,launch,read,destroy,watch)
BEN_TOKEN=$(flyrpc token create --sub ben --scope regions,launch,read,destroy,watch)
export ANA_TOKEN BEN_TOKEN
DASH_TOKEN=$FLYRPC_TOKEN browse lab 600
stop_node beta
stop_node alpha
