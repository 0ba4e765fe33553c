#!/bin/bash
# A row leaves out one GPU. The others keep their numbers, through restarts, an export and a backup.
# Labels: slow cost=15
# shellcheck disable=SC2016 # the commands expand the variables
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/cleaning.sh"
. "$root/tests/e2e/lib/dash.sh"
needs restic

write() { printf '%s\n' name,region,cores,memory_gb,clean,devices "server,SIN,16,64,10m,$1" "${@:2}" >"$file"; }
equip() { write "$1" && expect_exit 0 flyrpc machines apply "$file" --detach --yes; }
has() { becomes "$1" "[.devices.gpu.total, .devices.gpu.free, .state] == [$2, $3, \"$4\"]"; }
# takes NUMBERS OPTION... - sets `vm`
takes() {
    expect_exit 0 flyrpc reserve --json "${@:2}"
    expect_json ".devices.gpu == $1"
    vm=$(json_get .id)
}
release() { expect_exit 0 flyrpc destroy "$@" --yes && expect_exit 0 flyrpc machines ready server; }

printf '%s\n' name,region,cores,memory_gb,devices 'own,FRA,8,64,gpu=[1 2]' >"$tmp/own.csv"
free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --http "${dash_url#*//}"
cluster_join b --roles edge
start_member b
scopes=regions,launch,read,destroy,admin,watch,tend,run
use_edges "$scopes" b
wait_for 60 "the nodes" members_are alive a b

step "a list without brackets is refused, also for a new machine"
for cell in '"gpu=0,1,3"' 'gpu=0 1 3' 'gpu=[0 1 3'; do
    write "$cell"
    expect_exit 64 flyrpc machines apply "$file" --yes
    expect_text "$err" "gpu=[0 1 3]"
done
write gpu=0,1,3
expect_exit 64 flyrpc machines apply "$file" --yes
expect_text "$err" "8 fields, the header has 6"

step "a number that is held closes the machine until its release, and another holder stays"
equip gpu=4
has server 4 4 free
takes '[0, 1]' --device gpu=2
first=$vm
takes '[2]' --device gpu
broken=$vm
takes '[3]' --device gpu
highest=$vm
release "$first"
equip 'gpu=[0 1 3]'
has server 4 2 cordoned
expect_exit 2 flyrpc reserve --device gpu
release "$broken"
has server 3 2 free
expect_exit 0 flyrpc status "$highest" --json
expect_json '.devices.gpu == [3]'

step "the numbers outlast a restart, and the events have them"
stop_node a
start_member a --http "${dash_url#*//}"
has server 3 2 free
release "$highest"
takes '[0, 1, 3]' --device gpu=3
release "$vm"
expect_exit 0 flyrpc history --type vm_destroyed --json
expect_json '.[0].devices.gpu == [0, 1, 3] and .[1].devices.gpu == [3]'
expect_exit 2 flyrpc reserve --device gpu=4 --wait-for-room 1h --json
expect_json '.error.reason == "NO_MATCH"'

step "the whole server has the three, and so has its cleaning"
expect_exit 0 flyrpc reserve server -- sh -c 'echo $FLY_DEVICES_GPU'
expect_equal "$(cat "$out")" 0,1,3 "the GPUs of the whole server"
stop_node a
start_member a --http "${dash_url#*//}"
flyrpc machines tend --clean "echo \$FLY_DEVICES_GPU >$tmp/cleaned" >"$tmp/tend" 2>&1 </dev/null &
tend=$!
has server 3 3 free
stop_tend
expect_equal "$(cat "$tmp/cleaned")" 0,1,3 "the GPUs of the cleaning"

step "the same count with other numbers is a change, and the export has the list"
write gpu=3
dash PUT '/v1/machines/file?plan=true' -T "$file"
expect_json '.changes[0] | .before.device_numbers == {gpu: [0, 1, 3]} and .before.devices == .after.devices'
flyrpc machines export >"$tmp/exported.csv"
expect_text "$tmp/exported.csv" "gpu=[0 1 3]"
expect_exit 0 flyrpc machines apply "$tmp/exported.csv" --plan
refuse_text "$out" server

step "a backup restores the list, and a peer's own file may have one"
export RESTIC_PASSWORD=secret
python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/repository" "$RESTIC_PASSWORD"
expect_exit 0 flyrpc backup setup "$tmp/repository" --every 365d --node a
expect_exit 0 flyrpc backup now
for name in b a; do stop_node "$name"; done
cluster_init c
start_member c --machines "$tmp/own.csv"
use_edges "$scopes" c
has own 2 2 free
takes '[1]' own --device gpu
printf '%s\n' name,address own,10.0.1.1 >"$tmp/short.csv"
expect_exit 64 flyrpc machines apply "$tmp/short.csv" --yes
expect_text "$err" "column 'devices' is missing"
expect_exit 0 flyrpc backup restore "$tmp/repository"
has server 3 0 cordoned
expect_exit 0 flyrpc machines uncordon --restored
expect_exit 0 flyrpc machines ready server
takes '[0, 1, 3]' server

step "the repaired GPU returns beside a holder"
release "$vm"
takes '[0, 1, 3]' --region SIN --device gpu=3
equip gpu=4
has server 4 1 free
takes '[2]' --region SIN --device gpu
stop_node c
