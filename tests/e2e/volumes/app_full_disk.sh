#!/bin/bash
# A host's disk is full, so that it cannot store an app's new record. Destroying the app must still free the disk.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

mkdir "$tmp/one" "$tmp/hog"
small_disk "$tmp/one" 600M || skip "nothing can be mounted here"
cluster_init one --region SIN
start_member one --host --host-cores 8
use_edges regions,launch,run,read,destroy,exec one
echo 'worker: sleep 1000' >"$tmp/hog/Procfile"
expect_exit 0 flyrpc deploy "$tmp/hog" --memory 64MB --disk 40MB
expect_exit 0 flyrpc exec hog -- dd if=/dev/zero of=/data/ballast bs=1M count=10 conv=fsync
expect_exit 0 flyrpc list --json
vm=$(json_get '.[0].id')

fill_disk "$tmp/one" || true
expect_exit 1 flyrpc apps destroy hog
expect_text "$err" "--purge"
expect_exit 0 flyrpc apps destroy hog --purge
wait_for 60 "the replica's disk to be deleted" nothing_left one

step "the record has reached the disk"
rm "$tmp/one"/filler*
stop_node one
start_member one --host --host-cores 8
expect_exit 0 flyrpc apps --json
expect_json 'length == 0'
stop_node one
