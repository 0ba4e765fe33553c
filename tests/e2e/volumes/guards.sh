#!/bin/bash
# Nodes keep a volume from being removed while an app mounts it, and from being replaced after its host was lost. A
# drain names the volumes that stay.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
needs restic

call_s=$((10 * call_s))
export RESTIC_PASSWORD=battery-staple
volumes_are() { flyrpc volume list --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null; }
two_hosts() { flyrpc machines --json >"$out" 2>"$err" </dev/null && jq -e 'map(.programs) == [true, true]' "$out" >/dev/null; }
forgotten() { flyrpc slice forget "$slice" --yes >"$out" 2>"$err" </dev/null; }
deploy() { flyrpc deploy "$tmp/app" --name "$1" --region NRT,any --volume "$1:/v:20MB" "${@:2}"; }

a_ports=$vm_ports
cluster_init a --region SIN
start_member a --host --vm-ports "$a_ports"
cluster_join b --roles peer,edge --region NRT
take_vm_ports
start_member b --host --vm-ports "$vm_ports"
use_edges regions,launch,run,read,destroy,exec,watch,admin a
wait_for 60 "both hosts" two_hosts
mkdir "$tmp/app"
echo 'worker: sleep 100000' >"$tmp/app/Procfile"

step "an app without replicas keeps its volume"
expect_exit 0 deploy shop
expect_exit 0 flyrpc scale shop 0
wait_for 60 "the replica to end" volumes_are 'map([.name, .vm, .apps]) == [["shop", "", ["shop"]]]'
expect_exit 1 flyrpc volume remove shop
expect_text "$err" "the app shop mounts it"
expect_exit 0 flyrpc volume list
expect_text "$out" "(shop)"
host=$(flyrpc volume list --json </dev/null | jq -r '.[0].machine')

step "a drain names a volume that no app mounts, and one that cannot move"
tar -c -T /dev/null -f "$tmp/empty.tar"
expect_exit 0 flyrpc volume import loose "$tmp/empty.tar" --size 20MB --machine "$host"
expect_exit 0 flyrpc cordon a
expect_exit 2 flyrpc drain b
expect_text "$err" "volume 'loose' of admin stays on $host, because no app mounts it"
expect_text "$err" "volume 'shop' of admin stays on $host, with the app shop"
expect_exit 0 flyrpc uncordon a
expect_exit 0 flyrpc volume remove loose

step "a host does not replace a volume that has vanished from its disk"
expect_exit 0 flyrpc uncordon b
mv "$tmp/b/state/volumes/admin/shop" "$tmp/unmounted"
expect_exit 1 deploy shop --count 1 --env A=1
expect_text "$err" "volume 'shop' has vanished from the host"
run flyrpc scale shop 1
[ "$code" != 0 ] || fail "the app started without its volume"
expect_text "$err" "volume 'shop' has vanished from the host"
volumes_are 'length == 0' || fail "a volume was created"
mv "$tmp/unmounted" "$tmp/b/state/volumes/admin/shop"
expect_exit 0 flyrpc start shop
expect_exit 0 flyrpc scale shop 0
wait_for 60 "the replica to end" volumes_are 'map(.vm) == [""]'

step "the cluster refuses to replace a lost volume, whoever asks"
expect_exit 0 deploy gone --stop-timeout 1s
expect_exit 0 flyrpc apps destroy gone
expect_exit 0 flyrpc slice list --json
slice=$(json_get '.[] | select(.owner == "b") | .slice')
stop_node b
wait_for 60 "the slice to be forgotten" forgotten
expect_exit 64 deploy shop --count 1
expect_text "$err" "volume 'shop' was lost with its host"
expect_exit 0 flyrpc rpc call --json fly.v1.Apps/Get '{"name": "shop"}'
request=$(json_get '.status.app | {name, revision, change: "APP_CHANGE_DEPLOY", id: "7", found_volumes: ["shop"],
    rollout: {release: (.current | .number = 9 | .processes[0] |= (.release = 9 | .slice = 0 | .count = 1))}}')
run flyrpc rpc call fly.v1.Apps/Change "$request"
expect_text "$err" "volume 'shop' was lost with its host"
expect_exit 64 flyrpc launch --region SIN --cores 0.1 --memory 64MB --volume shop:/v:20MB -- true
expect_text "$err" "volume 'shop' was lost with its host"
expect_exit 64 flyrpc trash restore gone
expect_text "$err" "volume 'gone' was lost with its host b"
expect_exit 64 deploy gone
expect_text "$err" "volume 'gone' was lost with its host b"
expect_exit 0 flyrpc volume list
expect_text "$err" "volume 'gone' of admin was lost with host b"

step "the apps' records name the volumes of a host that has never stated any, as before an upgrade"
stop_node a
rm "$tmp/a/state/machine-ledger"
start_member a --host --vm-ports "$a_ports"
is_lost() { flyrpc volume list 2>&1 </dev/null | grep "volume '$1' of admin was lost" >/dev/null; }
wait_for 60 "the destroyed app's volume to be lost" is_lost gone
is_lost shop || fail "the volume of a live app is not lost"
expect_exit 64 deploy gone

step "volume remove gives a lost volume up, unless an app mounts it"
expect_exit 1 flyrpc volume remove shop
expect_text "$err" "an app mounts volume 'shop'"
expect_exit 0 flyrpc volume remove gone
expect_exit 0 deploy gone --stop-timeout 1s
expect_exit 0 flyrpc apps destroy gone
wait_for 60 "the replica to end" volumes_are 'map([.vm, .apps]) == [["", []]]'
expect_exit 0 flyrpc volume remove gone

step "also while backups are on"
expect_exit 0 flyrpc backup setup "$tmp/repository"
expect_exit 64 deploy shop --count 1
expect_text "$err" "volume 'shop' was lost with its host"
volumes_are 'length == 0' || fail "a volume was created"

step "an imported volume takes its place"
expect_exit 0 flyrpc volume import shop "$tmp/empty.tar" --size 20MB
expect_exit 1 flyrpc volume remove shop
run flyrpc rpc call fly.v1.Apps/Change "$request" # it does not name the volume's host
expect_text "$err" "volume 'shop' was lost with its host"
expect_exit 0 deploy shop --count 1
expect_exit 0 flyrpc apps destroy shop
wait_for 60 "the replica to end" volumes_are 'map([.vm, .apps]) == [["", []]]'
expect_exit 0 flyrpc volume remove shop
stop_node a
