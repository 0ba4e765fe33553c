#!/bin/bash
# dashboard/web_work.sh - the page of queues, in a browser.
# Labels: slow no-asan cost=100 browser
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/web.sh"

free_port
export DASH_URL=http://127.0.0.1:$port
start_node a --http "127.0.0.1:$port"
use a run,read,watch
export DASH_TOKEN=$FLYRPC_TOKEN
expect_exit 0 flyrpc work put thumbs --data bad
expect_exit 0 flyrpc work run thumbs --once -- sh -c 'echo no such picture >&2; exit 65'
for i in 1 2 3; do
    expect_exit 0 flyrpc work put thumbs --data "$i"
done

step "queues, a failed job that is tried again, and one that is cancelled"
browse work 1200
