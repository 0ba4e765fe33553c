#!/bin/bash
# A restore replaces no replica whose host cannot say that its trash has room for the replica's files.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

needs restic
has_hosts() { run flyrpc machines --json && jq -e 'map(select(.programs)) | length == 2' "$out" >/dev/null; }
is_idle() { run flyrpc backup status --json && jq -e '.running_on | not' "$out" >/dev/null; }
has_left() { run flyrpc volume list && grep -q 'storeroom .* is not running' "$err"; }

cluster_init front --region SIN --roles-for-join peer
start_member front --host
cluster_join storeroom --roles peer --region SIN
start_member storeroom --host --vm-ports "$vm_ports"
use_edges regions,launch,run,read,destroy,admin front
wait_for 60 "the hosts" has_hosts
mkdir "$tmp/shop"
echo 'worker: exec sleep 100000' >"$tmp/shop/Procfile"
expect_exit 0 flyrpc deploy "$tmp/shop" --count 2 --spread --failover off --min-uptime 1s
python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/backups" staple
RESTIC_PASSWORD=staple expect_exit 0 flyrpc backup setup "$tmp/backups" --node front
wait_for 120 "the first backup" is_idle
expect_exit 0 flyrpc backup now

step "one replica's host is shut down"
stop_node storeroom
wait_for 60 "the edge to notice" has_left
run flyrpc backup restore --app shop --yes
expect_text "$err" "host storeroom does not answer, so its trash may lose"
expect_exit 0 flyrpc releases shop --json
expect_json 'map(.release) == [1]'

step "--purge needs no trash"
expect_exit 0 flyrpc backup restore --app shop --yes --purge
expect_exit 0 flyrpc releases shop --json
expect_json '.[0].release == 2'
start_member storeroom --host --vm-ports "$vm_ports"
expect_exit 0 flyrpc apps destroy shop --purge
stop_node storeroom
stop_node front
