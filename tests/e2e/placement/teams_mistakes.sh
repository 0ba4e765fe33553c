#!/bin/bash
# No mistake opens a team's machine: bad files, a peer's own row, a restore, or a lost token book.
# Labels: slow cost=30
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
needs restic openssl
export RESTIC_PASSWORD=battery-staple

# rows TITLE CELL1 CELL2 [NAME1]
rows() { printf '%s\n' "name,region,cores,memory_gb,address,$1" "${4:-m1},FRA,4,8,10.9.0.1,$2" "m2,FRA,4,8,10.9.0.2,$3" >"$file"; }
is_refused() {
    run flyrpc machines apply "$file" "${@:2}"
    [ "$code" != 0 ] || fail "the file was accepted"
    expect_text "$err" "$1"
}
# has_teams MACHINE JSON
has_teams() { machines_are "map(select(.name == \"$1\" and .state == \"free\").teams) == [$2]"; }
is_barred() { FLYRPC_TOKEN=$(user_token "$1") expect_exit 77 flyrpc reserve "$2"; }
members_of() { flyrpc users team list --json | jq -r --arg name "$1" '.[] | select(.name == $name).members | join(" ")'; }

own=$tmp/own.csv
printf '%s\n' name,region,cores,memory_gb,address own,FRA,4,8,10.9.0.9 >"$own"
cluster_init a
start_member a --machines "$own"
use_edges regions,launch,read,destroy,watch,run,exec,admin a
for title in team Taems; do
    rows "$title" fw "" && is_refused "'$title' would keep nobody off" --yes
done
rows teams fw ""
accepts_teams() { run flyrpc machines apply "$file" && [ "$code" = 0 ]; }
wait_for 60 "the cluster's version" accepts_teams
is_barred ben m1
expect_exit 0 flyrpc users team add fw ana ben
python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/repository" "$RESTIC_PASSWORD"
expect_exit 0 flyrpc backup setup "$tmp/repository" --every 365d
expect_exit 0 flyrpc backup now

step "a missing or misspelt column and a bad cell are refused, even with --yes"
for title in team taems notes; do
    rows "$title" fw "" && is_refused "column 'teams' is missing" --yes
done
rows notes "" "" renamed && is_refused "column 'teams' is missing" --yes
for cell in 'f/w' '-fw' '";"' '@fw' '*' 'fw=1' "$(seq -f 't%g' -s ' ' 33)"; do
    rows teams "$cell" "" && is_refused "must be up to 32 names" --yes
done
rows labels,teams '@fw,' , && is_refused "empties the teams of 1 machine"

step "an empty cell needs --yes, also in a renamed row, and over gRPC"
rows teams "" fw && is_refused "opens these machines to everybody: m1"
rows teams "" fw renamed && is_refused "opens these machines to everybody: renamed"
run flyrpc rpc call fly.v1.MachinesFile/Apply "{\"text\": \"$(base64 -w0 "$file")\", \"replaces\": 1}"
expect_text "$err" "needs a confirmation"
has_teams m1 '["fw"]' || fail "a refused file has changed the teams"

step "a misspelt team closes, and an export keeps the teams"
rows teams wf ml && expect_exit 0 flyrpc machines apply "$file"
is_barred ana m1
flyrpc machines export >"$file"
expect_exit 0 flyrpc machines apply "$file"
expect_text "$out" "2 machines unchanged"
expect_exit 0 flyrpc history --machine m2 --type machine_changed --json
expect_json '.[0] | .machine_teams == ["ml"] and .by == "admin"'

step "a restore opens no machine, and returns nobody to a team"
expect_exit 0 flyrpc users team remove fw ben
expect_exit 0 flyrpc backup restore --yes
has_teams m1 '["wf"]' && has_teams m2 '["ml"]' || fail "the restore has changed the teams"
expect_equal "$(members_of fw)" ana "the members after the restore"

step "a peer's own file has no teams, and does not take them away"
rows teams fw ml && echo other-name,FRA,4,8,10.9.0.9,fw >>"$file"
expect_exit 0 flyrpc machines apply "$file"
wait_for 30 "the overruled row's teams" has_teams own '["fw"]'
is_barred ben own
stop_node a
printf '%s\n' name,region,cores,memory_gb,teams own,FRA,4,8,fw >"$tmp/teams.csv"
run timeout 60 flynode run --state "$tmp/a/state" --machines "$tmp/teams.csv" --rpc "127.0.0.1:${node_port[a]}" \
    --gossip "127.0.0.1:${node_gossip[a]}" --pub "127.0.0.1:${node_pub[a]}" --beacon=off --http off
expect_text "$err" "allowed only in the cluster's machines file"
echo m2,FRA,2,8,10.9.0.2 >>"$own"

step "without its token book, a cluster has no members"
rm "$tmp/a/state/tokens"
start_member a --machines "$own"
wait_for 60 "the peer's own row" machines_are 'any(.name == "m2" and .cores == 2 and .state == "free")'
has_teams m2 '["ml"]' || fail "a peer's own row has opened the machine"
is_barred ana m1
expect_exit 0 flyrpc backup restore --yes
expect_equal "$(members_of fw)" "ana ben" "the restored members"

step "a removal that stops after the revocation leaves no team to the name's next user"
expect_exit 0 flyrpc rpc call fly.v1.Edge/RevokeToken '{"kind": "TOKEN_NOTE_SUBJECT", "value": "ben", "removesUser": true}'
expect_exit 0 flyrpc token create --subject ben --scope regions,launch,read
next_token=$(cat "$out")
FLYRPC_TOKEN=$next_token expect_exit 77 flyrpc reserve m1
expect_text "$err" "ben is not a member"
expect_exit 0 flyrpc users invite ben --yes
expect_equal "$(members_of fw)" ana "the members after the invite"
FLYRPC_TOKEN=$next_token expect_exit 77 flyrpc reserve m1
expect_exit 0 flyrpc users team add fw ben
FLYRPC_TOKEN=$next_token expect_exit 0 flyrpc reserve m1 -- true

step "an empty cell with --yes opens"
rows teams "" "" && expect_exit 0 flyrpc machines apply "$file" --yes
for machine in m1 m2; do wait_for 30 "$machine to open" has_teams "$machine" null; done
FLYRPC_TOKEN=$(user_token cy) expect_exit 0 flyrpc reserve m1
stop_node a
