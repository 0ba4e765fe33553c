#!/bin/bash
# The successor's slice moves into etcd. The peer that takes it over knows its text keys and used invites.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"

scopes=regions,launch,destroy,read,watch,run,exec,admin
start() {
    printf '%s\n' name,region,cores,memory_gb "$1-1,SIN,64,64" >"$tmp/$1.csv"
    start_member "$1" --machines "$tmp/$1.csv"
}
succeeds() { "$@" >"$out" 2>"$err" </dev/null; }
is_replicated() { succeeds flyrpc cluster store && grep -q "Any one node may die" "$out"; }
are_local() { succeeds flyrpc cluster store --json && jq -e 'all(.slices[]; .together | not)' "$out" >/dev/null; }
login() { XDG_CONFIG_HOME=$tmp/login env -u FLYRPC_ADDR -u FLYRPC_TOKEN flyrpc login "$1"; }
invite() { expect_exit 0 flyrpc users invite ada --scope read && cat "$out"; }
lose() {
    kill9_node "$1"
    wait_for 60 "$1 to be dead" members_are dead "$1"
}

step "the first node is lost while the slices are local"
own_etcd
cluster_init p1 --roles-for-join peer,edge,admit
start p1
for node in p2 p3 p4; do
    cluster_join "$node" --roles peer,edge,admit
    start "$node"
done
use_edges "$scopes" p2
start_move
wait_for 200 "replicated slices" is_replicated
expect_exit 0 flyrpc cluster store local
wait_for 60 "local slices" shared 0
wait_for 60 "the edge to know that" are_local
expect_exit 0 flyrpc cluster slice list --json
read -r home other _ <<<"$(json_get 'sort_by(.slice) | map(.owner) - ["p1"] | join(" ")')"
use_edges "$scopes" "$other"
lose p1
expect_exit 0 flyrpc machines remove p1 --yes --accept-loss invites,unchecked
expect_exit 0 launch --key kept
vm=$(json_get .id)
used=$(invite)
unused=$(invite)
expect_exit 0 login "$used"

step "replication resumes, and another peer takes over the successor's slice"
wait_for 60 "the command to be accepted" succeeds flyrpc cluster store together
wait_for 200 "replicated slices" is_replicated
lose "$home"
wait_for 60 "the takeover" succeeds launch --key kept
expect_equal "$(json_get .id)" "$vm" "the key's VM"
expect_exit 77 login "$used"
expect_text "$err" "already used"
expect_exit 0 login "$unused"

step "the removal of its node leads to the next successor"
expect_exit 0 flyrpc destroy "$vm"
expect_exit 0 flyrpc machines remove "$home" --yes --accept-loss unchecked
expect_text "$err" "may start a second VM"
wait_for 60 "a launch" succeeds launch --key new
expect_exit 77 login "$unused"
expect_exit 0 login "$(invite)"
