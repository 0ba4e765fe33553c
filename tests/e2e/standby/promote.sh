#!/bin/bash
# A Compose project whose services share thin volumes, on hosts without a quorum: the group moves as a whole, a dead
# standby blocks nothing, a user promotes the standby, and the former primary never writes again, even when it boots
# alone.
# Labels: cost=200
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"

volumes=(box_shared box_own)

inside() { fly exec "box/$1" -- sh -c "$2" >"$out" 2>"$err" </dev/null; }
put() { wait_for 90 "a write" inside writer "echo $1 >/shared/word && echo $1 >/own/word && sync -f /shared /own"; }
expect_word() {
    wait_for 90 "the reader" inside reader 'cat /shared/word'
    expect_equal "$(cat "$out")" "$1" "the shared volume"
    wait_for 90 "the writer" inside writer 'cat /own/word'
    expect_equal "$(cat "$out")" "$1" "the writer's own volume"
}
modified() { stat -c %y "$@"; }

step "two services that share a volume"
stack_hosts_up
expect_mounts
image_begin tools
image_add /usr/bin/head
image_push tools:1 --config.cmd sleep --config.cmd 100000
mkdir "$tmp/box"
cat >"$tmp/box/compose.yaml" <<'YAML'
services:
  writer: {image: "tools:1", init: true, volumes: ["shared:/shared", "own:/own"]}
  reader: {image: "tools:1", init: true, depends_on: [writer], volumes: ["shared:/shared:ro"]}
volumes: {shared: , own: }
YAML
stack_deploy "$tmp/box"
put one

step "a standby follows writes and deletions, and stays thin"
expect_exit 0 fly volume standby box_own --interval 1s
expect_text "$out" box_shared
await_current
wait_for 90 "a write" inside writer 'head -c 30000000 /dev/urandom >/own/big && sync -f /own'
wait_for 120 "equal images" images_are_equal
await_group '.copy.size_bytes > 30000000'
wait_for 90 "a deletion" inside writer 'rm /own/big && sync -f /own'
await_group '.copy.size_bytes < 20000000'
wait_for 120 "equal images" images_are_equal
run fly volume restore box_own
[ "$code" -ne 0 ] || fail "a volume with a standby was restored"

step "a capture through the daemon is a clean file system with the data"
directory=$(dirname "$(image_on "$primary" box_own)")
capture() { cd "$directory" && flyvolume --capture "$(losetup -nO NAME -j disk)"; }
(capture) || fail "the capture failed"
expect_exit 0 debugfs -R 'cat /data/word' "$directory/new"
expect_equal "$(cat "$out")" one "the file in the capture"
expect_exit 0 e2fsck -fn "$directory/new"
rm "$directory/new"

step "the group moves to the third host"
third=$((6 - primary - standby))
expect_exit 0 fly volume move box_shared "host$third"
expect_word one
await_current
expect_equal "$primary" "$third" "the primary"

step "a drain takes the standby elsewhere"
drained=$standby
expect_exit 0 at 1 flyrpc drain "host$drained"
await_current
expect_equal "$standby" "$((6 - primary - drained))" "the standby"
expect_exit 0 at 1 flyrpc uncordon "host$drained"

step "a dead standby blocks nothing"
tar -c -T /dev/null -f "$tmp/empty.tar"
expect_exit 0 fly volume list --json
expect_exit 0 fly volume import loose "$tmp/empty.tar" --size 20MB --machine "$(json_get '.[0].machine')"
away=$standby
power_off "$away"
put two
await_group '.state == "unknown"'
expect_exit 0 fly volume remove loose
expect_text "$err" "flyrpc trash restore"
power_on "$away"
await_current
wait_for 120 "equal images" images_are_equal

step "a user promotes the standby"
expect_exit 0 fly volume standby box_own --max-loss 2s
from=$primary
power_off "$from"
reboot_mounts "$from"
before=$(modified "$(image_on "$from" box_own)")
await_group '(.reachable | not) and .copy.age_ms > 2000'
expect_exit 64 fly volume promote box_own
expect_text "$err" "of writes may be lost"
refuse_text "$err" "is an estimate"
power_off "$standby" # only wall clocks then date the copy
power_on "$standby"
await_group '(.reachable | not) and .copy.age_ms > 2000 and .copy.age_estimated'
expect_exit 64 fly volume promote box_own
expect_text "$err" "is an estimate"
expect_exit 0 fly volume promote box_own --yes
expect_word two

step "the former primary boots alone, and then reconnects"
waits=$(grep -c agent.volume_waits "$tmp/h$from/log")
start_host "$from"
has_waited() { [ "$(grep -c agent.volume_waits "$tmp/h$from/log")" -gt "$waits" ]; }
wait_for 120 "the host to hold its VMs back" has_waited
put three
mend "$from"
await_group '.state == "current" and (.other_copies | map(select(.old)) | length) == 1'
expect_equal "$(modified "$(group_get '.other_copies[] | select(.old).directory')/box_own/disk")" "$before" \
    "the time of the last write to the old copy"
expect_word three
wait_for 60 "the old copy in the list" list_says "$err" "--old\` moves it to the trash"

step "the old copy may be ahead by more than the bound, so doctor reports it"
await_group '.other_copies[0] | .lead == "ahead" and .lead_ms > 2000 and .expires == null'
wait_for 60 "the amount in the list" list_says "$err" "which exceeds the bound of 2 s"
doctor_reports_old_copy() {
    fly doctor --json >"$out" 2>"$err" </dev/null
    jq -e 'any((.ok | not) and (.what | test("the old copy of volume box_.* may have up to")))' "$out" >/dev/null
}
wait_for 60 "doctor's finding" doctor_reports_old_copy

step "a move names the snapshots and the written files that stay behind"
await_current
wait_for 90 "a write" inside writer 'echo note >/note'
expect_exit 0 fly volume snapshot box_own
expect_exit 0 fly volume move box_shared
expect_text "$err" "the snapshots of volume 'box_own' stay on host$primary"
refuse_text "$err" "the snapshots of volume 'box_shared'"
expect_text "$err" "writer has written files outside any volume: / (5 B: note)"
expect_text "$err" "run: flyrpc trash restore"
