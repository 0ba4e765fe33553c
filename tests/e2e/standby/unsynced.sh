#!/bin/bash
# A protected app writes, closes and answers, without a sync. It loses no file through a lost quorum, a restart of its
# node, a move, a drain and an orderly reboot. When the storage daemon dies, the history and the webhook report that.
# Labels: slow no-asan cost=150
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/standby/uploads.sh"

step "a protected app that receives uploads"
uploads_up
expect_exit 0 fly protect shop
expect_all_uploads

step "the hosts cannot reach each other until the lease has ended"
netns_isolate 1
netns_isolate 2
await_uploads
wait_for 90 "the end of the lease" tracker_has_ended "$primary"
netns_heal
expect_all_uploads

step "the primary's node restarts"
kill -TERM "${node_pid[h$primary]}"
start_host "$primary"
expect_all_uploads

step "a move"
former=$primary
expect_exit 0 fly volume move data
await_group ".primary != \"host$former\""
expect_all_uploads

step "a drain"
former=$primary
expect_exit 0 fly drain "host$former"
await_group ".primary != \"host$former\""
expect_all_uploads
expect_exit 0 fly uncordon "host$former"

step "an orderly reboot"
former=$primary state=$tmp/home$primary/state
expect_exit 0 "$root/deploy/stop-vms" --evacuate "$state"
expect_exit 0 "$root/deploy/stop-vms" "$state"
kill -TERM "${node_pid[h$former]}"
wait_for 60 "the node to stop" node_stopped "h$former"
power_off "$former"
reboot_mounts "$former"
expect_exit 0 "$root/deploy/stop-vms" --resume "$state" # the boot ID stays the same here
power_on "$former"
expect_all_uploads

step "the tracker gets SIGTERM while the app runs"
daemon=$(daemon_of "$primary")
kill -TERM "$(cat "$tmp/home$primary"/state/standby/[0-9a-f]*/tracker)"
wait_for 90 "the daemon to exit" test ! -e "/proc/$daemon"
expect_all_uploads
expect_exit 0 fly history shop
refuse_text "$out" "may be lost"
! heard sync_failed firing || fail "the webhook has heard of a loss"

step "a daemon that dies may have cost writes"
kill -KILL "$(daemon_of "$primary")"
wait_for 90 "the history" history_has "could not sync volume data on host$primary: .* may be lost"
wait_for 90 "the webhook" heard sync_failed firing
await_uploads
