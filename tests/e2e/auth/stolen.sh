#!/bin/bash
# What somebody cannot do who has one node's whole state folder: make a user's token or an invite, be another node,
# take a slice, or have a node forgotten. All of it is tried at nodes that this script started.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
cluster_init a
start_member a --machines "$root/data/machines.csv"
for name in b x; do
    cluster_join "$name" --roles peer,edge
done
start_member b
start_member x
use_edges regions,launch,read,destroy,watch,admin a b
wait_for 30 "all to see each other" members_are alive a b x
stop_node x
cp -a "$tmp/x/state" "$tmp/stolen"
cp -a "$tmp/a/state" "$tmp/server" # as fly_caller needs it to know whom it calls
cp -a "$tmp/b/state" "$tmp/other"
admin=$FLYRPC_TOKEN

step "it has no key that signs for users, and one of one's own is none of the cluster's"
for file in issuer.key admission.key ca.key tls-ca.key; do
    [ ! -e "$tmp/stolen/$file" ] || fail "$file was in the folder of a node that only joined"
done
expect_exit 1 flyrpc token create --state "$tmp/stolen" --scope admin
expect_exit 0 flynode init --state "$tmp/own" --name thief --rpc 127.0.0.1:7999 --json
cp "$tmp/own/issuer.key" "$tmp/stolen/"
jq -s '.[0] + {issuer: .[1].issuer, issuer_kid: .[1].issuer_kid}' "$tmp/stolen/cluster.json" "$tmp/own/cluster.json" >"$tmp/forged"
cat "$tmp/forged" >"$tmp/stolen/cluster.json"
expect_exit 0 flyrpc token create --state "$tmp/stolen" --scope admin
forged=$(cat "$out")
FLYRPC_TOKEN=$forged expect_exit 77 flyrpc members
expect_text "$err" "the issuer key does not belong to this cluster"
rm "$tmp/stolen/issuer.key"
cp "$tmp/x/state/cluster.json" "$tmp/stolen/"

step "it is nobody else, and gets nothing that is an admin's"
caller() { expect_exit 0 fly_caller --port "${node_port[a]}" --state "$tmp/stolen" --server "$tmp/server" "$@"; }
caller --credential "$tmp/other"
grep -q '^HELLO 16 NODE_INVALID' "$out" || fail "it was let in as another node"
caller
for method in Admin/ForgetMember Admin/ForgetSlice Admin/CreateJoinToken Edge/Invite Edge/CreateToken Edge/RevokeToken \
    Edge/Cordon Edge/MoveSlice Edge/Launch Edge/Destroy Edge/Releases Apps/Change Apps/Stage; do
    grep -q "^$method 7 ROLE" "$out" || fail "$method: $(grep "^$method" "$out")"
done
grep -q "^Slice/CopyRelease 9 .*does not refer to this release" "$out" || fail "$(grep ^Slice/CopyRelease "$out")"

step "it leads no slice but its own: a changed credential is nobody's"
expect_exit 0 flyrpc slice list --json
before=$(jq -c '[.[] | {slice, owner}] | sort' "$out")
credential=$(cat "$tmp/x/state/credential")
printf '%s\n' "${credential:0:40}$(tr 'A-Za-z' 'B-ZAb-za' <<<"${credential:40:8}")${credential:48}" >"$tmp/x/state/credential"
expect_exit 1 timeout 20 flynode run --state "$tmp/x/state" --rpc "127.0.0.1:${node_port[x]}" --http off
printf '%s\n' "$credential" >"$tmp/x/state/credential"
start_member x
wait_for 30 "all to see each other" members_are alive a b x
expect_exit 0 flyrpc slice list --json
expect_equal "$(jq -c '[.[] | {slice, owner}] | sort' "$out")" "$before" "whose the slices are"
FLYRPC_TOKEN=$admin expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1
