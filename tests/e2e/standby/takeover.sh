#!/bin/bash
# A primary keeps its role through an outage below the takeover time, a dead link to its coordinating standby, and an
# outage beside a cordoned standby. An app that cannot start after a promotion moves back. No synced upload is lost.
# Labels: slow no-asan cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/standby/uploads.sh"

await_synchronous() { await_group '.sync == "synchronous" and .state == "current" and .failover_armed'; }
# standby_says WORDS - about the app's survival
standby_says() { fly apps --addr "10.74.0.$standby" --json >"$out" 2>"$err" && grep -qF "$1" "$out"; }
apps_say() { fly apps --json >"$out" 2>"$err" </dev/null && grep -qF "$1" "$out"; }
expect_same_primary() {
    await_synchronous
    expect_equal "$(group_get .epoch)" "$epoch" "the epoch"
    expect_all_uploads
}

step "a deploy waits for its synchronous copy"
deploy_options=(--env SYNC=1 --protect-sync)
uploads_up
refuse_text "$err" "would not survive"
await_synchronous
history_has "takes over after 3 s" || fail "the history lacks the takeover time"
refuse_text "$out" "fails over after"
expect_exit 0 fly members --json
coordinator=$(json_get 'min_by(.id).name[4:]')
if [ "$primary" = "$coordinator" ]; then
    expect_exit 0 fly volume move data "host$standby"
elif [ "$standby" != "$coordinator" ]; then
    expect_exit 0 fly volume standby data --to "host$coordinator"
fi

step "an outage below the takeover time"
expect_exit 64 fly protect shop --takeover 2s
expect_exit 64 fly protect shop --takeover 5s --no-sync
expect_exit 64 fly protect shop --takeover 15s
expect_text "$err" "at least 30 s"
expect_exit 0 fly protect shop --takeover 15s --failover 30s
expect_text "$out" "failover after about 15 s"
expect_exit 64 fly volume standby data --failover 20s
await_synchronous
epoch=$(group_get .epoch)
netns_isolate "$primary"
sleep 7 # the length of the outage
netns_heal
await_uploads
expect_same_primary

step "the link between the primary and its coordinating standby dies"
expect_exit 0 fly protect shop --takeover 3s --failover 15s
await_synchronous
netns_cut "$primary" "$standby"
wait_for 60 "the standby's view" standby_says '"sync":"stale"'
refuse_text "$out" "volume promote"
await_uploads
netns_heal
expect_same_primary

step "the standby's host is cordoned"
expect_exit 0 fly cordon "host$standby"
netns_isolate "$primary"
wait_for 60 "the end of the lease" tracker_has_ended "$primary"
wait_for 60 "the standby's view" standby_says "does not fail over while host host$standby is cordoned"
netns_heal
expect_same_primary
history_has "changes since" || fail "the history does not count the changes"
expect_equal "$(grep -c 'marked the standby' "$out")" 1 "the events about the copy's state"

step "the app cannot start after a promotion, and moves back"
former=$primary
power_off "$former"
await_group '.state == "behind" and .sync == "synchronous"'
expect_exit 0 fly rpc call --json fly.v1.Apps/Change \
    '{"name":"shop","id":"7","any_revision":true,"change":"APP_CHANGE_STANDBY",
      "standby":{"action":"STANDBY_ACTION_PROMOTE","volume":"data","accept_loss_ms":"1","force":true}}'
wait_for 90 "the app's state" apps_say "the app cannot start on host host$standby"
reboot_mounts "$former"
power_on "$former"
epoch=$((epoch + 2))
await_group ".epoch == $epoch and .primary == \"host$former\""
expect_same_primary
history_has "because the app cannot start" || fail "the history lacks the move back"

step "an earlier group does not call the live standby a former one"
expect_exit 0 fly uncordon "host$standby"
volumes=(kept dropped)
expect_mounts
expect_exit 0 fly deploy "$tmp/app" --name wiki --memory 100MB --volume kept:/v:100MB --volume dropped:/w:100MB
expect_exit 0 fly protect wiki
expect_exit 0 fly protect wiki --off
expect_exit 0 fly apps set wiki --unmount dropped
expect_exit 0 fly protect wiki
lists_no_former_standby() { fly volume list >"$out" 2>"$err" </dev/null && ! grep -qF "former standby" "$err"; }
wait_for 30 "the list of volumes" lists_no_former_standby
