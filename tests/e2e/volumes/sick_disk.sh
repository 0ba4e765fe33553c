#!/bin/bash
# A volume that turns read-only is reported, and works again once its host has room. `doctor` tells a full disk, a lack
# of inodes and a failed or hanging disk apart.
# Labels: slow no-asan cost=30
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/disk_faults.sh"

disk=$tmp/one/state
inside() { flyrpc exec shop -- sh -c "$1" >"$out" 2>"$err" </dev/null; }
doctor_says() {
    run flyrpc doctor
    grep -qF -- "$1" "$out"
}
health_is() { flyrpc apps --json >"$out" 2>"$err" </dev/null && jq -e ".[0].health == \"$1\"" "$out" >/dev/null; }

ext4_disk "$disk" 900M
rmdir "$disk/lost+found"
chmod 700 "$disk"
cluster_init one --region SIN
start_member one --host
use_edges regions,launch,run,read,destroy,exec one
mkdir "$tmp/shop"
echo 'worker: sleep 1000' >"$tmp/shop/Procfile"
expect_exit 0 flyrpc deploy "$tmp/shop" --memory 100MB --volume uploads:/v
inside 'echo first >/v/photo && sync -f /v' || fail "cannot write"

step "a volume turns read-only on a host without spare space"
fallocate -l "$(($(df --output=avail -m "$disk" | tail -n 1) - 100))M" "$disk/filler"
fail_volume "$(echo "$disk"/volumes/*/uploads/disk)"
wait_for 60 "the app to be degraded" health_is degraded
expect_text "$out" "is read-only"
wait_for 60 "doctor to name the app" doctor_says "shop: a volume of replica"
wait_for 60 "doctor to name the host's disk" doctor_says "deploys fail and the disks of VMs stop growing"
refuse_text "$out" "has failed: it returns"
! inside 'touch /v/other' || fail "the volume is writable"

step "the volume works again once there is room"
rm "$disk/filler"
wait_for 90 "a write" inside 'echo second >>/v/photo && sync -f /v && cat /v/photo'
expect_equal "$(xargs <"$out")" "first second" "the file"
wait_for 60 "the app to be healthy" health_is healthy
wait_for 60 "doctor to find enough space" doctor_says "hosts with enough free disk space: 1"

step "a full host loses writes that were not synced, and the program restarts once there is room"
inside 'head -c 20000000 /dev/urandom >/v/large && touch /dev/shm/first-run' || fail "cannot write"
fill_disk "$disk"
! inside 'sync /v/large' || fail "a full host has stored the file"
logs_lost_writes() { flyrpc logs shop 2>"$err" </dev/null | grep -F "writes to the volume at /v have failed" >"$out"; }
wait_for 60 "the log to name the lost writes" logs_lost_writes
rm "$disk"/filler*
wait_for 90 "a restart" inside '[ ! -e /dev/shm/first-run ] && echo third >>/v/photo && sync /v/photo'
wait_for 60 "the app to be healthy" health_is healthy

step "a sync fails on a host that is full for a moment, and the program restarts although it never writes again"
inside 'touch /dev/shm/second-run && sync -f /v' || fail "cannot write"
fill_disk "$disk"
! inside 'echo fourth | dd of=/v/photo oflag=append conv=notrunc,fdatasync' || fail "a full host has stored the journal"
rm "$disk"/filler*
wait_for 90 "a restart" inside '[ ! -e /dev/shm/second-run ]'
inside 'echo fifth >>/v/photo && sync /v/photo' || fail "the volume is not writable"
wait_for 60 "the app to be healthy" health_is healthy

step "the host runs out of inodes"
mkdir "$disk/many"
(cd "$disk/many" && seq "$(($(df --output=iavail . | tail -n 1) - 5000))" | xargs touch)
wait_for 60 "doctor to miss the inodes" doctor_says "has run out of inodes"
rm -r "$disk/many"

step "the disk hangs, and then works again"
expect_exit 0 flyrpc stop shop --wait
fsfreeze --freeze "$disk"
wait_for 90 "the node to notice the hang" grep -q ' disk\.failed ' "$tmp/one/log"
fsfreeze --unfreeze "$disk"
wait_for 20 "doctor to name the hang" doctor_says "has failed: it returns I/O errors, hangs"
wait_for 120 "the host to return" doctor_says "hosts with enough free disk space: 1"

step "the disk fails"
fail_disk "$disk"
wait_for 60 "doctor to name the failure" doctor_says "has failed: it returns I/O errors"
expect_equal "$code" 1 "the exit code of doctor"
refuse_text "$out" "enough free disk space"
refuse_text "$out" "apt install"
kill -KILL "${node_pid[one]}"
