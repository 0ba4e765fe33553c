#!/bin/bash
# A synchronous app resumes after the loss of its standby while its host's agent waits in a sync. The restarts for a
# standby are no failures.
# Labels: slow no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/standby/uploads.sh"
. "$root/tests/e2e/lib/standby/delays.sh"

await_synchronous() { await_group '.sync == "synchronous" and .state == "current" and .failover_armed'; }

step "two restarts for the standby"
deploy_options=(--env SYNC=1)
uploads_up
expect_exit 0 fly protect shop
await_current
expect_exit 0 fly protect shop --sync
await_synchronous
await_uploads
expect_exit 0 fly ps shop --json
expect_json 'map(.restarts) == [0]'

step "the standby stalls during the sync of a deploy"
mkdir "$tmp/site"
echo hello >"$tmp/site/index.html"
program=$(pgrep -xf '[^ ]*python3 uploads.py')
receiver=$(cat "$tmp/home$standby"/state/standby/[0-9a-f]*/receiver)
delay_next syncfs 3000s
fly deploy "$tmp/site" --machine "host$primary" --memory 64MB --timeout 10m >"$tmp/deployed" 2>&1 </dev/null &
deploy=$!
wait_for 60 "the sync" grep -q DELAYED "$tmp/trace"
kill -STOP "$receiver"
wait_for 30 "the end of the stream" grep -q standby.stream_ended "$tmp/h$primary/log"
await_uploads
kill -0 "$deploy" || fail "the deploy has not waited: $(<"$tmp/deployed")"
end_delay
kill -CONT "$receiver" 2>/dev/null
wait "$deploy" || fail "the deploy failed: $(<"$tmp/deployed")"
await_synchronous
expect_all_uploads
! is_killed "$program" || fail "the app was killed"
