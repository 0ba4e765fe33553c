#!/bin/bash
# A lease ends while a read of the host's state directory hangs. The program dies before the sync's limit, another
# app's program lives on, and no upload is lost.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/standby/uploads.sh"

uploads_up
expect_exit 0 fly protect shop
await_current
for i in 1 2 3; do
    [ "$i" = "$primary" ] || expect_exit 0 fly cordon "host$i"
done
echo 'web: python3 uploads.py other' >"$tmp/app/Procfile"
expect_exit 0 fly deploy "$tmp/app" --name other --memory 100MB --volume files:/v:100MB
await_uploads
daemon=$(daemon_of "$primary")
program=$(pgrep -xf '[^ ]*python3 uploads.py')
expect_exit 0 fly ps shop --json
keeper=$(<"$tmp/home$primary/state/vms/$(json_get '.[0].id')/lock")
bystander=$(pgrep -xf '[^ ]*python3 uploads.py other')

step "the lease ends while a VM's file cannot be read"
hung=$tmp/home$primary/state/vms/hung
netns_isolate 1
netns_isolate 2
mkdir "$hung"
mkfifo "$hung/vm.json"
wait_for 60 "the program to be killed" is_killed "$program"
wait_for 30 "its keeper to exit" is_killed "$keeper"
[ -p "$hung/vm.json" ] || fail "the read did not hang"
! is_gone "$daemon" || fail "the daemon got no time for the sync"

step "the read returns"
exec {writer}<>"$hung/vm.json"
rm -r "$hung"
exec {writer}>&-
wait_for 90 "the daemon to be killed" is_gone "$daemon"
! is_killed "$bystander" || fail "another app's program was killed"
netns_heal
expect_all_uploads
