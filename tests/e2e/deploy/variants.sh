#!/bin/bash
# A pull compares an image's variant with the processor of the host.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/database_images.sh"
needs skopeo umoci python3 curl
grep -qw sse4_2 /proc/cpuinfo || skip "needs a processor for amd64/v2"

cluster_init a --region SIN
start_member a --host
use_edges regions,launch,run,read,destroy a
free_port
mkdir "$tmp/hub"
python3 "$root/tests/e2e/lib/faulty_registry.py" "$tmp/hub" "$port" >"$tmp/registry.log" 2>&1 </dev/null &
base_tree "$tmp/tools.tar.root" /usr/bin/sleep
pack_image "$tmp/tools.tar" --config.cmd sleep --config.cmd 1000
mv "$tmp/tools.tar.oci" "$tmp/hub/oci"
wait_for 60 "the registry" curl -s -o /dev/null "http://127.0.0.1:$port/v2/"
wait_for 60 "the host" sh -c 'flyrpc machines --json | jq -e "any(.programs and .host.arch)" >/dev/null'

step "a variant that no host runs is refused before any download"
echo v5 >"$tmp/hub/variant"
expect_exit 64 flyrpc deploy "127.0.0.1:$port/tools:latest" --worker
expect_text "$err" "needs a processor for amd64/v5, which no host has"
refuse_text "$tmp/hub/requests" /blobs/

step "a variant that the host runs needs no warning"
echo v2 >"$tmp/hub/variant"
expect_exit 0 flyrpc deploy "127.0.0.1:$port/tools:latest" --worker
refuse_text "$err" processor
stop_node a
