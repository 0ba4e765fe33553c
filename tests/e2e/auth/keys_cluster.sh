#!/bin/bash
# Key holders, join tokens, rotation and revocation, each with a node that is down meanwhile.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

scopes=read,watch,admin
at() { flyrpc "${@:2}" --addr "127.0.0.1:${node_port[$1]}"; }
as_ada() { env -u FLYRPC_ADDR -u FLYRPC_TOKEN XDG_CONFIG_HOME="$tmp/ada" flyrpc "$@"; }
keys_are() { at "$1" keys --json >"$out" 2>"$err" && jq -e "$2" "$out" >/dev/null; }
sees() { FLYRPC_ADDR=127.0.0.1:${node_port[$1]} members_are "${@:2}"; }
holders_are() { keys_are a "[.nodes[] | select(.alive and .has_token_key and .has_ca_key) | .name] == $1"; }
new_token() {
    expect_exit 0 at "$1" join-token create --json "${@:2}"
    join_token=$(json_get .token)
    token_id=$(json_get .id)
}
# join_via NODE NAME
join_via() { flynode join --state "$tmp/$2" --name "$2" --via "127.0.0.1:${node_port[$1]}" "$join_token"; }
# calls DIRECTORY NODE - what happens when the node of that state directory connects
calls() {
    rm -rf "$tmp/server"
    mkdir -m 700 "$tmp/server"
    find "$tmp/$2/state" -maxdepth 1 -type f ! -name '*.tmp' -exec cp -p -t "$tmp/server" {} +
    expect_exit 0 fly_caller --port "${node_port[$2]}" --state "$1" --server "$tmp/server"
}

step "only nodes with the role admit receive the keys"
cluster_init a --roles-for-join peer,edge,dash,admit
start_member a
FLYRPC_TOKEN=$(token_of a admin) expect_exit 1 at a keys share nobody # waits until the node has settled
cluster_join b
start_member b
for name in c d; do
    cluster_join "$name" --roles peer,edge
    start_member "$name"
done
use_edges "$scopes" a b
wait_for 30 "two key holders" holders_are '["a", "b"]'
wait_for 30 "all members" members_are alive a b c d
for file in issuer.key ca.key tls-ca.key admission.key join-tokens.json; do
    [ ! -e "$tmp/c/state/$file" ] || fail "$file is on c"
done
FLYRPC_TOKEN=$(token_of a read) expect_exit 77 flyrpc keys share c
expect_exit 1 flyrpc keys share nobody
expect_exit 1 flyrpc keys retire
expect_text "$err" "never rotated"
expect_exit 64 flyrpc keys rotate door

step "keys share makes a key holder of a running node"
expect_exit 0 flyrpc keys share c
wait_for 30 "three key holders" holders_are '["a", "b", "c"]'
expect_exit 0 token_of c read

step "every key holder knows a join token's uses and its revocation"
new_token a --roles edge
expect_exit 0 join_via b first
expect_exit 77 join_via c second
expect_text "$err" "used up"
new_token a --roles edge
expect_exit 0 at b join-token revoke "$token_id"
expect_exit 77 join_via c second
expect_text "$err" "revoked"

step "two nodes that race for one use at two key holders are not both admitted"
new_token a --roles edge
join_via b left >/dev/null 2>&1 &
left=$!
join_via c right >/dev/null 2>&1
right=$?
wait "$left" && [ "$right" -eq 0 ] && fail "both were admitted"

step "a node that misses both rotations and a revocation catches up before it listens"
expect_exit 0 flyrpc invite ada --scope "$scopes"
expect_exit 0 as_ada login "$(cat "$out")"
expect_exit 0 flyrpc invite bob
invite=$(cat "$out")
new_token a --roles peer,edge
cluster_join e
start_member e
wait_for 30 "e" members_are alive e
stop_node d
wait_for 30 "d to have left" members_are left d
cp "$tmp/d/state/gossip.key" "$tmp/old-gossip.key"
expect_exit 1 flyrpc members revoke e
expect_text "$err" "--force"
expect_exit 0 flyrpc members revoke e --force --json
expect_json '.down == ["d"] and (.token_key_exposed | not)'
expect_text "$err" "flyrpc cluster slice forget"
wait_for 60 "the revoked node to stop" node_stopped e
node_ended e
expect_text "$tmp/e/log" node.revoked
expect_exit 0 flyrpc members revoke e
expect_exit 0 flyrpc keys rotate token
start_member d
calls "$tmp/e/state" d
expect_text "$out" "was revoked"
wait_for 30 "d to gossip again" sees d alive a b c d
expect_json 'all(.name != "e")'
cmp -s "$tmp/d/state/gossip.key" "$tmp/a/state/gossip.key" || fail "d has another gossip key"
refuse_text "$tmp/d/state/gossip.key" "$(cat "$tmp/old-gossip.key")"
expect_exit 0 at d members
FLYRPC_TOKEN=$(token_of b read) expect_exit 0 at d members
XDG_CONFIG_HOME=$tmp/bob expect_exit 0 env -u FLYRPC_ADDR -u FLYRPC_TOKEN flyrpc login "$invite"
launch_member e
wait_for 30 "the revoked node to give up" node_stopped e
node_ended e
expect_equal "$code" 77 "the exit code of a revoked node"

