#!/bin/bash
# The data path of a synchronous standby, without nodes: lib/standby/stream.py gives flyvolume their orders.
# Labels: slow cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
needs_root
needs qemu-storage-daemon qemu-img protoc
. "$root/tests/e2e/lib/disk_faults.sh"

printf '%s\n' "$tmp"/primary/volumes/ada/{one,two}/disk >>"$tmp/mounts"
ext4_disk "$tmp/primary" 900M
ext4_disk "$tmp/standby" 1500M
expect_exit 0 protoc -I "$root/proto" --python_out "$tmp" "$root"/proto/fly/v1/*.proto
echo "seed $default_seed"
PYTHONPATH=$tmp /usr/bin/python3 -u "$root/tests/e2e/lib/standby/stream.py" "$tmp" "$default_seed" ||
    fail "$(cat "$tmp"/*/standby/*/daemon.log)"
