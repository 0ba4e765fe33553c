#!/bin/bash
# The standby of an idle volume stays current without a process or a round's writes. Volumes, with a standby and
# without one, leave a host whose disk other software has filled, and lose nothing.
# Labels: slow no-asan cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"
. "$root/tests/e2e/lib/disk_faults.sh"

call_s=$((3 * call_s))
volumes=(db plain)

inside() { fly exec "$1" -- sh -c "$2" >"$out" 2>"$err" </dev/null; }
# The file names the last round that flyvolume has applied.
state_mark() { cksum "$tmp/home$standby"/state/standby/[0-9a-f]*/state; }
checkers() { pgrep -f -- "--check $tmp/home$primary/state"; }
copy_time() { group_is true && group_get .copy.time; }
time_is_not() { [ "$(copy_time)" != "$1" ]; }
await_rounds() {
    local i
    for ((i = 0; i < $1; i++)); do wait_for 60 "the next round" time_is_not "$(copy_time)"; done
}
is_idle() {
    local before
    before=$(state_mark) && await_rounds 2 && [ "$(state_mark)" = "$before" ]
}
has_stored_time() { compgen -G "$tmp/home$standby/state/standby/*/confirmed-[0-9a-f]*" >/dev/null; }

step "two apps on one of two hosts"
for i in 1 2; do ext4_disk "$tmp/home$i" 1500M; done
app_hosts_up 2
expect_mounts
expect_exit 0 at 1 flyrpc cordon host2
mkdir "$tmp/app"
echo 'worker: sleep 10000' >"$tmp/app/Procfile"
for name in "${volumes[@]}"; do
    expect_exit 0 fly deploy "$tmp/app" --name "$name" --memory 100MB --volume "$name:/v"
    inside "$name" 'head -c 3000000 /dev/urandom >/v/table && sync -f /v' || fail "cannot write"
done
expect_exit 0 at 1 flyrpc uncordon host2
expect_exit 0 fly volume standby db --interval 1s
await_current

step "an idle copy stays current, and its state is not written"
wait_for 120 "the volume to be idle" is_idle
mark=$(state_mark)
checker=$(checkers) || fail "no process checks the volume"
wait_for 60 "the standby to store a confirmed time" has_stored_time
await_rounds 4
await_current
expect_equal "$(state_mark)" "$mark" "the standby's state"
expect_equal "$(checkers)" "$checker" "the primary's checker"

step "a write that the app does not sync ends the idle time"
inside db 'echo unsynced >/v/word' || fail "cannot write"
has_word() { grep -qaF unsynced "$(group_get .copy.directory)/db/disk"; }
wait_for 60 "the word to reach the standby" has_word

step "other software fills the primary's disk, and rounds continue"
inside db 'head -c 1000000 /dev/urandom >>/v/table && sync -f /v && cksum /v/table' || fail "cannot write"
declare -A sums=([db]=$(cat "$out"))
inside plain 'cksum /v/table'
sums[plain]=$(cat "$out")
fill_disk "$tmp/home1" || true
inside db 'echo LAST-ONE | dd of=/v/word conv=notrunc,fdatasync' || fail "cannot overwrite a block"

step "both volumes leave the full host"
for name in "${volumes[@]}"; do
    cat /dev/zero >>"$tmp/home1/filler2" 2>/dev/null
    expect_exit 0 fly volume move "$name" host2
    wait_for 90 "the app on its new host" inside "$name" 'echo new >/v/new && sync /v/new && cksum /v/table'
    expect_equal "$(cat "$out")" "${sums[$name]}" "the table of $name"
    [ -e "$(image_on 2 "$name")" ] || fail "$name is not on host2"
done
inside db 'cat /v/word'
expect_text "$out" LAST-ONE

step "the former primary becomes a current standby once it has room"
rm "$tmp/home1"/filler*
await_current
expect_equal "$standby" 1 "the standby's host"