step "a rotation waits for a live node, and the cluster finishes it without the command"
expect_exit 0 flyrpc keys --json
before=$(json_get '.gossip_keys[0].id')
# d cannot store the new key, and stays alive. A frozen node would count as dead after a few seconds.
mkdir "$tmp/d/state/trust.tmp" || fail "d is still writing its keys"
expect_exit 75 flyrpc keys rotate gossip --timeout 5s
expect_text "$err" "waiting for"
keys_are a '.gossip_keys | map(.state) == ["staged", "active"]' || fail "the key was used too early"
staged=$(json_get '.gossip_keys[0].id')
expect_exit 75 flyrpc keys rotate gossip --timeout 5s
rmdir "$tmp/d/state/trust.tmp"
wait_for 90 "the rotation" keys_are d "(.gossip_keys | map(.id)) == [\"$staged\"] and \"$staged\" != \"$before\""

step "retiring the old token key ends its tokens and watches, but not the caller's login"
flyrpc watch --addr "127.0.0.1:${node_port[d]}" --json >/dev/null 2>&1 &
watch=$!
expect_exit 0 as_ada keys retire
expect_exit 0 as_ada members
for name in a b c d; do
    expect_exit 77 at "$name" members
done
wait "$watch"
expect_equal "$?" 77 "the exit code of the watch"
use_edges "$scopes" b c

step "a join token outlives its maker"
new_token a --roles edge
kill9_node a
expect_exit 0 flynode join --state "$tmp/late" --name late "$join_token"
wait_for 30 "a to be dead" members_are dead a

step "a revoked key holder cannot bring new nodes in with the cluster's CA"
expect_exit 0 flyrpc members revoke a --json
expect_json .token_key_exposed
expect_exit 1 flyrpc doctor
expect_text "$out" "a revoked node knows the token key"
rm "$tmp/a/state/key-contacts"
start_member a
FLYRPC_TOKEN=$(token_of a admin) new_token a --roles peer
cluster_join stranger
stop_node a
calls "$tmp/stranger/state" d
expect_text "$out" "not on the cluster's list of nodes"
new_token b --roles peer,edge
cluster_join f
start_member f
wait_for 30 "a new node" sees d alive f
expect_exit 0 flyrpc keys rotate token --retire
FLYRPC_TOKEN=$(token_of a read) expect_exit 77 at d members
founder=b
use_edges "$scopes" b

step "doctor names a single key holder, and the nodes that could help"
stop_node c
wait_for 30 "c to leave" members_are left c
expect_exit 1 flyrpc doctor
expect_text "$out" "only one live node holds"
expect_text "$out" "flyrpc cluster keys share d f"

step "init --keys founds the same cluster again, without its nodes"
ended=$(token_of b read)
expect_exit 0 flyrpc token revoke "$ended"
for name in b d f; do
    stop_node "$name"
done
mkdir "$tmp/keys"
cp "$tmp"/b/state/{cluster.json,issuer.key,ca.key,tls-ca.pem,tokens,trust} "$tmp/keys"
expect_exit 1 flynode init --state "$tmp/never" --keys "$tmp/keys"
expect_text "$err" tls-ca.key
[ ! -e "$tmp/never" ] || fail "a refused init left a directory"
cp "$tmp/b/state/tls-ca.key" "$tmp/keys"
cluster_init new --keys "$tmp/keys"
start_member new
expect_exit 0 at new members
FLYRPC_TOKEN=$ended expect_exit 77 at new members
FLYRPC_TOKEN=$(token_of a read) expect_exit 77 at new members
cmp -s "$tmp/b/state/tls-ca.pem" "$tmp/new/state/tls-ca.pem" || fail "the TLS CA has changed"
calls "$tmp/d/state" new
expect_text "$out" "not on the cluster's list of nodes"
cluster_join g
start_member g
wait_for 30 "a second node" sees new alive g
for name in g new; do
    stop_node "$name"
done
