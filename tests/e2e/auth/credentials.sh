#!/bin/bash
# Stored credentials survive crashes, separate changes on two key holders, a key rotation and the loss of the cluster.
# A removal stays, and so does the revocation of a user. deploy/private.sh uses credentials against real servers.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
needs restic

token_for() { flyrpc token create --state "$tmp/$founder/state" --subject "$1" --scope read,run; }
at() { FLYRPC_ADDR=127.0.0.1:${node_port[$1]} FLYRPC_TIMEOUT=60s flyrpc "${@:2}"; }
# store NODE TARGET - the secret is secret-of-TARGET
store() { at "$1" credentials set "$2" --user me --no-verify --json <<<"secret-of-$2"; }
# lists NODE TARGETS
lists() { at "$1" credentials list --json >"$out" 2>"$err" && [ "$(jq -r 'map(.target) | join(" ")' "$out")" = "$2" ]; }
has_secret() { grep -qaF "secret-of-$2" "$tmp/$1/state/credentials" 2>/dev/null; }
lacks_secret() { ! has_secret "$@"; }
as_admin() { FLYRPC_TOKEN=$admin "$@"; }
succeeds() { run "$@" && [ "$code" -eq 0 ]; }
has_two_copies() { succeeds store a one.example && jq -e '.copies == 2' "$out" >/dev/null; }

step "two key holders and an edge without the keys"
cluster_init a --roles-for-join peer,edge,admit
start_member a
cluster_join b
start_member b
cluster_join c --roles edge
start_member c
use_edges admin,read a
admin=$FLYRPC_TOKEN
wait_for 30 "all members" members_are alive a b c
FLYRPC_TOKEN=$(token_for ada)
bob=$(token_for bob)
wait_for 60 "the second key holder" has_two_copies

step "bad input is refused without repeating it"
expect_exit 64 flyrpc credentials set one.example hunter2 --user me
refuse_text "$err" hunter2
expect_exit 64 flyrpc credentials set https://me:hunter2@git.example
refuse_text "$err" hunter2
expect_exit 64 flyrpc credentials set one.example --user me
expect_text "$err" "the secret is empty"
expect_exit 1 flyrpc credentials remove none.example

step "a confirmed change is on both disks, and on no other node"
expect_exit 0 store a two.example
expect_json '.copies == 2 and .kind == "registry" and .verified == false'
refuse_text "$out" secret-of
has_secret a two.example && has_secret b two.example || fail "a key holder lacks the secret"
wait_for 60 "the edge to forward" succeeds store c gone.example
! grep -rqaF secret-of "$tmp/c" || fail "a node without the keys has a secret"
FLYRPC_TOKEN=$bob expect_exit 0 store a bob.example
FLYRPC_TOKEN=$bob lists a bob.example || fail "bob's list is wrong"
expect_exit 0 python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/repository" staple
RESTIC_PASSWORD=staple as_admin expect_exit 0 at a backup setup "$tmp/repository"
as_admin wait_for 60 "a backup" succeeds at a backup now --json
backup=$(json_get .backup)
stop_node c

step "changes on two key holders that cannot reach each other both survive"
kill9_node a
wait_for 60 "a change without a" succeeds store b from-b.example
expect_json '.copies == 1'
expect_exit 0 at b credentials remove gone.example
kill9_node b
start_member a
wait_for 60 "a change without b" succeeds store a from-a.example
start_member b
all="from-a.example from-b.example one.example two.example"
wait_for 60 "the merge on a" lists a "$all"
wait_for 60 "the merge on b" lists b "$all"
wait_for 30 "the removed secret to leave the disk" lacks_secret a gone.example

step "a key rotation keeps credentials, and the revocation of a user removes them"
as_admin wait_for 30 "both members" members_are alive a b
as_admin expect_exit 0 at a token revoke --subject bob
wait_for 30 "bob's secret to leave a" lacks_secret a bob.example
wait_for 30 "bob's secret to leave b" lacks_secret b bob.example
as_admin expect_exit 0 at a keys rotate token
wait_for 60 "an exchange with the new key" has_two_copies
lists b "$all" || fail "the rotation changed the list"

step "a restore does not undo a removal"
as_admin wait_for 60 "the restore" succeeds at a backup restore --from "$backup" --yes --json
expect_json '.restored == [] and (.notes | map(select(endswith("stays removed"))) | length) == 2'
lists a "$all" || fail "the restore changed the list"
! grep -qaF secret-of "$tmp"/[abc]/log || fail "a log has a secret"
stop_node b
stop_node a

step "a new cluster gets the credentials from the backup"
cluster_init d
start_member d
use_edges admin,read d
RESTIC_PASSWORD=staple wait_for 60 "the restore" succeeds at d backup restore --from "$backup" "$tmp/repository"
FLYRPC_TOKEN=$(token_for ada) lists d "gone.example one.example two.example" || fail "the restored list is wrong"
has_secret d two.example || fail "the secret was not restored"
stop_node d
