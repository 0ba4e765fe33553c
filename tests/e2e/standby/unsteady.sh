#!/bin/bash
# The webhook hears when a standby falls behind and catches up. A primary that keeps losing its lease hands over. When a
# lease ends under a hung keeper and a hung daemon, the program still dies, and the possible loss is reported.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/standby/uploads.sh"

has_left() { grep -qsE "app.event.*(moved volume data .* from host$1|promoted .* because host$1)" "$tmp"/h?/log; }

uploads_up
expect_exit 0 fly protect shop
await_current

step "the standby applies no round for a while"
exec {lock}<"$(echo "$tmp/home$standby"/state/standby/[0-9a-f]*/lock)"
flock "$lock"
wait_for 120 "the alert" heard standby_behind firing
expect_exit 1 fly doctor
expect_text "$out" "shop would not survive the loss of its host, because the standby of volume data is behind"
! heard standby_behind resolved || fail "the alert has ended too early"
exec {lock}<&-
wait_for 180 "the end of the alert" heard standby_behind resolved
expect_all_uploads

step "the primary's node hangs twice, each time until just after the end of its lease"
# On a busy machine, a long lease leaves time to thaw before a failover, and lets the standby sit out an election.
expect_exit 0 fly protect shop --failover 60s --max-loss 5m
former=$primary
for _ in 1 2; do
    expect_all_uploads
    expect_equal "$primary" "$former" "the primary"
    freeze "h$former"
    wait_for 90 "the end of the lease" tracker_has_ended "$former"
    thaw "h$former"
done
wait_for 60 "a move" history_has "because host$former keeps losing its lease"
await_group ".primary != \"host$former\""
expect_all_uploads
expect_exit 0 fly protect shop --failover 15s
await_current

step "what a former primary syncs does not reach the promoted standby"
former=$primary
netns_isolate "$former"
expect_exit 0 at "$laptop" curl -fsS -H 'Host: shop.localhost' "http://10.74.0.$former:7480/put/too-late"
wait_for 120 "the promotion" has_left "$former"
netns_heal
await_group ".primary != \"host$former\""
await_current
wait_for 60 "the list of uploads" list_uploads
refuse_text "$tmp/stored" too-late
grep -qsa too-latetoo-late "$tmp/home$former"/state/standby/old-*/volumes/data/disk || fail "the old copy lacks the upload"

step "the lease ends while the keeper and the daemon hang"
await_uploads
daemon=$(daemon_of "$primary")
program=$(pgrep -xf '[^ ]*python3 uploads.py')
keeper=$(cat "$tmp/home$primary"/state/vms/*/lock)
netns_isolate 1
netns_isolate 2
kill -STOP "$keeper" "$daemon"
wait_for 60 "the program to be killed" is_killed "$program"
! is_gone "$daemon" || fail "the daemon got no time for the sync"
wait_for 90 "the daemon to be killed" is_gone "$daemon"
kill -CONT "$keeper"
netns_heal
wait_for 120 "the history" history_has "could not sync volume data on host$primary: .* may be lost"
wait_for 90 "the webhook" heard sync_failed firing
await_uploads
