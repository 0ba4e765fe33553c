#!/bin/bash
# The dashboard's volume dialogs in Chromium, on two hosts: snapshots, a backup, a standby, a move and mounts.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/run.sh"
for program in restic qemu-storage-daemon; do
    command -v "$program" >/dev/null || skip "needs $program"
done

has_hosts() { flyrpc machines --json | jq -e 'length == 2' >/dev/null; }

step "an app with a volume on one of two hosts, and a backup repository"
free_port
export DASH_URL=http://127.0.0.1:$port
cluster_init a --region SIN
start_member a --host --vm-ports "$vm_ports" --http "${DASH_URL#http://}"
take_vm_ports
cluster_join b --region SIN
start_member b --host --vm-ports "$vm_ports"
use_edges regions,launch,run,read,destroy,exec,watch,admin a
export DASH_TOKEN=$FLYRPC_TOKEN
wait_for 30 "both hosts" has_hosts
mkdir "$tmp/notes"
echo 'worker: sleep 100000' >"$tmp/notes/Procfile"
expect_exit 0 flyrpc deploy "$tmp/notes" --volume text:/data:20MB
RESTIC_PASSWORD=battery-staple expect_exit 0 flyrpc backup setup "$tmp/repository"

step "in the browser"
browse volumes 900
expect_exit 0 flyrpc apps destroy notes
