#!/bin/bash
# `doctor` calls more edges than it calls at once, and names exactly those that a firewall blocks.
# Labels: slow no-asan
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
[ -n "${FLY_OWN_NET:-}" ] || skip "needs a network of its own"
needs nft
ip link set lo up

edges=(e{01..18})
cluster_init a --uses "${#edges[@]}"
start_member a --machines "$root/data/machines.csv"
for edge in "${edges[@]}"; do
    cluster_join "$edge" --roles edge
    start_member "$edge" --names off
done
use_edges regions,read,admin a
wait_for 60 "all nodes to be alive" members_are alive a "${edges[@]}"

step "all edges are reachable"
run flyrpc doctor --json
expect_json '[.[] | select(.about == "ports") | .ok] == [true]'

step "a firewall blocks new connections to the first edge and the last"
expect_exit 0 nft "add table inet wall; add chain inet wall input { type filter hook input priority 0; }
    add rule inet wall input tcp dport { ${node_port[e01]}, ${node_port[e18]} } tcp flags syn drop"
expect_exit 1 flyrpc doctor --json
expect_json '[.[] | select(.about == "ports") | .subject.name] | sort == ["e01", "e18"]'
