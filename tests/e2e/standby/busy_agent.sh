#!/bin/bash
# A volume and a replica keep their leases while their host's agent waits in a sync. When the leases do end, the history
# says so.
# Labels: slow no-asan cost=70
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/standby/uploads.sh"
needs strace
strace -o /dev/null true 2>/dev/null || skip "strace cannot trace here"

is_traced() { ! grep -qE '^TracerPid:\s+0$' "/proc/${node_pid[h$primary]}"/task/*/status; }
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

step "the sync of a deploy outlasts a lease"
strace -f -b execve -qq -o "$tmp/trace" -p "${node_pid[h$primary]}" -e trace=syncfs \
    -e inject=syncfs:delay_exit=14s:when=1 2>/dev/null &
tracer=$!
wait_for 20 "strace to attach" is_traced
expect_exit 0 fly deploy "$tmp/site" --memory 64MB
kill -INT "$tracer"
wait "$tracer" || true
expect_text "$tmp/trace" DELAYED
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
