#!/bin/bash
# Eight waiters keep their order when one killed node had both the line and the slice of their machine.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"
own_etcd

peers=(p1 p2 p3)
write_rows 24
cluster_init p1
for name in "${peers[@]}"; do
    [ "$name" = p1 ] || cluster_join "$name"
    start_member "$name"
done
use_edges regions,launch,read,destroy,admin,watch "${peers[@]}"
wait_for 60 "the peers" members_are alive "${peers[@]}"
expect_exit 0 flyrpc machines apply "$file"
start_move
wait_for 120 "the replicated store" shared 3
may_lose_a_node() { flyrpc cluster store 2>/dev/null | grep -i 'any one node may die' >/dev/null; }
wait_for 120 "a store that survives a loss" may_lose_a_node
settles 24
expect_exit 0 flyrpc rpc call fly.v1.Line/List '{}'
acting=$(json_get .node)
machine=$(names_in "$(slice_led_by "$acting")" | sed -n 1p)

step "eight waiters for $machine of $acting"
expect_exit 0 flyrpc reserve --candidates "$machine" --json
vm=$(json_get .id)
for i in {1..8}; do
    FLYRPC_ADDR=127.0.0.1:${node_port[${peers[i % 3]}]} waits "w$i" reserve --candidates "$machine" --json
done
for i in {1..8}; do
    [ "$i" != 3 ] || kill9_node "$acting"
    wait_for 120 "the release" flyrpc destroy "$vm" --yes --timeout 30s >/dev/null 2>&1
    is_served "w$i"
done
