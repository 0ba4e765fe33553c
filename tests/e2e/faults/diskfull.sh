#!/bin/bash
# A disk that is full under a running node (acceptance 4): ENOSPC from a real file system on the
# journal's own writes. Named in the log and counted, launches end with 75, and the node comes back
# by itself when there is room. Then a start on a full disk. Needs root, to mount.
# Labels: no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/disk.sh"

mkdir -p "$tmp/disk" "$tmp/a"
needs_root
small_disk "$tmp/disk" 96M || skip "nothing can be mounted here"
kind=$(findmnt -no FSTYPE "$tmp/disk")
ln -s "$tmp/disk/state" "$tmp/a/state"
mkdir -m 0700 "$tmp/disk/state"

# The hole below begins after one block, so the log must fit into that block. With addresses it would not.
FLY_MACHINES=$tmp/machines.csv
cut -d, -f1,2,4- "$root/data/machines.csv" >"$FLY_MACHINES"

step "a node on $kind, and a few launches"
start_node a
use a launch
for ((i = 0; i < 5; i++)); do
    ask
    expect_equal "$code" 0 "exit code"
done

step "the disk fills up, and the room that the journal had put by is gone too"
for file in "$tmp"/disk/state/slices/*/open-*; do
    fallocate --punch-hole --offset 4096 --length $((8 * 1024 * 1024 - 4096)) "$file" ||
        skip "no holes on $kind"
done
fill_disk "$tmp/disk"
# a launch can also fail because the machine is slow
meets_full_disk() { fails && grep -q ' journal\.failed ' "$tmp/a/log"; }
wait_for 60 "a launch to fail, and the log to say why" meets_full_disk
for ((i = 0; i < 3; i++)); do
    ask_briefly
    [ "$code" -ne 0 ] || expect_equal 1 "$(grep -c journal.recovered "$tmp/a/log")" "reopenings"
done
node_runs a || fail "the node ended"
logged journal.failed "no space|disk full|disk is full|ENOSPC"
failures=$(grep -c ' journal.failed \| journal.reopen_failed ' "$tmp/a/log")

step "room comes back, and so does the node, by itself"
rm "$tmp"/disk/filler*
wait_for 30 "a launch to work" works
logged journal.recovered "recoveries=[0-9]"
settle
printf '%s: failures that were logged: %d\n' "$script" "$failures"

step "killed on a full disk: it does not start, says why, and starts when there is room"
kill9_node a
fill_disk "$tmp/disk"
launch_node a
wait_for 60 "an end, or a start" eval '! node_runs a || grep -q "reopen_failed\|node.refused" "$tmp/a/log" || node_answers a'
if ! node_runs a; then
    node_ended a
    [ "$code" -ne 0 ] || fail "it ended with 0"
    logged node.refused "no space|full"
    rm "$tmp"/disk/filler*
    start_node a
else
    rm "$tmp"/disk/filler*
    wait_for 60 "it to answer" node_answers a
fi
use a launch
wait_for 30 "a launch to work" works
settle
stop_node a
audit_told "$tmp/disk/state"
