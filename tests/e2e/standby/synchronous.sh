#!/bin/bash
# `protect --sync`: a restart of a node leaves the stream alone, every view shows a stale copy, the standby catches up,
# and neither a move nor a power cut loses a synced upload.
# Labels: slow no-asan cost=60
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/standby/uploads.sh"

await_synchronous() { await_group '.sync == "synchronous" and .state == "current" and .failover_armed'; }
stale_marks() { cat "$tmp"/h?/log | grep -c 'app.event.* as stale'; }
apps_say() { fly apps >"$out" 2>"$err" </dev/null && grep -qF "$1" "$out"; }

deploy_options=(--env SYNC=1)
uploads_up
expect_exit 64 fly protect shop --sync --max-loss 1m
# The long lease outlasts a slow restart of the node, and the limit for the failover below.
expect_exit 0 fly protect shop --sync --failover 5m
expect_text "$out" "yes, synchronous"
expect_text "$out" "unsynced writes can be lost"
expect_exit 1 fly protect shop --max-loss 1m
await_synchronous
wait_for 30 "the list of volumes" list_says "$out" "host$standby, synchronous"

step "each node is killed"
marks=$(stale_marks)
for host in "$primary" "$standby"; do
    kill -KILL "${node_pid[h$host]}"
    start_host "$host"
    wait_for 90 "the app to survive" apps_say "yes, synchronous"
done
expect_all_uploads
expect_equal "$(stale_marks) $(group_get .epoch)" "$marks 1" "the stale marks and the epoch"

step "the standby loses power"
power_off "$standby"
await_group '.sync == "stale"'
await_uploads
wait_for 30 "the list of apps" apps_say "no, stale"
fly volume list >"$out" 2>"$err" </dev/null || true # the list is incomplete
expect_text "$out" "unreachable, stale"
expect_exit 1 fly doctor
expect_text "$out" "the standby of volume data is stale"
refuse_text "$out" "until the standby has caught up"
wait_for 120 "the alert" heard standby_behind firing
power_on "$standby"
await_synchronous

step "a move"
expect_exit 0 fly volume move data "host$standby"
await_synchronous
expect_all_uploads

step "the primary loses power"
wait_for 90 "the app to survive" apps_say "yes, synchronous"
former=$primary
power_off "$former"
await_group ".primary != \"host$former\""
await_uploads
wait_for 30 "the history" history_has "no synced write is lost"
reboot_mounts "$former"
power_on "$former"
await_synchronous
wait_for 30 "the old copy" list_says "$err" "may have unsynced writes"
expect_all_uploads

step "rounds again"
expect_exit 0 fly protect shop --no-sync
await_group '.sync == null and .state == "current"'
expect_all_uploads
