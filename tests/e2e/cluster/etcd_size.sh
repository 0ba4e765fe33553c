#!/bin/bash
# The nodes' own etcd stays small: its heap under a large queue, its file after the queue is empty, and its log.
# Labels: slow cost=200 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/etcd_load.sh"

start_store
has_three_replicas() { flyrpc store --json 2>"$err" </dev/null | jq -e '(.replicas | length) == 3' >/dev/null; }
wait_for 60 "three replicas" has_three_replicas

step "80 MB of jobs do not stay in etcd's heap"
load put 5000 16000
echo "heap $(memory_mb RssAnon) MB, resident $(memory_mb VmRSS) MB, file $(file_mb) MB"
[ "$(memory_mb RssAnon)" -le 180 ] || fail "a member has a heap of $(memory_mb RssAnon) MB"
[ "$(file_mb)" -ge 80 ] || fail "the jobs are not in etcd"

step "a long log is rotated while etcd runs"
log=$tmp/p2/state/etcd/log
freeze p2 # or it could rotate the log before the last line
seq 1000000 >>"$log"
thaw p2
rotated() { [ "$(stat -c %s "$log")" -lt 4000000 ]; }
wait_for 60 "the log to be rotated" rotated
grep -qx 1000000 "$log.1" || fail "the end of the log is lost"

step "every member's file shrinks after the queue is empty, and no write fails meanwhile"
load drain 5000 16000
shrunk() {
    launch --timeout 60s >>"$tmp/launched" || fail "a launch failed"
    [ "$(file_mb)" -le 60 ] && [ "$(grep -l member.defragmented "$tmp"/p?/log | wc -l)" -eq 3 ]
}
wait_for 300 "all members to defragment" shrunk
grep -h member.defragmented "$tmp"/p?/log
expect_exit 0 flyrpc list --json
expect_json "length == $(wc -l <"$tmp/launched")"
