#!/bin/bash
# Two of three copies are lost for good: slices wait, until somebody says that the third one counts. A node
# that comes back with an old copy takes part again, and its copy does not.
# Labels: slow cost=100 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"

own_etcd
copies() { flyrpc replicas --json 2>/dev/null </dev/null | jq -e --argjson n "$1" '(.replicas | map(select(.up)) | length) == $n' >/dev/null; }

step "three peers with copies, and VMs"
three_peers
start_move
wait_for 200 "their logs to be together" shared 3
wait_for 20 "three copies to be known" copies 3
for ((i = 0; i < 20; i++)); do
    expect_exit 0 launch --key "key-$i"
done
FLYRPC_ADDR=127.0.0.1:${node_port[p2]} wait_for 20 "p2 to know three copies" copies 3
expect_exit 1 flyrpc replicas rescue --yes --addr "tcp://127.0.0.1:${node_port[p2]}"
expect_text "$err" "3 of 3 etcd members are up: no rescue is needed"

step "two are lost"
kill9_node p1
kill9_node p3
rm -rf "$tmp/p3"
wait_for 30 "two to be silent" copies 1
expect_exit 75 launch --timeout 3s
expect_exit 0 flyrpc replicas
expect_text "$out" "Slices are unavailable"
expect_exit 1 flyrpc doctor
expect_text "$out" "etcd has no quorum"
refuse_text "$out" "does not serve requests"

step "the third one counts, though it has started again and knows of no others"
kill9_node e
kill9_node p2
peer launch_member 2
start_member e --roles edge
waits() { flyrpc replicas --addr "tcp://127.0.0.1:${node_port[p2]}" 2>"$err" </dev/null | grep >/dev/null "Slices are unavailable"; }
wait_for 20 "it to say that slices wait" waits
expect_exit 64 flyrpc replicas rescue --addr "tcp://127.0.0.1:${node_port[p2]}"
expect_exit 0 flyrpc replicas rescue --yes --addr "tcp://127.0.0.1:${node_port[p2]}"
all_there() { flyrpc list --json --timeout 2s >"$out" 2>"$err" </dev/null && [ "$(jq length "$out")" -eq 20 ]; }
wait_for 60 "all VMs to be listed" all_there
expect_exit 0 launch

step "who comes back has no copy, and leads its slice"
peer start_member 1
node_leads() { flyrpc slice list --json 2>/dev/null </dev/null | jq -e 'any(.[]; .owner == "p1" and .state == "serving")' >/dev/null; }
wait_for 30 "p1 to lead its slice" node_leads
expect_exit 0 launch --key key-3
expect_json '.replayed'
new_copy() { [[ "$(awk '$1 == "seat" { print $2 }' "$tmp/p1/state/etcd/seat")" == 2?????? ]]; }
wait_for 60 "p1 to have a copy of the new era" new_copy
