#!/bin/bash
# No volume starts empty while an absent host has it, unless the user imports one. doctor names the two volumes once
# that host is back. Every other name is new.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

holds() { flyrpc "${@:2}" --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null; }
await_hosts() { wait_for 60 "both hosts" holds 'map(.programs and .state == "free") == [true, true]' machines; }
deploy() { flyrpc deploy "$tmp/app" --name "$1" --region any --stop-timeout 1s --volume "$1:/v:20MB"; }

alpha_ports=$vm_ports
take_vm_ports
cluster_init alpha --region SIN
start_member alpha --host --vm-ports "$alpha_ports"
cluster_join beta --roles peer,edge --region NRT
start_member beta --host --vm-ports "$vm_ports"
use_edges regions,launch,run,read,destroy,exec,watch,admin alpha
await_hosts
machine=$(json_get '.[] | select(.region == "NRT").name')
mkdir "$tmp/app"
echo 'worker: sleep 100000' >"$tmp/app/Procfile"
tar -c -T /dev/null -f "$tmp/empty.tar"
for name in shop job blog wiki; do
    expect_exit 0 flyrpc volume import "$name" "$tmp/empty.tar" --size 20MB --machine "$machine"
done

step "a host that was shut down"
stop_node beta
wait_for 30 "beta to have left" members_are left beta
expect_exit 75 deploy shop
expect_text "$err" "host beta is not running and may have volume 'shop'"
expect_text "$err" 'tar -c -T /dev/null | flyrpc volume import shop`'
expect_exit 0 flyrpc volume list --json
expect_text "$err" "beta (slice"
expect_text "$err" "volume 'shop' of admin is on host beta"
expect_json 'length == 0'
expect_exit 75 flyrpc volume remove shop --subject admin
FLYRPC_TOKEN=$(token_of alpha launch,run) expect_exit 75 flyrpc launch --region SIN --cores 0.1 --memory 64MB \
    --timeout 3s --volume job:/v:20MB -- true
expect_text "$err" "host beta is not running and may have volume 'job'"
run flyrpc rpc call fly.v1.Apps/Change '{"name": "shop", "change": "APP_CHANGE_DEPLOY", "id": "7", "rollout": {"release":
    {"number": 1, "region": "any", "processes": [{"name": "web", "release": 1, "digest": "ab", "count": 1, "cores": 1,
    "memory_bytes": "64000000", "volumes": ["shop"]}]}}}'
expect_text "$err" "host beta is not running and may have volume 'shop'"
expect_exit 0 deploy news

step "the user asks for an empty volume"
expect_exit 0 flyrpc volume import shop "$tmp/empty.tar" --size 20MB
expect_exit 0 deploy shop

step "a host that gossip has not listed since the edge's start"
stop_node alpha
start_member alpha --host --vm-ports "$alpha_ports"
expect_exit 75 deploy blog
expect_text "$err" "is not running and may have volume 'blog'"
expect_exit 0 deploy mail

step "doctor names both volumes, until the unused one is removed"
start_member beta --host --vm-ports "$vm_ports"
await_hosts
wait_for 60 "both volumes" holds 'map(select(.name == "shop")) | length == 2' volume list
run flyrpc doctor --json
expect_text "$out" volume_duplicated
expect_text "$out" "--machine $machine,"
expect_exit 0 flyrpc volume remove shop --subject admin --machine "$machine"
run flyrpc doctor --json
refuse_text "$out" volume_duplicated

step "a dead host"
kill9_node beta
wait_for 60 "beta to be dead" members_are dead beta
expect_exit 75 deploy wiki
expect_text "$err" "may have volume 'wiki'"
expect_text "$err" "flyrpc machines remove beta"
expect_text "$err" "flyrpc volume import wiki --machine NAME"
expect_exit 0 deploy chat
expect_exit 0 flyrpc machines --json
tar -c -T /dev/null | flyrpc volume import wiki --machine "$(json_get '.[] | select(.region == "SIN").name')" ||
    fail "the advised import has failed"
expect_exit 0 deploy wiki
