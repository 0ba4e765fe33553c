#!/bin/bash
# The last sync of a volume without a standby fails. The app's history reports the possible loss, and only then.
# Labels: slow cost=30
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/disk_faults.sh"
needs chattr

state=$tmp/home1/state
is_reported() { fly history db >"$out" 2>"$err" </dev/null && grep -q "could not sync volume db on host1: .* may be lost" "$out"; }
has_no_notes() { [ -z "$(ls -A "$state/syncs")" ]; }
can_write() { fly exec db -- sh -c 'echo paid >>/v/order' >"$out" 2>"$err" </dev/null; }

ext4_disk "$tmp/home1" 2G
app_hosts_up 1
mkdir "$tmp/app"
echo 'worker: sleep 10000' >"$tmp/app/Procfile"
expect_exit 0 fly deploy "$tmp/app" --name db --memory 100MB --volume db:/v:20MB

step "a sync that succeeds leaves nothing"
wait_for 60 "a write" can_write
expect_exit 0 "$root/deploy/stop-vms" "$state"
has_no_notes || fail "a note is left"
expect_exit 0 "$root/deploy/stop-vms" --resume "$state"

step "the image refuses writes when the program stops"
wait_for 60 "a write" can_write
expect_exit 0 chattr +i "$state/volumes/ada/db/disk"
expect_exit 0 "$root/deploy/stop-vms" "$state"
expect_exit 0 chattr -i "$state/volumes/ada/db/disk"
expect_exit 0 "$root/deploy/stop-vms" --resume "$state"
wait_for 60 "the history" is_reported
wait_for 60 "the agent to forget the note" has_no_notes
