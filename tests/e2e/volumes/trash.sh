#!/bin/bash
# Removed volumes and destroyed apps can be restored by their owner, until they expire or the host needs the space.
# Labels: heavy cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/clock.sh"

scopes=regions,launch,run,read,destroy,exec
dash_s=150
state=$tmp/one/state

trash_is() { flyrpc trash list --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null; }
expect_trash() { trash_is "$1" || fail "the trash is not $1: $(cat "$out" "$err")"; }
as_bob() { FLYRPC_TOKEN=$bob "$@"; }
# answering ANSWER COMMAND - on a terminal
answering() { script -qec "$2" /dev/null <<<"$1"; }
# new_volume NAME SIZE
new_volume() { expect_exit 0 flyrpc volume import "$1" "$tmp/empty.tar" --size "$2" --machine "$machine"; }
stored_secrets() { find "$tmp"/*/state/workloads -name '*.env' | wc -l; }
start_one() {
    start_member one --host --host-cores 8 --http "${dash_url#http://}"
    wait_for 60 "the host" has_hosts 1
}
has_hosts() { flyrpc machines --json 2>/dev/null | jq -e "map(select(.host != null)) | length >= $1" >/dev/null; }
# leave_mb SIZE - of the disk free, if it has more
leave_mb() { fallocate -l "$(($(df --output=avail -m "$tmp/one" | tail -n 1) - $1))M" "$tmp/one/filler0" 2>/dev/null; }
shop_is_whole() {
    # shellcheck disable=SC2016
    expect_exit 0 flyrpc exec shop -- sh -c 'echo "$KEY $(cat /v/note)"'
    expect_equal "$(cat "$out")" "hunter2 kept" "the secret and the file"
}

mkdir "$tmp/one" "$tmp/shop"
small_disk "$tmp/one" 1000M || { echo "$script: skipped: nothing can be mounted here"; exit 77; }
tar -cf "$tmp/empty.tar" -T /dev/null
free_port
dash_url=http://127.0.0.1:$port
cluster_init one --region SIN
use_edges "$scopes" one
bob=$(flyrpc token create --state "$state" --subject bob --scope "$scopes")
start_one
machine=$(flyrpc machines --json | jq -r 'map(select(.host != null))[0].name')

step "an app and its volume return with their secret, files, snapshot and collaborator"
printf 'worker: sleep 1000\nidle: sleep 1000\n' >"$tmp/shop/Procfile"
expect_exit 0 flyrpc deploy "$tmp/shop" --memory 64MB --stop-timeout 1s --volume data:/v:20MB --secret KEY=hunter2
expect_exit 0 flyrpc scale shop 0 --process idle
expect_exit 0 flyrpc exec shop -- sh -c 'echo kept >/v/note && sync /v/note'
expect_exit 0 flyrpc volume snapshot data
expect_exit 0 flyrpc apps share shop bob
expect_exit 1 answering n "flyrpc apps destroy shop"
expect_text "$out" "nothing was changed"
shop_is_whole
expect_exit 1 answering n "flyrpc volume restore data 99"
expect_text "$out" "[y/N]"
expect_exit 0 answering n "sh -c 'flyrpc volume restore data 99; echo the script went on'"
refuse_text "$out" "[y/N]"
expect_exit 0 answering n "bash -c 'set -m; flyrpc volume restore data 99; echo the script went on'"
refuse_text "$out" "[y/N]"
expect_exit 1 script -qec "exec flyrpc volume restore data 99" /dev/null # as under `ssh -t`, and nobody answers
expect_text "$out" "no snapshot 99 exists"
expect_exit 0 answering $'flyrpc volume restore data 99\nn\nexit 0' "bash --norc --noediting -i"
expect_text "$out" "7 days. [y/N]"
expect_exit 0 flyrpc apps destroy shop --json
app=$(json_get .trash_id)
expect_text "$err" "flyrpc trash restore $app"
expect_text "$err" "flyrpc trash empty $app"
expect_exit 0 answering y "flyrpc volume remove data"
expect_trash 'map([.kind, .name, .detail]) == [["volume", "data", "with 1 snapshot"], ["app", "shop", "release 1"]]'
! grep -rqa hunter2 "$state"/{workloads,volumes/.trash/"$app"} || fail "the secret is stored in the clear"

step "another user, even a collaborator, can neither see, read, restore nor delete them"
as_bob expect_trash 'length == 0'
as_bob expect_exit 1 flyrpc trash restore "$app"
as_bob expect_exit 0 flyrpc rpc call --json fly.v1.Trash/Read "{\"id\":\"$app\"}"
expect_json '.contents // [] | length == 0'
as_bob expect_exit 0 flyrpc rpc call fly.v1.Trash/Empty "{\"ids\":[\"$app\"]}"
as_bob expect_exit 0 flyrpc trash empty
as_bob expect_exit 77 flyrpc trash empty --all-users
as_bob expect_exit 77 flyrpc trash list --subject ann

step "the entries survive a restart"
stop_node one
start_one
dash POST "/v1/trash/$app/restore?wait=2m"
http_is 200
shop_is_whole
expect_exit 0 flyrpc apps show shop --json
expect_json '.collaborators == ["bob"] and (.processes | map(.count)) == [1, 0]'
expect_exit 0 flyrpc volume list --json
expect_json 'map([.name, (.snapshots | length)]) == [["data", 1]]'
expect_trash 'length == 0'

step "a host that is down is named, and keeps the app when it returns"
cluster_join two --region SIN
take_vm_ports
start_member two --host --host-cores 8 --vm-ports "$vm_ports"
wait_for 60 "both hosts" has_hosts 2
expect_exit 0 flyrpc secrets set shop OTHER=1
kill -KILL "${node_pid[two]}"
node_ended two
wait_for 60 "the host to be missed" members_are dead two
expect_exit 0 flyrpc apps destroy shop
expect_exit 75 flyrpc trash list
expect_text "$err" "host two does not answer"
start_member two --host --host-cores 8 --vm-ports "$vm_ports"
wait_for 60 "an entry on both hosts" trash_is 'map(.machines | length) == [2]'

step "a restore replaces nothing, and a purge deletes the secrets at once"
expect_exit 0 flyrpc trash empty shop
expect_equal "$(stored_secrets)" 0 "the number of files with secrets"
expect_exit 0 flyrpc deploy "$tmp/shop" --memory 64MB --stop-timeout 1s --secret KEY=hunter2
dash DELETE "/v1/apps/shop?wait=2m" --json '{"purge":true}'
http_is 200
has_no_secrets() { [ "$(stored_secrets)" = 0 ]; }
wait_for 30 "the secrets to be deleted" has_no_secrets
expect_exit 0 flyrpc volume remove data
new_volume data 10MB
expect_exit 1 flyrpc trash restore data
expect_text "$err" "already exists"
expect_exit 0 flyrpc trash restore data --name old
expect_exit 0 flyrpc volume remove data --purge
expect_trash 'length == 0'
expect_exit 0 flyrpc volume remove old
dash GET /v1/trash
expect_json '(.entries | map(.name)) == ["old"] and .unreachable == [] and .outdated == []'
dash DELETE "/v1/trash/$(json_get '.entries[0].id')"
expect_json '.entries | length == 1'
expect_trash 'length == 0'

step "the oldest entry gives way to a program that fills the disk, and the doctor tells"
for name in first second; do
    new_volume "$name" 100MB
    expect_exit 0 flyrpc volume remove "$name"
done
expect_exit 0 flyrpc deploy "$tmp/shop" --memory 64MB --stop-timeout 1s --secret KEY=hunter2
expect_exit 0 flyrpc apps destroy shop
wait_for 60 "an entry on both hosts" trash_is '.[0].machines | length == 2'
free_kb=$(df --output=avail -k "$tmp/one" | tail -n 1)
fallocate -l "$((free_kb - 480 * 1024))K" "$tmp/one/filler"
wait_for 30 "an eviction" grep -q trash.evicted "$tmp/one/log"
expect_trash 'map(.name) == ["shop", "second"]'
expect_text "$err" "(volume first) was deleted early"
doctor_tells() { # it waits only two seconds for the hosts
    run flyrpc doctor --json
    jq -e 'map(select(.about == "trash") | .ok) == [false]' "$out" >/dev/null
}
wait_for 30 "the doctor's finding" doctor_tells

step "the sweep that follows an eviction spares the app's two workloads, and no dropped one besides"
dropped_are() { [ "$(find "$state/workloads" -type f ! -newermt 2000-01-01 | wc -l)" = "$1" ]; }
wait_for 30 "only the pinned workloads to remain" dropped_are 2
no_vms() { [ -z "$(ls "$state/vms")" ]; }
wait_for 60 "the directories of the replicas, which keep their workloads, to be removed" no_vms
expect_exit 0 flyrpc trash empty shop
dropped_are 0 || fail "the workloads outlive their entry"

step "a volume that fits only without the trash takes its space"
new_volume large 380MB
expect_trash 'length == 0'

step "what the trash would drop at once, or cannot even record, is deleted only by a purge"
leave_mb 400
expect_exit 1 flyrpc volume remove large
expect_text "$err" "--purge"
dash DELETE /v1/volumes/large
http_is 409
fill_disk "$tmp/one" || true
expect_exit 1 flyrpc volume remove large
expect_exit 0 flyrpc volume list --json
expect_json 'map(.name) == ["large"]'
dash DELETE /v1/volumes/large --json '{"purge":true}'
http_is 200
has_no_volume() { flyrpc volume list --json | jq -e 'length == 0' >/dev/null; }
wait_for 60 "the volume to be deleted" has_no_volume
rm "$tmp/one"/filler*
expect_exit 0 flyrpc deploy "$tmp/shop" --memory 64MB --stop-timeout 1s --machine "$machine"
leave_mb 400
expect_exit 1 flyrpc apps destroy shop
expect_text "$err" "--purge"
dash DELETE "/v1/apps/shop?wait=2m"
http_is 422
expect_exit 0 flyrpc exec shop -- true
expect_exit 0 flyrpc apps destroy shop --purge
rm "$tmp/one"/filler*

step "an entry expires after seven days"
new_volume last 10MB
expect_exit 0 flyrpc volume remove last --json
entry=$state/volumes/.trash/$(json_get .trash_id)
stop_node two
stop_node one
sed -i "1s/^volume [0-9]*/volume $((($(date +%s) - 7 * 86400) * 1000))/" "$entry/entry"
settle_clock "$state"
start_member one --host --host-cores 8
wait_for 60 "the entry to expire" test ! -e "$entry"
stop_node one
