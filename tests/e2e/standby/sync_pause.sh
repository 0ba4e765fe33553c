#!/bin/bash
# A primary that reaches neither its synchronous standby nor the quorum pauses its programs. They continue once the copy
# is stale. If the lease ends instead, no further sync succeeds, and the old copy keeps the unsynced writes.
# Labels: slow no-asan cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"

call_s=$((3 * call_s))
volumes=(data)

await_synchronous() { await_group '.sync == "synchronous" and .writable and .failover_armed'; }
find_program() { idler=$(pgrep -xf 'sleep 54321'); }
wake_program() { pkill -P "$(($(ps -o ppid= -p "$idler")))" -xf 'sleep 12345'; }
is_paused() { [[ $(ps -o stat= -p "$idler") == T* ]]; }
is_running() { [[ $(ps -o stat= -p "$idler") == S* ]]; }
has_ended() { ! process_mark "$1" >/dev/null; }
process_in() { cat "$tmp/home$1"/state/standby/[0-9a-f]*/"$2"; }
volume_file() { debugfs -R "cat /data/$1" "$tmp/image" 2>/dev/null; }

step "an app that syncs a file when it is woken"
with_etcd
app_hosts_up 3
expect_mounts
mkdir "$tmp/app"
echo 'worker: sh work' >"$tmp/app/Procfile"
cat >"$tmp/app/work" <<'SH'
: >/tmp/acknowledged
sleep 54321 &
for word in first second third; do
    sleep 12345
    echo "$word" >/v/unsynced
    echo "$word" >/v/synced && sync /v/synced && echo "$word" >>/tmp/acknowledged
done
SH
expect_exit 0 fly deploy "$tmp/app" --name app --memory 100MB --volume data:/v
expect_exit 0 fly protect app --sync --failover 30s
await_synchronous
wait_for 60 "the program" find_program
exec 5<"/proc/$idler/root/tmp/acknowledged" || fail "cannot open the program's record"

step "the agent does not wait for a blocked export"
daemon=$(pgrep -P "$(process_in "$primary" tracker)" -f qemu-storage-daemon)
kill -STOP "$daemon"
expect_exit 0 fly volume list
kill -CONT "$daemon"
await_synchronous

step "the programs pause until the node has had the copy recorded as stale"
freeze "h$primary"
kill -STOP "$(process_in "$standby" receiver)"
wait_for 30 "the program" wake_program
wait_for 30 "the pause" is_paused
refuse_text /dev/fd/5 first
thaw "h$primary"
wait_for 30 "the program to continue" is_running
wait_for 30 "the sync" grep -q first /dev/fd/5

step "a cut-off primary acknowledges nothing, and keeps its writes"
await_synchronous
tracker=$(process_in "$primary" tracker)
cut "$primary"
wait_for 30 "the program" wake_program
wait_for 30 "the pause" is_paused
wait_for 120 "the end of the lease" has_ended "$tracker"
refuse_text /dev/fd/5 second
exec 5<&-
mend "$primary"
await_group 'any(.other_copies[]; .old)'
cp --sparse=always "$(group_get '.other_copies[] | select(.old).directory')/data/disk" "$tmp/image"
expect_equal "$(volume_file unsynced)" second "the unsynced file of the old copy"
expect_exit 0 e2fsck -fn "$tmp/image"
wait_for 60 "the new primary" fly exec app -- grep -q first /v/synced
