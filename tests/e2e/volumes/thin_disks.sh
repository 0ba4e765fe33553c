#!/bin/bash
# The disks of VMs are thin. Together they are larger than the host's disk, but never take the host's reserve.
# Labels: slow no-asan cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

reserve_mb=256
host=$tmp/one
free_mb() { sync -f "$host" && df --output=avail -m "$host" | tail -n 1; }
has_free() { [ "$(free_mb)" -ge "$1" ]; }
inside() { flyrpc exec "$1" -- sh -c "$2"; }
works() { inside "$@" >"$out" 2>"$err" </dev/null; }
status_has() { flyrpc status "$1" >"$out" 2>"$err" </dev/null && grep -qF -- "$2" "$out"; }
vm_of() { flyrpc list --json </dev/null | jq -r --arg name "$1" '.[] | select(.name == $name) | .id'; }
disks_ok() {
    run flyrpc doctor --json
    jq -e "map(select(.about == \"host disks\") | .ok) == [$1]" "$out" >/dev/null
}

mkdir "$host" "$tmp/app"
small_disk "$host" 750M || skip "nothing can be mounted here"
cluster_init one --region SIN
start_member one --host
use_edges regions,launch,run,read,destroy,exec one
echo 'worker: sleep 1000' >"$tmp/app/Procfile"

step "four disks of 1 GB take a few megabytes"
expect_exit 0 flyrpc deploy "$tmp/app" --name db --memory 100MB --volume data:/v:30MB
before=$(free_mb)
for name in hog1 hog2 hog3; do
    expect_exit 0 flyrpc deploy "$tmp/app" --name "$name" --memory 200MB
done
has_free $((before - 15)) || fail "three idle VMs took $((before - $(free_mb))) MB"
wait_for 30 "doctor to find enough space" disks_ok true

step "three apps fill the host at once, and each gets ENOSPC before the reserve"
for name in hog1 hog2 hog3; do
    inside "$name" 'dd if=/dev/zero of=/data/all bs=1M; sync -f /data' >"$tmp/$name.out" 2>&1 </dev/null &
    hogs+=($!)
done
wait "${hogs[@]}" || fail "a VM could not flush what it wrote"
for name in hog1 hog2 hog3; do
    expect_text "$tmp/$name.out" "No space left on device"
done
# An allowance is a part of the spare space, so a persistent program gets more with each check.
vm=$(vm_of hog1)
is_blocked() {
    works hog1 'cat /dev/zero >>/data/all; sync -f /data'
    status_has "$vm" "the disk is full" && log_has "the host is out of disk space"
}
wait_for 60 "the host to stop the largest disk" is_blocked
has_free "$reserve_mb" || fail "the VMs took the reserve: $(free_mb) MB are free"
wait_for 30 "doctor to warn" disks_ok false

step "a neighbour still writes to its own disk and to its volume"
wait_for 30 "the neighbour's write" works db 'head -c 500000 /dev/urandom >small && sync small'
expect_exit 0 inside db 'head -c 10000000 /dev/urandom >/v/table && sync /v/table && cksum /v/table'
table=$(cat "$out")

step "a deploy is refused, and the log still accepts changes"
spare_mb=$(($(free_mb) - reserve_mb)) # what the large disks have left for the small ones
[ "$spare_mb" -le 0 ] || fallocate -l "${spare_mb}M" "$host/rest"
expect_exit 2 flyrpc deploy "$tmp/app" --name late --memory 100MB
expect_text "$err" "not enough disk space on the host"
expect_exit 0 flyrpc apps destroy hog2 --purge
refuse_text "$host/log" journal.failed
rm -f "$host/rest"

step "deleted files return their space to the host"
expect_exit 0 inside hog1 'rm /data/all && sync -f /data'
expect_exit 0 inside hog3 'rm /data/all && sync -f /data'
wait_for 60 "the space to return" has_free $((before - 50))
wait_for 30 "the disk to grow again" works hog1 'head -c 20000000 /dev/zero >/data/again && sync /data/again'

step "something else fills the host: a volume takes writes, and a disk that failed is repaired"
fill_disk "$host" || true
expect_exit 0 inside db 'head -c 5000000 /dev/urandom >/v/more && sync /v/more'
# Empty files need no blocks of the VM's disk, but their metadata needs blocks of the host.
# shellcheck disable=SC2016
works hog1 'for i in $(seq 100); do : >/data/empty$i; done; sync -f /data'
wait_for 30 "the disk to fail" eval '! works hog1 "touch /data/again && sync /data/again"'
rm "$host"/filler*
wait_for 60 "the disk to be repaired" works hog1 'echo word >/data/word && sync /data/word'
expect_exit 0 inside hog1 'head -c 20000000 /dev/zero | cmp - /data/again'
expect_exit 0 inside db 'cksum /v/table'
expect_equal "$(cat "$out")" "$table" "the volume's file"

for name in db hog1 hog3; do
    expect_exit 0 flyrpc apps destroy "$name" --purge
done
wait_for 60 "the VMs to be deleted" nothing_left one
expect_exit 0 e2fsck -fn "$host"/state/volumes/*/data/disk
stop_node one
