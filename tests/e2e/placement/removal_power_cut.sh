#!/bin/bash
# `machines remove` goes on right after a replicated peer's power cut, and its plan does not wait for a quorum.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/file_peers.sh"

step "gossip still calls the peer alive"
file_peers 20 a b c d
occupy "$(home_slice d)" kept 8
before=$(allocations)
drop_peer d
kill9_node d
expect_exit 0 flyrpc machines remove d --yes --accept-loss unchecked
allocations_are "$before" || fail "the allocations have changed from $before"

step "two of three peers have just lost their power"
wait_for 120 "replicated slices" is_replicated
talk_to a
kill9_node b
kill9_node c
for name in b a; do
    run timeout 25 flyrpc machines remove "$name" --plan
    [[ $code == 1 || $code == 75 ]] || fail "the plan has ended with $code"
done
