#!/bin/bash
# The gate's question about a user's SSH keys is answered through the power cut of either of two key holders.
# Labels: slow cost=15
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
needs ssh-keygen

cluster_init a --roles-for-join peer,edge,dash,admit
start_member a
cluster_join b
start_member b
cluster_join e --roles edge
start_member e
use_edges regions,read,admin e
wait_for 60 "the nodes" members_are alive a b e
ssh-keygen -q -N '' -t ed25519 -f "$tmp/ana" || fail ssh-keygen
has_two_copies() {
    run flyrpc users key add "$tmp/ana.pub" --user ana --json && jq -e '.copies == 2' "$out" >/dev/null
}
wait_for 60 "both key holders to store the key" has_two_copies

prints_key() {
    run flyrpc users key print --timeout 5s ana
    [ "$code" = 0 ] && [ "$(cat "$out")" = "$(cut -d' ' -f1,2 "$tmp/ana.pub")" ]
}
for name in a b; do
    step "key holder $name is silent"
    kill -STOP "${node_pid[$name]}"
    wait_for 30 "the key, within the gate's patience" prints_key
    kill -CONT "${node_pid[$name]}"
    wait_for 60 "the nodes" members_are alive a b e
done

step "without a key holder, no key is printed"
kill -STOP "${node_pid[a]}" "${node_pid[b]}"
expect_exit 75 flyrpc users key print --timeout 5s ana
expect_equal "$(cat "$out")" ""
kill -CONT "${node_pid[a]}" "${node_pid[b]}"
for name in e b a; do stop_node "$name"; done
