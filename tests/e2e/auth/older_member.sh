#!/bin/bash
# A 0.16.0 host joins a cluster that already uses newer features. It gets no allocation that it cannot guard, and no
# release that it cannot read.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/old_version.sh"
old_version fb3bed77 flynode flyrpc flyagent flykeeper flyinit flylayer flyuseless flysite flyvolume

holds() { flyrpc "${@:2}" --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null; }
await_hosts() { wait_for 60 "both hosts" holds 'map(.programs and .state == "free") == [true, true]' machines; }
launch() { flyrpc launch --cores 0.1 --memory 64MB --timeout 30s --json "$@"; }

# An older coordinator places by its own rules, so only the result is checked.
avoids_spare() { holds "map(.region) == [range($1) | \"SIN\"]" list --name shop; }

cluster_init alpha --region SIN
start_member alpha --host
use_edges regions,launch,run,read,destroy,exec,watch,admin alpha
expect_exit 0 flyrpc cluster destroy-policy owner
mkdir "$tmp/app"
echo 'worker: sleep 100000' >"$tmp/app/Procfile"
expect_exit 0 flyrpc deploy "$tmp/app" --name shop --region any --stop-timeout 1s
take_vm_ports
PATH=$old:$PATH cluster_join spare --roles peer,edge --region NRT
PATH=$old:$PATH start_member spare --host --vm-ports "$vm_ports"
await_hosts
machine=$(json_get '.[] | select(.region == "NRT").name')

step "allocations go elsewhere, or are refused with the cause"
for words in "--region NRT" "--region NRT --key one" "--region NRT --count 2" "--candidates $machine"; do
    # shellcheck disable=SC2086
    expect_exit 75 launch $words
    expect_text "$err" "spare gets no allocation"
done
expect_exit 0 launch --region NRT,SIN
expect_json '.region == "SIN"'
expect_exit 0 flyrpc candidates --cores 0.1 --memory 64MB --json
expect_json '.candidates | map(.region) == ["SIN"]'
run flyrpc doctor --json
expect_text "$out" "spare runs 0.16.0, and cannot enforce destroy-policy owner"

step "replicas avoid the host, also after a change and a restart"
expect_exit 0 flyrpc scale shop 2
avoids_spare 2 || fail "a replica is on the older host"
expect_exit 0 flyrpc env set shop COLOUR=red
stop_node alpha
start_member alpha --host
await_hosts
expect_exit 0 flyrpc scale shop 3
avoids_spare 3 || fail "a replica is on the older host"
