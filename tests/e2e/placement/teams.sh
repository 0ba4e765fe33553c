#!/bin/bash
# A machine with teams serves only their members: launches, bookings, the line, drains, and the HTTP API.
# Labels: slow cost=30
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"
. "$root/tests/e2e/lib/dash.sh"

declare -A tokens
as() { FLYRPC_TOKEN=${tokens[$1]} "${@:2}"; }
# gets USER MACHINE COMMAND... - sets $vm
gets() {
    as "$1" expect_exit 0 flyrpc "${@:3}" --json
    expect_equal "$(json_get .machine)" "$2" "the machine of '${*:3}'"
    vm=$(json_get .id)
}
frees() {
    expect_exit 0 flyrpc destroy "$vm" --yes
    wait_for 30 "all machines to be free" machines_are 'all(.cores_free == .cores)'
}
# is_barred USER TEAMS COMMAND...
is_barred() {
    as "$1" expect_exit 77 flyrpc "${@:3}"
    expect_text "$err" " $2, and $1 is not a member"
}
offers() { as "$1" flyrpc candidates --whole-machine --json "${@:3}" | jq -e --arg names "$2" '[.candidates[].machine] | sort | join(" ") == $names' >/dev/null; }
knows() { FLYRPC_ADDR=127.0.0.1:${node_port[$1]} flyrpc users team list --json | jq -e "$2" >/dev/null; }

free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --http "${dash_url#*//}"
cluster_join b --roles peer,edge
start_member b
use_edges regions,launch,read,destroy,watch,admin a
wait_for 30 "all nodes" members_are alive a b
tokens[admin]=$FLYRPC_TOKEN
for user in ana ben cy; do tokens[$user]=$(user_token "$user"); done
cat >"$file" <<CSV
name,region,cores,memory_gb,labels,Teams
fw-01,FRA,8,8,board,FW
both,FRA,6,8,rig,"ml, fw"
ml-01,NRT,16,64,big,ml
pool,FRA,4,8,board,
CSV
accepts_teams() { run flyrpc machines apply "$file" && [ "$code" = 0 ]; }
wait_for 60 "the cluster's version" accepts_teams
settles 4
machines_are 'map({(.name): [.teams, .labels]}) | add | .both == [["fw", "ml"], ["rig"]] and .pool == [null, ["board"]]' ||
    fail "the list lacks the teams"

step "only an admin changes a team, and only one that has a machine"
as ana expect_exit 77 flyrpc users team add fw ana
expect_exit 1 flyrpc users team add fww ana
expect_text "$err" "no machine has the team fww"
expect_exit 0 flyrpc users team add fw ana cy
expect_exit 1 flyrpc users team remove fw cy anna
expect_text "$err" "anna is not a member"
wait_for 30 "the other edge" knows b '. == [{name: "fw", machines: 2, members: ["ana", "cy"]}, {name: "ml", machines: 2, members: []}]'
as ana knows a '.[0].members == ["ana"]' || fail "a user sees the teams of others"

step "others get only the pool, however they ask"
is_barred ben fw reserve fw-01
is_barred ben fw reserve fw-01 --wait-for-room 1m
is_barred ben fw reserve fw-01 --at +2h --until +1h
is_barred ben fw launch --candidates fw-01 --cores 1 --memory 1
is_barred ben fw,ml reserve --where rig
is_barred ben fw,ml launch --region FRA --cores 5 --memory 1
is_barred ben ml launch --region NRT --cores 1 --memory 1
is_barred ana ml launch --region any --cores 12 --memory 1
is_barred ben fw,ml reserve --where board --and --where rig
as ben expect_exit 64 flyrpc rpc call fly.v1.Edge/Launch '{"wholeMachine": true, "where": "@fw"}'
gets ben pool launch --region FRA --cores 3 --memory 1
as ben expect_exit 2 flyrpc launch --region FRA --cores 3 --memory 1
as ben expect_exit 2 flyrpc launch --region any --cores 1 --memory 1 --count 2
frees
offers ben pool || fail "a lookup offers another team's machine"
as ben expect_exit 2 flyrpc candidates --whole-machine --where rig
expect_text "$err" "only other teams: fw,ml"
offers ben pool --at +2h --until +1h || fail "a list for a booking offers another team's machine"
as ben expect_exit 0 flyrpc why --region FRA --cores 1 --memory 1
grep -q "fw-01 .*serves only other teams" "$out" || fail "why does not name the reason"

