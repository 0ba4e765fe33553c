#!/bin/bash
# The snapshot of an upgrade with killed nodes and scripts, shared volumes, a standby and a small disk. It also has a
# start that writes only through mmap. For `tests/run --long`.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/upgrades.sh"

needs python3 qemu-storage-daemon
scopes=regions,launch,run,read,destroy,exec

# interrupt COMMAND - kills the node, and the script that waits at the command
interrupt() {
    wait_for 120 "a script at $1" test -s "$tmp/held"
    kill9_node a
    kill_held "$1"
    start_member a --host
}
expect_warning() {
    app_is '.app.history | map(select(.kind == "APP_EVENT_FAILED"))[0].warning' || fail "the history has no warning"
    jq -r '.status.app.history | map(select(.kind == "APP_EVENT_FAILED"))[0].warning' "$out" >"$tmp/warning"
    expect_text "$tmp/warning" "$1"
}
has_hosts() { flyrpc machines --json 2>/dev/null | jq -e "map(select(.host != null)) | length >= $1" >/dev/null; }

step "a project with two volumes"
mkdir "$tmp/a"
small_disk "$tmp/a" 1500M || skip "nothing can be mounted here"
cluster_init a --region SIN
start_member a --host
use_edges "$scopes" a
push_images pulls
project 1
expect_exit 0 flyrpc deploy "$shop"
write first

step "the node is killed during the snapshot, and again between the restores of the two volumes"
touch "$tmp/hold-cp"
project crash
expect_exit 0 flyrpc deploy "$shop" --detach
touch "$tmp/hold-mv"
interrupt cp
interrupt mv
await_rollout
expect_warning "the cluster restored volumes shop_data, shop_wal"
expect_logs "1 first 1" "1 1"
expect_trashed "after the failed release 2 of shop" "1 first crash"

step "and during a rollback with data, which a collaborator may not ask for"
project 2
expect_exit 0 flyrpc deploy "$shop"
write second
expect_exit 0 flyrpc apps share shop bob
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/a/state" --subject bob --scope "$scopes") \
    expect_exit 77 flyrpc rollback shop --with-data
touch "$tmp/hold-mv"
expect_exit 0 flyrpc rollback shop --with-data --detach
interrupt mv
await_rollout
expect_logs "1 first 1 1" "1 1 1"

step "the next rollback with data returns to the newer data"
expect_exit 0 flyrpc rollback shop/db --with-data
expect_logs "1 first 1 2 second 2" "1 1 2 2"
expect_exit 0 flyrpc rollback shop 4 --with-data
expect_logs "1 first 1 1 1" "1 1 1 1"

step "what the new image has fetched counts as traffic"
if [ -n "${FLY_ISOLATED:-}" ] && ip address add 192.0.2.7/32 dev lo; then
    free_port
    python3 -c 'import socket, sys
socket.create_server(("192.0.2.7", int(sys.argv[1]))).accept()[0].sendall(b"job\n")' "$port" &
    expect_exit 0 flyrpc exec shop/db -- sh -c "echo 192.0.2.7 $port >/data/source"
    project pulls
    expect_exit 1 flyrpc deploy "$shop"
    expect_text "$err" "may have taken traffic"
    expect_logs "1 first 1 1 1 pulls job 1" "1 1 1 1 pulls 1"
    expect_exit 0 flyrpc rollback shop --with-data
else
    skip_part "outbound traffic needs the test's own network"
    expect_exit 0 flyrpc restart shop/db --wait
fi

step "a volume that an unchanged service also writes is restored only on request"
project 1 '"data:/data"'
expect_exit 0 flyrpc deploy "$shop"
expect_exit 0 flyrpc exec shop/db -- sh -c 'echo start >/data/log && echo start >/wal/log'
project crash '"data:/data"'
expect_exit 1 flyrpc deploy "$shop"
expect_text "$err" "another VM has also used the data"
expect_exit 0 flyrpc exec shop/client -- sh -c 'echo upload >>/data/log'
expect_logs "start crash 1 upload" "start crash 1"
expect_exit 0 flyrpc rollback shop --with-data
expect_text "$err" "client writes to volume shop_data"
expect_logs "start 1" "start 1"
expect_exit 0 flyrpc exec shop/client -- sh -c 'echo $(cat /data/log)'
expect_equal "$(cat "$out")" "start 1" "what the other service sees"
project 1
expect_exit 0 flyrpc deploy "$shop"

step "a snapshot that does not fit keeps the old image, until the user waives it"
expect_exit 0 flyrpc exec shop/db -- busybox dd if=/dev/urandom of=/data/large bs=1M count=650 conv=fsync
project 2
run flyrpc deploy "$shop"
[ "$code" -ne 0 ] || fail "the new image has started without its snapshot"
expect_text "$err" "too little free disk space"
await_rollout
expect_exit 0 flyrpc exec shop/db -- cat /version
expect_equal "$(cat "$out")" 1 "the image"
expect_exit 0 flyrpc deploy "$shop" --skip-snapshot
expect_text "$err" "no snapshot of volumes shop_data, shop_wal was taken"
expect_exit 0 flyrpc exec shop/db -- busybox rm /data/large

step "a start that writes only through mmap outlasts the timeout"
mkdir "$tmp/mapped"
cat >"$tmp/mapped/migrate.py" <<'PY'
import mmap, time
with open("/v/file", "w+b") as file:
    file.truncate(4096 * 1000)
    pages = mmap.mmap(file.fileno(), 0)
    for page in range(1000):
        pages[4096 * page] = 1
        time.sleep(0.5)
PY
expect_exit 75 flyrpc deploy "$tmp/mapped" --port 8080 --volume mapped:/v:20MB --timeout 15s -- python3 migrate.py
expect_text "$err" "still writing to its volume"
expect_exit 0 flyrpc apps destroy mapped

step "a standby follows an undo and a rollback with data"
expect_exit 0 flyrpc apps destroy shop
for volume in shop_data shop_wal; do expect_exit 0 flyrpc volume remove "$volume" --purge; done
project 1
expect_exit 0 flyrpc deploy "$shop"
write first
cluster_join b --region SIN
start_member b --host
wait_for 60 "the second host" has_hosts 2
expect_exit 0 flyrpc volume standby shop_data --interval 1s
await_rollout
expect_exit 0 flyrpc exec shop/db -- sh -c 'echo start >/data/log && echo start >/wal/log'
project crash
expect_exit 1 flyrpc deploy "$shop"
expect_text "$err" "the cluster restored volumes"
expect_logs "start 1" "start 1"
project 2
expect_exit 0 flyrpc deploy "$shop"
write second
touch "$tmp/hold-mv"
expect_exit 0 flyrpc rollback shop --with-data --detach
interrupt mv
await_rollout
expect_logs "start 1 1" "start 1 1"
expect_trashed "before release 4 of shop" "start 1 2 second"
expect_exit 0 flyrpc volume list --json
expect_exit 0 flyrpc volume move shop_data "$(json_get 'map(select(.name == "shop_data"))[0].standby.machine')"
await_rollout
expect_logs "start 1 1 1" "start 1 1 1"

expect_exit 0 flyrpc volume standby shop_data --off
expect_exit 0 flyrpc apps destroy shop
stop_node b
stop_node a
