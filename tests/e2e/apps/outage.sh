#!/bin/bash
# Three of four hosts are unplugged for longer than the cluster waits for a lost host. Their replicas stay when the
# hosts return, but the replica of a host that does not return moves.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"

is_healthy() { fly ps site --json >"$out" 2>"$err" </dev/null && jq -e 'map(select(.healthy)) | length == 4' "$out" >/dev/null; }
has_moved() { grep -h 'app.event.*its host is unreachable' "$tmp"/h?/log >"$out"; }
unplug() {
    for i in 2 3 4; do cut "$i"; done
    sleep 20 # the length of the outage
}

with_etcd
app_hosts_up 4
mkdir "$tmp/site"
echo hello >"$tmp/site/index.html"
expect_exit 0 fly deploy "$tmp/site" --count 4 --memory 64MB

step "all hosts return"
unplug
for i in 2 3 4; do mend "$i"; done
wait_for 90 "the hosts" has_hosts 4
wait_for 90 "the replicas" is_healthy
expect_exit 0 fly deploy "$tmp/site" --name other --memory 64MB # so the coordinator decides again
! has_moved || fail "healthy replicas have moved: $(cat "$out")"

step "one host stays away"
unplug
for i in 2 3; do mend "$i"; done
wait_for 120 "the move" has_moved
