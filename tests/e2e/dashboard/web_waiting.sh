#!/bin/bash
# A request keeps its place when its page is closed, every page tells of turns and ends, and a user books a gap.
# Labels: slow browser no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/rows.sh"

free_port
export DASH_URL=http://127.0.0.1:$port
write_rows 3
cluster_init alpha
start_member alpha --http "${DASH_URL#http://}" --machines "$file"
use_edges regions,launch,read,destroy,watch,admin alpha
wait_for 30 "the line" flyrpc list --waiting
ANA_TOKEN=$(flyrpc token create --state "$tmp/alpha/state" --sub ana --scope regions,launch,read,destroy,watch)
export ANA_TOKEN
DASH_TOKEN=$FLYRPC_TOKEN browse waiting 300
stop_node alpha
