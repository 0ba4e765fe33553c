#!/bin/bash
# Nothing starts empty in place of a recorded volume: not on a host that has forgotten it, not beside an unfinished
# import, and not after the restore of a backup that lacks it.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
needs restic

call_s=$((10 * call_s))
export RESTIC_PASSWORD=battery-staple
holds() { flyrpc "${@:2}" --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null; }
has_vanished() { flyrpc volume list 2>&1 </dev/null | grep "volume '$1' of admin has vanished" >/dev/null; }
forgotten() { flyrpc slice forget "$slice" --yes >"$out" 2>"$err" </dev/null; }
stop_app() {
    expect_exit 0 flyrpc scale "$1" 0
    wait_for 60 "the replica to end" holds 'all(.vm == "")' volume list
}
deploy_idle() {
    expect_exit 0 flyrpc deploy "$tmp/app" --name "$1" --region "$2" --stop-timeout 1s --volume "$1:/v:20MB"
    stop_app "$1"
}
expect_no_start() {
    run flyrpc scale shop 1
    [ "$code" != 0 ] || fail "the app started without its volume"
    expect_text "$err" "volume 'shop' has vanished from the host"
    stop_app shop
}

a_ports=$vm_ports
volumes=$tmp/a/state/volumes/admin
cluster_init a --region SIN
start_member a --host --vm-ports "$a_ports"
use_edges regions,launch,run,read,destroy,exec,watch,admin a
wait_for 60 "the host" holds 'map(.programs) == [true]' machines
mkdir "$tmp/app"
echo 'worker: sleep 100000' >"$tmp/app/Procfile"
head -c 12M /dev/urandom >"$tmp/noise"
tar -C "$tmp" -cf "$tmp/noise.tar" noise
tar -C "$tmp" -cf "$tmp/small.tar" app
deploy_idle shop SIN
expect_exit 0 flyrpc volume import loose "$tmp/small.tar" --size 20MB
expect_exit 0 flyrpc backup setup "$tmp/repository"
expect_exit 0 flyrpc backup now

step "a volume vanishes before its host has stated any, as at an upgrade"
stop_node a
rm "$tmp/a/state/machine-ledger"
rm -r "$volumes/shop"
start_member a --host --vm-ports "$a_ports"
wait_for 60 "the record" has_vanished shop

step "the host has also forgotten that a VM had it"
rm -r "$tmp/a/state/used-volumes"
expect_no_start

step "an unfinished import is no volume"
mkfifo "$tmp/pipe"
flyrpc volume import shop --size 20MB <"$tmp/pipe" >"$tmp/import.log" 2>&1 &
importer=$!
exec 7>"$tmp/pipe"
head -c 8M "$tmp/noise.tar" >&7
wait_for 60 "the import to begin" test -d "$volumes/shop"
expect_exit 1 flyrpc launch --region SIN --cores 0.1 --memory 64MB --volume shop:/v:20MB -- true
expect_text "$err" "volume 'shop' has vanished from the host"
expect_no_start
exec 7>&-
! wait "$importer" || fail "a truncated archive was imported"
wait_for 60 "the directory to go" test ! -d "$volumes/shop"
expect_exit 0 flyrpc volume import shop "$tmp/small.tar" --size 20MB
expect_exit 0 flyrpc scale shop 1
stop_app shop

step "backups keep the last copy of a vanished volume"
cluster_join b --roles peer,edge --region NRT
take_vm_ports
start_member b --host --vm-ports "$vm_ports"
wait_for 60 "both hosts" holds 'map(.programs) == [true, true]' machines
deploy_idle wiki NRT
rm -r "$volumes/loose"
mv "$tmp/b/state/volumes/admin/wiki" "$tmp/unmounted"
wait_for 60 "the record" has_vanished loose
run flyrpc backup now
expect_text "$err" "volume loose of admin was not copied: it has vanished from host a"
mv "$tmp/unmounted" "$tmp/b/state/volumes/admin/wiki"
is_away() { flyrpc volume list 2>&1 </dev/null | grep "volume 'wiki' of admin is on host b" >/dev/null; }

step "an absent host delays only the restore of what it has"
expect_exit 0 flyrpc scale wiki 1
stop_app wiki
expect_exit 0 flyrpc apps destroy wiki
expect_exit 0 flyrpc slice list --json
slice=$(json_get '.[] | select(.owner == "b") | .slice')
stop_node b
wait_for 60 "b to be absent" is_away
run flyrpc backup restore --app wiki --yes
expect_text "$err" "host b does not answer, and has volume wiki"
expect_exit 0 flyrpc backup restore --volume loose --yes

step "an app stays stopped if its volume is lost, and the backup lacks it"
wait_for 60 "the slice to be forgotten" forgotten
run flyrpc backup restore --app wiki --yes
expect_text "$err" "it stays stopped, because the backup has no copy of its volume wiki"
stop_node a
