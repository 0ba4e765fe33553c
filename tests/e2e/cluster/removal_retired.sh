#!/bin/bash
# Hosts with apps also serve a machines file. Their removal keeps the file's allocations, and moves or replaces the rest.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/rows.sh"

holds() { run fly "${@:2}" --json && jq -e "$1" "$out" >/dev/null 2>&1; }
tolerates_loss() { holds '(.slices | all(.together)) and (.summary | contains("Any one node may die"))' cluster store; }
# occupy HOST - sets `slice`, and `vm` to an allocation on a listed machine of that host's slice
occupy() {
    expect_exit 0 fly machines --json
    slice=$(json_get ".[] | select(.name == \"$1\").slice")
    expect_exit 0 fly launch --cores 8 --memory 1 --json \
        --candidates "$(json_get "map(select(.slice == \"$slice\" and .name != \"$1\"))[0].name")"
    vm=$(json_get .id)
}
expect_retired() {
    holds "map(select(.slice == \"$slice\").id) == [\"$vm\"]" list || fail "the slice has other VMs"
    holds "any(.slice == \"$slice\" and .retired and (.left_behind | not))" cluster slice list || fail "not retired"
}
runs_elsewhere() { holds "map(select(.healthy)) | length == 1 and .[0].machine != \"$2\"" ps "$1"; }

with_etcd
app_hosts_up 5
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,run,read,destroy,watch,exec,admin
expect_exit 0 fly login "$(cat "$out")"
write_rows 60
expect_exit 0 fly machines apply "$file"
wait_for 180 "replicated slices" tolerates_loss
mkdir "$tmp/worker"
echo 'worker: sleep 100000' >"$tmp/worker/Procfile"
# deploy_on HOST NAME [OPTION...]
deploy_on() {
    local i
    for i in 1 2 3 4 5; do [ "host$i" = "$1" ] || run fly cordon "host$i"; done
    expect_exit 0 fly deploy "$tmp/worker" --name "$2" --stop-timeout 1s "${@:3}"
    for i in 1 2 3 4 5; do [ "host$i" = "$1" ] || run fly uncordon "host$i"; done
}

step "a healthy host's replica moves, and its allocation stays"
occupy host5
deploy_on host5 mover
expect_exit 0 fly machines remove host5 --yes
expect_retired
wait_for 60 "the replica" runs_elsewhere mover host5

step "a dead host's replica is replaced, and its lost volume holds up no deploy"
occupy host4
deploy_on host4 leased --failover 15s
deploy_on host4 lost --volume lost:/data:20MB
wait_for 180 "replicated slices" tolerates_loss
power_off 4
wait_for 60 "host4 to be dead" holds 'any(.name == "host4" and .state == "dead")' members
expect_exit 1 fly machines remove host4 --json
expect_json '[.losses[].name] | index("unchecked") != null and all(startswith("vm:") | not)'
expect_exit 0 fly machines remove host4 --yes --accept-loss "$(json_get '[.losses[].name] | join(",")')"
expect_retired
wait_for 120 "the replica" runs_elsewhere leased host4
expect_exit 1 fly doctor
expect_text "$out" "flyrpc backup restore --app lost"
refuse_text "$out" "start the node on host4"
expect_exit 0 fly apps destroy lost --yes
expect_exit 64 fly deploy "$tmp/worker" --name lost --volume lost:/data:20MB --stop-timeout 1s
expect_text "$err" "volume 'lost' was lost with its host host4"
expect_exit 0 fly volume remove lost
expect_exit 0 fly deploy "$tmp/worker" --name lost --volume lost:/data:20MB --stop-timeout 1s
