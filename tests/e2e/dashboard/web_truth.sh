#!/bin/bash
# The pages about machines take a user's first guess, word refusals themselves, and state only what they have observed.
# With SHOTS, pictures go there.
# Labels: slow browser no-asan cost=60
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/run.sh"

has_host() { flyrpc machines --json 2>/dev/null </dev/null | jq -e 'any(.programs)' >/dev/null; }
begin_node() {
    start_member alpha --host --host-cores 2 --region FRA --http "${DASH_URL#http://}"
    wait_for 60 "the host" has_host
}
restart() {
    stop_node alpha
    begin_node
}

free_port
export DASH_URL=http://127.0.0.1:$port
cluster_init alpha
use_edges regions,launch,run,read,destroy,exec,watch,admin alpha
begin_node
ANA_TOKEN=$(flyrpc token create --sub ana --scope regions,launch,read,destroy,watch)
BEN_TOKEN=$(flyrpc token create --sub ben --scope regions,launch,read,destroy,watch)
export ANA_TOKEN BEN_TOKEN DASH_TOKEN=$FLYRPC_TOKEN
direct truth 600
stop_node alpha
