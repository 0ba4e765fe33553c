#!/bin/bash
# `doctor` names a node that answers gossip but takes no connection.
# Labels: slow cost=15
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
needs_root
needs nft
[ -n "${FLY_ISOLATED:-}" ] || skip "needs tests/runner/isolate"

findings_are() { run flyrpc doctor --json; jq -e "[.[] | select(.code == \"node_link_down\") | .subject.name] == $1" "$out" >/dev/null; }

cluster_init p
start_member p
cluster_join q --roles peer
start_member q --roles peer
use_edges regions,launch,read,destroy,watch,admin p
wait_for 30 "both nodes" members_are alive p q
findings_are '[]' || fail "a working link is reported"

step "only small packets reach q"
expect_exit 0 nft "add table inet wall; add chain inet wall input { type filter hook input priority 0; }
    add rule inet wall input tcp dport ${node_port[q]} meta length > 200 drop"
stop_node p
start_member p
wait_for 60 "the finding" findings_are '["q"]'
expect_text "$out" "q answers gossip, but p cannot connect to it"

step "the finding ends with the fault"
expect_exit 0 nft delete table inet wall
wait_for 60 "the link" findings_are '[]'