step "members get their machines and the pool"
offers ana "both fw-01 pool" || fail "a lookup lacks a member's machines"
offers ana "both fw-01 pool" --at +2h --until +1h || fail "a list for a booking lacks a member's machines"
gets ana fw-01 launch --region any --cores 7 --memory 1 && frees
gets ana pool reserve --where board && frees
gets ana fw-01 reserve fw-01 --at +2h --until +1h && frees
as ana expect_exit 0 flyrpc reserve --where rig -- sh -c 'echo "$FLY_MACHINE $FLY_MACHINE_LABELS"'
expect_text "$out" "both rig"
gets ana both reserve both --ttl 1h && frees

step "an admin must name the machine"
is_barred admin ml reserve --where big
offers admin pool || fail "a lookup offers an admin a team's machine"
gets admin ml-01 reserve ml-01 && frees

step "a waiter claims only machines that it may use, and follows its user's teams"
gets admin pool reserve pool --ttl 1h && pool_vm=$vm
as ben waits first reserve --where board --ttl 1h --json
gets ana fw-01 reserve --where board --ttl 1h
as cy waits second reserve fw-01 --ttl 1h
expect_exit 0 flyrpc users team remove fw cy
err=$tmp/second.err expect_end "${waiter_pid[second]}" 77
expect_text "$tmp/second.err" "fw-01 serves only the team fw"
expect_exit 0 flyrpc destroy "$vm" --yes
expect_line first
expect_exit 0 flyrpc users team add fw ben
is_served first
expect_equal "$(jq -r .machine "$tmp/first.out")" fw-01 "the new member's machine"

step "leaving a team ends no reservation"
expect_exit 0 flyrpc users team remove fw ben
grep -q "does not end .*$vm" "$err" || fail "the command does not name the reservation"
as ben expect_exit 0 flyrpc extend "$vm" 2h
expect_exit 0 flyrpc destroy "$pool_vm" --yes
frees
is_barred ben fw reserve fw-01

step "a drain uses the teams of each VM's owner"
gets ben pool launch --candidates pool --cores 1 --memory 1 --name of-ben
gets ana pool launch --candidates pool --cores 1 --memory 1 --name of-ana
run flyrpc machines drain pool
expect_text "$out" of-ben
expect_exit 0 flyrpc list --json
expect_json 'map({(.name): .machine}) | add | .["of-ben"] == "pool" and .["of-ana"] != "pool"'

step "HTTP"
dash POST /v1/teams/ml/add -H 'Content-Type: application/json' -d '{"users": ["cy"]}' && http_is 200
dash POST /v1/teams/ml/add -H 'Content-Type: application/json' -d '{"users": [7]}' && http_is 400
dash GET /v1/teams && expect_json '.teams[1].members == ["cy"]'
dash GET /v1/machines && expect_json '.machines[] | select(.name == "ml-01") | .teams == ["ml"] and .labels == ["big"]'
launch='{"region": "NRT", "cores": 1, "memory": 1000000000}'
as ben dash POST /v1/vms -H 'Content-Type: application/json' -d "$launch" && http_error 403 TEAM
as cy dash POST /v1/vms -H 'Content-Type: application/json' -d "$launch" && http_is 201
dash POST /v1/teams/ml/remove -H 'Content-Type: application/json' -d '{"users": ["cy"]}' && http_is 200
dash GET /v1/team-changes && expect_json '.changes[0] | .type == "team_left" and .owner == "cy" and .team == "ml" and .by == "admin"'

step "the history has each change, and a removed user leaves every team"
expect_exit 0 flyrpc users remove ana
expect_text "$err" "cancelled ana's membership of fw"
expect_exit 0 flyrpc history --owner ana --json
expect_json 'map(select(.type | startswith("team_")) | [.type, .team, .by]) == [["team_left", "fw", "admin"], ["team_joined", "fw", "admin"]]'
stop_node b
stop_node a
