#!/bin/bash
# Volumes outlive their VMs: the next one finds its files on the same host, as they were or as they were at a
# snapshot, whoever is killed in between.
# Labels: heavy
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

knows_all() {
    flyrpc slice list --json >"$out" 2>"$err" </dev/null &&
        jq -e 'length == 2 and all(.[]; .state == "serving")' "$out" >/dev/null
}

patience=60s
# launch NAME VOLUME PROGRAM - as a user does; its JSON is $out
launch() {
    run flyrpc launch --json --timeout "$patience" --region SIN --memory 50MB --cores 1 --wait --name "$1" --volume "$2" \
        -- sh -c "$3"
}

# launched NAME VOLUME PROGRAM
launched() {
    launch "$@"
    expect_equal "$code" 0 "the exit code of the launch of $1: $(cat "$err")"
    vm=$(json_get .id)
}

volume_is() {
    flyrpc volume list --json >"$out" 2>"$err" </dev/null && jq -e ".[] | select(.name == \"data\") | $1" "$out" >/dev/null
}

# says PROGRAM TEXT - run in the VM, it prints that
says() {
    expect_exit 0 flyrpc exec "$vm" -- sh -c "$1"
    expect_equal "$(cat "$out")" "$2" "what '$1' says"
}

destroyed() {
    expect_exit 0 flyrpc destroy "$vm"
}

# where - the folder of the volume, on the host that has it
where() { echo "$tmp/$host/state/volumes"/*/data; }

step "two hosts, whose working directory is then removed"
mkdir "$tmp/removed"
cd "$tmp/removed" || fail "cannot enter the directory"
cluster_init a --region SIN --roles-for-join peer,edge,admit
start_member a --host
cluster_join b --region SIN --roles peer,edge,admit
start_member b --host
cd "$OLDPWD" || fail "cannot return"
rmdir "$tmp/removed"
use_edges regions,launch,run,read,destroy,exec,admin a
wait_for 30 "the edge to know both" knows_all

step "a VM makes its volume, which has a size, and has it alone"
launched one data:/srv/db:60MB '[ -e /srv/db/word ] || echo kept >/srv/db/word
    while :; do cp -r /usr/share/misc /srv/db/more; rm -r /srv/db/more; sleep 0.02; done'
wait_for 30 "the program's first write" flyrpc exec "$vm" -- test -s /srv/db/word </dev/null
volume_is '.vm_name == "one" and .size_bytes == 60000000' || fail "volumes: $(cat "$out")"
host=$(flyrpc status --json "$vm" </dev/null | jq -r .node)
expect_exit 0 flyrpc status "$vm"
expect_text "$out" "data, so the VM stays on its machine"
[ -f "$(where)/disk" ] || fail "the volume is not on $host"
expect_exit 1 flyrpc exec "$vm" -- sh -c 'head -c 70000000 /dev/zero >/srv/db/large'
expect_exit 0 flyrpc exec "$vm" -- rm /srv/db/large
launch two data:/srv true
[ "$code" != 75 ] || launch two data:/srv true # the host was slow: the first try was in doubt
expect_equal "$code" 2 "the exit code of a second VM"
expect_text "$err" "VM one is using the volume"
launch two data:/srv:50MB true
expect_text "$err" "omit the size"

step "copied while its VM runs, restored when that is stopped"
expect_exit 0 flyrpc volume snapshot data
expect_text "$out" "snapshot 1"
expect_exit 0 e2fsck -fn "$(where)/snapshot-1" # whole, though its VM writes
says 'echo new >/srv/db/word; cat /srv/db/word' new
expect_exit 1 flyrpc volume restore data
expect_text "$err" "stop the VM first"
expect_exit 1 flyrpc volume remove data
expect_text "$err" "destroy the VM first"
expect_exit 1 flyrpc volume restore data 7
expect_text "$err" "no snapshot 7"
expect_exit 1 flyrpc volume snapshot date
expect_text "$err" "no volume 'date'"
expect_exit 0 flyrpc stop "$vm"
settles '.state == "VM_STATE_STOPPED"'
expect_exit 0 flyrpc volume restore data
expect_exit 0 flyrpc start "$vm"
settles '.state == "VM_STATE_STARTED"'
says 'cat /srv/db/word' kept
destroyed

step "the next VM, with other users, finds the files where they are"
for _ in 1 2 3; do
    launched next data:/mnt/x 'stat -c %u /mnt/x/word; exec sleep 100000'
    expect_equal "$(flyrpc status --json "$vm" </dev/null | jq -r .node)" "$host" "its node"
    says 'cat /mnt/x/word; stat -c %u /mnt/x/word' "kept
0"
    destroyed
done

step "a node that is killed in the middle of a snapshot loses nothing, and nobody waits for ever"
launched next data:/mnt/x 'head -c 40000000 /dev/urandom >/mnt/x/noise; exec sleep 100000'
flyrpc volume snapshot data >/dev/null 2>&1 </dev/null &
asker=$!
copies() { [ -e "$(where)/new" ] || [ -e "$(where)/snapshot-2" ]; }
wait_for 30 "the copy to begin" copies
kill9_node "$host"
wait "$asker"

step "while its host is down, no other one makes a second volume"
other=a
[ "$host" = b ] || other=b
use_edges regions,launch,run,read,destroy,exec,admin "$other"
patience=5s # it is tried again for so long
launch three data:/srv true
patience=60s
expect_equal "$code" 75 "the exit code without its host"
expect_text "$err" "$host"
start_member "$host" --host
wait_for 60 "the edge to know both" knows_all
wait_for 60 "the copy to end" volume_is '.busy | not'
[ ! -e "$(where)/frozen" ] && [ ! -e "$(where)/new" ] || fail "left: $(ls "$(where)")"
says 'cat /mnt/x/word; echo after >/mnt/x/word; sync /mnt/x/word; cat /mnt/x/word' "kept
after"
destroyed

step "removed, it is gone, and the next one is empty"
wait_for 30 "the VM to be gone" volume_is '.vm == ""'
expect_exit 0 flyrpc volume remove data 1
volume_is '[.snapshots[].number] | index(1) == null' || fail "volumes: $(cat "$out")"
expect_exit 0 flyrpc volume remove data
expect_exit 0 flyrpc volume list --json
expect_json 'length == 0'
launched last data:/srv 'exec sleep 100000'
says 'ls -A /srv' ""
destroyed

step "a host that was declared lost is not waited for"
host=$(flyrpc status --json "$vm" </dev/null | jq -r .node)
other=a
[ "$host" = b ] || other=b
use_edges regions,launch,run,read,destroy,exec,admin "$other"
expect_exit 0 flyrpc slice list --json
slice=$(json_get ".[] | select(.owner == \"$host\") | .slice")
wait_for 60 "the VM's end" nothing_left "$host"
kill9_node "$host"
forgotten() { flyrpc slice forget --yes "$slice" >"$out" 2>"$err" </dev/null; }
wait_for 30 "its death to be known" forgotten
expect_exit 64 flyrpc launch --region SIN --memory 50MB --cores 1 --volume data:/srv -- true
expect_text "$err" "volume 'data' was lost with its host $host"
tar -c -T /dev/null -f "$tmp/empty.tar"
expect_exit 0 flyrpc volume import data "$tmp/empty.tar"
launched anew data:/srv 'exec sleep 100000'
expect_equal "$(flyrpc status --json "$vm" </dev/null | jq -r .node)" "$other" "its node"
destroyed
wait_for 60 "the VM's end" nothing_left "$other"
stop_node "$other"
