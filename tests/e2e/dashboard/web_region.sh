#!/bin/bash
# A region's page shows the allocations, labels and peers of listed machines, and its search finds labels.
# With PICTURES=docs/img, this replaces the picture of the LAN guide.
# Labels: slow browser no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"

all_open() { run flyrpc machines --json && jq -e 'map(select(.state == "free")) | length == 6' "$out" >/dev/null; }
cat >"$tmp/machines.csv" <<'CSV'
name,region,address,cores,memory_gb,labels
sin-01,SIN,10.0.1.1,16,64,gpu=a100 rack=1
sin-02,SIN,10.0.1.2,16,64,gpu=h100 rack=1 ssd
sin-03,SIN,10.0.1.3,8,32,rack=2 ssd
sin-04,SIN,10.0.1.4,8,32,rack=2
sin-05,SIN,10.0.1.5,8,32,rack=3 ssd
sin-06,SIN,10.0.1.6,8,32,rack=3
CSV
free_port
export DASH_URL=http://127.0.0.1:$port
cluster_init alpha
start_member alpha --machines "$tmp/machines.csv" --share 1/2 --http "${DASH_URL#http://}"
cluster_join beta
start_member beta --machines "$tmp/machines.csv" --share 2/2
use_edges regions,launch,run,read,destroy,exec,watch,admin alpha
wait_for 60 "the machines" all_open
DASH_TOKEN=$FLYRPC_TOKEN browse region 300
stop_node beta
stop_node alpha
