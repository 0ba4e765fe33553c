#!/bin/bash
# The disk of a primary hangs, and with it that host's member of etcd. The standby takes over without a user.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/standby/uploads.sh"
. "$root/tests/e2e/lib/disk_faults.sh"

for i in 1 2 3; do ext4_disk "$tmp/home$i" 2G; done
uploads_up
expect_exit 0 fly protect shop
await_current
if [ "$primary" != 1 ]; then # the first host is the likeliest to use its own member of etcd
    expect_exit 0 fly volume move data host1
    await_current
fi
await_uploads

step "the disk hangs, and etcd has a change to store"
sick=$primary
third=$((6 - primary - standby))
fsfreeze --freeze "$tmp/home$sick"
run fly cordon "host$third" --addr "10.74.0.$third"
has_moved() { group_is ".primary == \"host$standby\""; }
until_s=$((SECONDS + 80))
until has_moved || ((SECONDS > until_s)); do sleep 1; done
fsfreeze --unfreeze "$tmp/home$sick" # before any failure, whose cleanup would hang
has_moved || fail "the standby has not taken over"
