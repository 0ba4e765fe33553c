#!/bin/bash
# A volume and a replica keep their leases while their host's agent waits in a sync. When the leases do end, the history
# says so. A host whose disk hangs loses its lease.
# Labels: slow no-asan cost=70
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/standby/uploads.sh"
. "$root/tests/e2e/lib/standby/delays.sh"

names_lease() { fly history "$1" >"$out" 2>"$err" </dev/null && grep -qF "lease ended" "$out"; }

uploads_up
expect_exit 0 fly protect shop
await_current
for i in 1 2 3; do
    [ "$i" = "$primary" ] || expect_exit 0 fly cordon "host$i"
done
mkdir "$tmp/worker" "$tmp/site"
echo 'worker: sleep 86399' >"$tmp/worker/Procfile"
echo hello >"$tmp/site/index.html"
expect_exit 0 fly deploy "$tmp/worker" --memory 64MB --failover 15s
await_uploads
program=$(pgrep -xf '[^ ]*python3 uploads.py')
worker=$(pgrep -xf 'sleep 86399')

step "the sync of a deploy outlasts a lease, and users' questions fill the agent's queue"
delay_next syncfs 300s
fly deploy "$tmp/site" --memory 64MB --timeout 10m >"$tmp/deployed" 2>&1 </dev/null &
deploy=$!
wait_for 60 "the sync" grep -q DELAYED "$tmp/trace"
askers=()
for _ in {1..140}; do
    fly images --timeout 20s >/dev/null 2>&1 </dev/null &
    askers+=($!)
done
wait "${askers[@]}"
sleep 12 # a lease
end_delay
wait "$deploy" || fail "the deploy failed: $(<"$tmp/deployed")"
expect_all_uploads
! is_killed "$program" || fail "the protected app was killed"
! is_killed "$worker" || fail "the replica with a lease was killed"
! names_lease shop || fail "the history takes the restart of protect for a lost lease"

step "the leases end without a quorum"
netns_isolate 1
netns_isolate 2
wait_for 60 "the app to be killed" is_killed "$program"
wait_for 60 "the replica to be killed" is_killed "$worker"
netns_heal
expect_all_uploads
wait_for 60 "the history of the app" names_lease shop
wait_for 60 "the history of the replica" names_lease worker

step "the probe of the disk hangs"
program=$(pgrep -xf '[^ ]*python3 uploads.py')
delay_next fremovexattr 300s
wait_for 60 "the verdict" grep -q disk.failed "$tmp/h$primary/log"
wait_for 60 "the app to be killed" is_killed "$program"
end_delay
