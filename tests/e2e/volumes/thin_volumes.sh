#!/bin/bash
# A thin volume has no size to outgrow. It takes the host's space as fast as it is written, but never the reserve.
# Labels: no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

reserve_mb=256
host=$tmp/one
free_mb() { sync -f "$host" && df --output=avail -m "$host" | tail -n 1; }
has_free() { [ "$(free_mb)" -ge "$1" ]; }
inside() { flyrpc exec "$vm" -- sh -c "$1" >"$out" 2>"$err" </dev/null; }

mkdir "$host" "$tmp/empty"
small_disk "$host" 600M || skip "nothing can be mounted here"
cluster_init one --region SIN
start_member one --host
use_edges regions,launch,run,read,destroy,exec one

step "an empty thin volume takes a few megabytes"
tar -C "$tmp/empty" -cf "$tmp/empty.tar" .
before=$(free_mb)
expect_exit 0 flyrpc volume import data "$tmp/empty.tar"
has_free $((before - 5)) || fail "it took $((before - $(free_mb))) MB"
expect_exit 0 flyrpc volume list --json
expect_json '.[0].free_bytes / 1048576 - $spare | fabs < 20' --argjson spare $((before - reserve_mb))
expect_exit 0 flyrpc launch --json --region SIN --cores 1 --memory 200MB --wait --volume data:/v -- sleep 100000
vm=$(json_get .id)
inside 'head -c 3000000 /dev/urandom >/v/table && sync /v/table && cksum /v/table' || fail "cannot write"
table=$(cat "$out")

step "a fast writer gets ENOSPC before the reserve, and the log says why"
is_blocked() { ! inside 'cat /dev/zero >>/v/all; sync -f /v; exit 1' && log_has "the volume at /v cannot grow"; }
wait_for 60 "the host to stop the volume" is_blocked
has_free $((reserve_mb - 10)) || fail "the volume took the reserve: $(free_mb) MB are free"
inside 'test "$(stat -c %s /v/all)" -gt 100000000' || fail "the volume stopped too early"

step "removed files return to the host, and the others are intact"
inside 'rm /v/all && sync -f /v' || fail "cannot remove the file"
wait_for 60 "the space to return" has_free $((before - 40))
wait_for 30 "the volume to take writes again" inside 'head -c 20000000 /dev/zero >/v/again && sync /v/again'
inside 'cksum /v/table'
expect_equal "$(cat "$out")" "$table" "the checksum"
expect_exit 0 flyrpc destroy "$vm"
wait_for 60 "the VM's end" nothing_left one
stop_node one
