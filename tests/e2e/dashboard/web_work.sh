#!/bin/bash
# dashboard/web_work.sh - the page of queues, in a browser.
# Labels: slow no-asan cost=100 browser
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/web.sh"

free_port
export DASH_URL=http://127.0.0.1:$port
cluster_init front --region SIN --roles-for-join peer
start_member front --http "${DASH_URL#http://}"
for peer in attic cellar; do
    cluster_join "$peer" --roles peer --region SIN
    start_member "$peer"
done
use_edges run,read,watch front
wait_for 60 "all slices" flyrpc work stats
export DASH_TOKEN=$FLYRPC_TOKEN
expect_exit 0 flyrpc work put thumbs --data bad
expect_exit 0 flyrpc work run thumbs --once -- sh -c 'echo no such picture >&2; exit 65'
for i in 1 2 3; do
    expect_exit 0 flyrpc work put thumbs --data "$i"
done

start_worker() {
    expect_exit 0 flyrpc work put slow --data 1
    flyrpc work run slow --once -- sleep 3600 >"$tmp/worker.log" 2>&1 </dev/null &
}
stop_peers() {
    stop_node attic
    stop_node cellar
}

step "queues, a failed job that is tried again, cancelled jobs, and two of three peers that are stopped"
direct work 1200
