#!/bin/bash
# A rescued store becomes proven after five minutes of service, and not before.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"

is_proven() { grep -qx proven "$tmp/p1/state/etcd/era"; }

listed_peers 3
for name in p2 p3; do kill9_node "$name"; done
wait_for 40 "p1 to wait" is_waiting
began=$SECONDS
expect_exit 0 at_peer 1 cluster store rescue --yes
wait_for 360 "the store to be proven" is_proven
[ $((SECONDS - began)) -ge 300 ] || fail "the store was proven after $((SECONDS - began)) s"
