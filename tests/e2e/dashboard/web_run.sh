#!/bin/bash
# Programs in VMs, in Debian's Chromium on a small screen and by the keyboard alone: a log that is
# followed, what a VM takes and went through, stop and start, and the useless machine, which greets
# its visitor and goes.
# Labels: slow cost=100 browser no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/run.sh"

step "a node that runs programs, and one in a VM"
free_port
http=$port
start_node a --host --host-cores 8 --region SIN --http "127.0.0.1:$http"
use a regions,launch,run,read,destroy,watch
export DASH_URL=http://127.0.0.1:$http DASH_TOKEN=$FLYRPC_TOKEN
DASH_LAUNCH_TOKEN=$(token_of a regions,launch,read) || fail "no token for launch"
export DASH_LAUNCH_TOKEN
expect_exit 0 flyrpc launch --region SIN --memory 100MB --cores 1 --port 8080 --wait --json -- \
    sh -c '[ -e /data/again ] || { touch /data/again; exit 3; }
        echo "<img src=x onerror=alert(1)>"; exec python3 -u -m http.server --bind 127.0.0.1 8080'
DASH_VM=$(json_get .id)
expect_exit 0 flyrpc launch --region SIN --memory 100MB --cores 1 --json
DASH_EMPTY=$(json_get .id)
export DASH_VM DASH_EMPTY

step "seen, steered and left behind in the browser"
browse run 1200
expect_exit 0 flyrpc destroy "$DASH_EMPTY"
expect_exit 0 flyrpc list --json
expect_json 'length == 0'
stop_node a
