#!/bin/bash
# On btrfs, a reserved volume takes no more than its size. Volumes that are copied on write, as before 0.16.0, keep
# working, and doctor names one that has outgrown its size.
# Labels: slow
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
needs mkfs.btrfs restic

image_of() { echo "$tmp"/one/state/volumes/*/"$1"/"${2:-disk}"; }
is_in_place() { [[ $(lsattr -l "$(image_of "$@")") == *No_COW* ]]; }
is_clone() { [[ $(filefrag -sv "$(image_of "$@")") == *shared* ]]; }
used_mb() { sync -f "$tmp/one" && df -BM --output=used "$tmp/one" | tr -dc 0-9; }
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
is_outgrown() { run flyrpc doctor; grep -q "volume $1 of .* has outgrown its size" "$out"; }
write() { expect_exit 0 flyrpc exec db -- python3 /app/write.py "$@"; }
checksums() { expect_exit 0 flyrpc exec db -- cksum /new/rows /old/rows /thin/rows; }
expect_level_usage() {
    local before after
    before=$(used_mb)
    write rewrite "$1"
    after=$(used_mb)
    [ "$after" -lt $((before + 12)) ] || fail "a rewrite of $1 took the host from $before MB to $after MB"
}

mkdir "$tmp/one" "$tmp/db"
truncate -s 3G "$tmp/one.image"
expect_exit 0 mkfs.btrfs -q "$tmp/one.image"
mount -o loop "$tmp/one.image" "$tmp/one" || skip "the kernel cannot mount btrfs"
echo "$tmp/one" >>"$tmp/mounts"
cluster_init one --region SIN
use_edges regions,launch,run,read,destroy,watch,exec,admin one
start_member one --host
wait_for 60 "the host" has_host
cat >"$tmp/db/write.py" <<'PYTHON'
import os, sys
page = os.urandom(1 << 16)
for volume in sys.argv[2:]:
    fd = os.open(f"/{volume}/rows", os.O_RDWR | os.O_CREAT)
    for number in range(512):
        if sys.argv[1] == "fill" or number % 4:
            os.pwrite(fd, page, number * len(page))
    os.fsync(fd)
PYTHON

step "the volume 'old' is stored as 0.15.0 stored it"
tar -cf "$tmp/empty.tar" -T /dev/null
expect_exit 0 flyrpc volume import old "$tmp/empty.tar" --size 60MB
expect_exit 0 env -C "$(image_of old .)" sh -ec 'chattr -C .; cp --reflink=never --sparse=always disk copy
    fallocate -l 60000000 copy; mv copy disk'
! is_in_place old || fail "the old volume has the flag"
expect_exit 0 flyrpc deploy "$tmp/db" --worker --volume new:/new:60MB --volume old:/old --volume thin:/thin -- sleep 1d
write fill new old thin

step "a rewrite takes no space, and a reserved volume shares no blocks with its snapshot"
expect_level_usage new
expect_level_usage thin
! is_outgrown old || fail "doctor names a volume that has its size"
checksums
saved=$(cat "$out")
for volume in new old thin; do expect_exit 0 flyrpc volume snapshot "$volume"; done
is_clone old snapshot-1 && is_clone thin snapshot-1 || fail "a snapshot has copied its data"
expect_level_usage new

step "all three are backed up, and return to their snapshots"
write rewrite old thin
RESTIC_PASSWORD=secret expect_exit 0 flyrpc backup setup "$tmp/backups"
expect_exit 0 flyrpc backup now
expect_exit 0 flyrpc stop db --wait
for volume in new old thin; do expect_exit 0 flyrpc volume restore "$volume" 1 --yes; done
expect_exit 0 flyrpc start db --wait
checksums
expect_equal "$(cat "$out")" "$saved" "the restored files"
expect_level_usage new

step "doctor names the old volume, and its advice helps"
write rewrite old
checksums
saved=$(cat "$out")
wait_for 120 "doctor's finding" is_outgrown old
refuse_text "$out" "volume new of admin has outgrown"
advice=$(grep -o 'flyrpc volume export old [^;]*' "$out")
expect_exit 0 flyrpc stop db --wait
expect_exit 0 env -C "$tmp" sh -c "$advice --yes"
expect_exit 0 flyrpc start db --wait
checksums
expect_equal "$(cat "$out")" "$saved" "the imported files"
expect_level_usage old
! is_outgrown old || fail "doctor still names the volume"
