#!/bin/bash
# While a volume is frozen, as in a backup's pause, only writes wait: the keeper serves its port, names and commands.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/official_images.sh"
[ -n "${FLY_ISOLATED:-}" ] || skip "needs tests/runner/isolate, which thaws the volume after a failure"

has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
probe_waits() { [[ $(ps -C flykeeper -o wchan:40=) == *rwsem* ]]; }
serves_order() { [ "$(curl -fsS -m 20 --noproxy '*' "$url/order" 2>"$err")" = 17 ]; }
logged() { flyrpc logs "$1" >"$out" 2>"$err" </dev/null && grep -q "$2" "$out"; }
holds() { [ "$(flyrpc exec "$1" -- sh -c "$2" 2>&1 </dev/null)" = "$3" ]; }
mount_volume() {
    mkdir -p "$tmp/$1"
    expect_exit 0 mount -t ext4 -o errors=remount-ro "$(losetup -nO NAME -j "$tmp"/one/state/volumes/*/"$1"/disk)" "$tmp/$1"
    echo "$tmp/$1" >>"$tmp/mounts"
}
freeze() {
    mount_volume "$1"
    expect_exit 0 fsfreeze --freeze "$tmp/$1"
}
thaw() {
    expect_exit 0 fsfreeze --unfreeze "$tmp/$1"
    expect_exit 0 umount "$tmp/$1"
    sed -i '$d' "$tmp/mounts"
}
expect_only_children_wait() {
    local parent
    wait_for 60 "a write to wait" probe_waits
    for parent in $(ps -C flykeeper -o ppid=,wchan:40= | awk '/rwsem/ { print $1 }'); do
        expect_equal "$(ps -o comm= "$parent")" flykeeper "the parent of a waiting process"
    done
}
is_saving() { logged cms . && tail -n 1 "$out" | grep -q "saving the kept files"; }
# A process that waits for a frozen volume cannot be killed.
thaw_all() {
    local code=$?
    xargs -n 1 -a "$tmp/mounts" fsfreeze --unfreeze 2>/dev/null
    return "$code"
}
trap 'thaw_all; cleanup_vms' EXIT

call_s=$((10 * call_s))
mirror_registries vfs
cluster_init one --region SIN
use_edges regions,launch,run,read,destroy,watch,exec one
start_member one --host --host-cores 8
wait_for 60 "the host" has_host
mkdir "$tmp/shop" "$tmp/volume"
# shellcheck disable=SC2016
echo 'web: exec python3 -m http.server -d /uploads $PORT' >"$tmp/shop/Procfile"
expect_exit 0 flyrpc deploy "$tmp/shop" --volume uploads:/uploads
expect_exit 0 flyrpc list --json
url=$(json_get '.[0].url | rtrimstr("/")')
expect_exit 0 mount -t ext4 -o errors=remount-ro "$(losetup -nO NAME -j "$tmp"/one/state/volumes/*/uploads/disk)" "$tmp/volume"
echo "$tmp/volume" >>"$tmp/mounts"

step "a sync makes the keeper probe the journal, and that probe waits for the thaw"
expect_exit 0 flyrpc exec shop -- sh -c 'echo 17 >/uploads/order && sync /uploads/order'
wait_for 60 "the replica's port" serves_order
echo 18 >"$tmp/volume/data/later"
expect_exit 0 fsfreeze --freeze "$tmp/volume"
wait_for 60 "the probe" probe_waits

step "requests, lookups and one-off commands go on"
serves_order || fail "the replica's port does not answer"
expect_exit 0 flyrpc exec shop -- getent hosts shop.internal
flyrpc run shop -- cat /uploads/order >"$tmp/read" 2>&1 </dev/null &
reader=$!
wait_for 60 "a one-off command to read the volume" grep -qx 17 "$tmp/read"

step "writes continue after the thaw"
expect_exit 0 fsfreeze --unfreeze "$tmp/volume"
wait "$reader" || fail "the one-off command failed: $(cat "$tmp/read")"
expect_exit 0 flyrpc exec shop -- sh -c 'echo 19 >/uploads/order && sync /uploads/order'
expect_exit 0 flyrpc logs shop
refuse_text "$out" read-only

step "a program ends with a deleted marker, and then with a replaced link"
mkdir "$tmp/cms"
echo 'worker: until rm /tmp/end 2>/dev/null; do sleep 0.2; done; exit 1' >"$tmp/cms/Procfile"
expect_exit 0 flyrpc deploy "$tmp/cms" --memory 64MB --stop-signal KILL --min-uptime 1s
expect_exit 0 flyrpc exec cms -- sh -c 'echo ada >users.json; touch busy.lock'
expect_exit 0 flyrpc apps keep cms --json
kept=$(json_get '.new_volumes[0].name')
# end_frozen CHANGE EXPECTED
end_frozen() {
    freeze "$kept"
    flyrpc exec cms -- sh -c "$1; touch /tmp/end" </dev/null >"$out" 2>"$err" || true # it may end with the program
    wait_for 60 "the keeper to say what it waits for" is_saving
    expect_only_children_wait
    expect_exit 0 timeout 20 sync -f "$tmp/$kept" # as before an unmount
    thaw "$kept"
    wait_for 60 "the next start" holds cms "test -L users.json && cd /kept/$kept && echo * \$(cat users.json)" "$2"
}
end_frozen 'rm busy.lock' "users.json ada"
end_frozen 'echo bob >new; mv new users.json; sleep 2' "users.json bob"

step "a copy that fails again before the start leaves the program its file"
mount_volume "$kept"
expect_exit 0 chattr +i "$tmp/$kept/data"
flyrpc exec cms -- sh -c 'echo eve >new; mv new users.json; touch /tmp/end' </dev/null >"$out" 2>"$err" || true
wait_for 60 "the start to try the copy" logged cms "creating: saving the kept files"
wait_for 60 "the next start" holds cms "cat users.json" eve
expect_exit 0 chattr -i "$tmp/$kept/data"
wait_for 60 "the copy" grep -qx eve "$tmp/$kept/data/users.json"

step "programs start with a new subpath, and with a new owner"
shell_tree "$tmp/base" sleep stat
install -d -o 33 "$tmp/base/own"
push_tree "$tmp/base" library/idle:1 --config.cmd sleep --config.cmd 100000
mkdir "$tmp/pair"
printf 'volumes: {files: {}}\nservices:\n' >"$tmp/pair/compose.yaml"
# add_service NAME TARGET SUBPATH
add_service() {
    echo "  $1: {image: 'idle:1', mem_limit: 64m, stop_signal: SIGKILL,
    volumes: [{type: volume, source: files, target: $2, volume: {nocopy: true, subpath: $3}}]}" >>"$tmp/pair/compose.yaml"
}
add_service first /plain old
expect_exit 0 flyrpc deploy "$tmp/pair"
pair_volume=$(basename "$tmp"/one/state/volumes/*/pair*)
for subpath in new old; do
    freeze "$pair_volume"
    add_service "$subpath" /own "$subpath"
    flyrpc deploy "$tmp/pair" >"$tmp/deploy" 2>&1 </dev/null &
    deployer=$!
    wait_for 60 "the keeper to say what it waits for" logged "pair/$subpath" "preparing its volumes"
    expect_only_children_wait
    thaw "$pair_volume"
    wait "$deployer" || fail "the deploy failed: $(cat "$tmp/deploy")"
    holds "pair/$subpath" 'stat -c %u:%a /own' 33:755 || fail "the subpath $subpath lacks its owner"
done
