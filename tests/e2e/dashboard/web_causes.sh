#!/bin/bash
# On a full host, the dashboard offers downtime because of a refusal's cause, whatever its message says.
# Labels: slow no-asan browser
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/run.sh"

free_port
export DASH_URL=http://127.0.0.1:$port
cluster_init one --region SIN
start_member one --host --host-reserve "$(($(nproc) - 1))/1GB" --vm-ports "$vm_ports" --http "${DASH_URL#http://}"
use_edges regions,launch,run,read,destroy,exec,watch,admin one
export DASH_TOKEN=$FLYRPC_TOKEN
mkdir "$tmp/shop"
echo 'worker: sleep 100000' >"$tmp/shop/Procfile"
expect_exit 0 flyrpc deploy "$tmp/shop" --cores 0.75

browse causes 300
has_colour() { [ "$(flyrpc exec shop -- printenv COLOUR </dev/null 2>&1)" = red ]; }
wait_for 60 "the variable" has_colour
expect_exit 0 flyrpc apps destroy shop
