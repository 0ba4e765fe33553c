#!/bin/bash
# Programs that want more than they have: each suffers alone, and its status says why. A host whose disk
# is full runs on. With --long, a program prints 1 GB.
# Labels: slow cost=100 no-asan
if unshare --mount true 2>/dev/null && [ -z "${FLY_OWN_DISK:-}" ]; then # everything is on a small disk of its own
    command -v mkfs.ext4 >/dev/null || { echo "faults/limits.sh: skipped: needs mkfs.ext4"; exit 77; }
    disk=$(mktemp -d) ports=${TMPDIR:-/tmp}/fly-ports-0
    mkdir -p "$ports"
    truncate -s 3G "$disk.image"
    mkfs.ext4 -qF "$disk.image"
    # shellcheck disable=SC2016
    FLY_OWN_DISK=1 unshare --mount bash -c '
        mount -o loop "$0.image" "$0" || { echo "faults/limits.sh: skipped: needs loop devices"; exit 77; }
        rm "$0.image"
        mkdir "$0/fly-ports-0" && mount --bind "$1" "$0/fly-ports-0"
        export TMPDIR=$0
        shift
        exec bash "$@"' "$disk" "$ports" "$0" "$@"
    code=$?
    rm -f "$disk.image"
    rmdir "$disk"
    exit "$code"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
neighbour=
lines=20000
[ "${1:-}" != --long ] || lines=1000000

answers() { curl -sSf -m 20 "$url" >"$out" 2>"$err"; }

# launch OPTION... -- PROGRAM... - `vm` is it, and the one before is destroyed: the host may have two cores
launch() {
    [ "$vm" = "$neighbour" ] || expect_exit 0 flyrpc destroy "$vm"
    expect_exit 0 flyrpc launch --region SIN --cores 1 --disk 20MB --json "$@"
    vm=$(json_get .id)
}

status_has() { flyrpc status "$vm" >"$out" 2>"$err" </dev/null && grep -qF -- "$1" "$out"; }

# suffers WORDS - the VM's status comes to say so, and its neighbour answers as before
suffers() {
    wait_for 90 "status to say: $1" status_has "$1"
    answers || fail "its neighbour does not answer"
}

# the neighbour never had to be started again
neighbour_is_well() {
    expect_exit 0 flyrpc status "$neighbour" --json
    expect_json '.state == "started" and .restarts == 0 and .reason == null'
}

cluster_init a --region SIN
start_member a --host --host-reserve 0/1 --roles peer,edge
use_edges launch,run,read,destroy a
launch --memory 100MB --port 8080 --disk 50MB --wait -- python3 -m http.server 8080
url=$(json_get .url)
neighbour=$vm

step "over its memory"
launch --memory 50MB --restart no -- python3 -c 'bytearray(200000000)'
suffers "killed: exceeded its 50 MB of memory"

step "status keeps that reason after the restart"
launch --memory 50MB -- sh -c '[ -e /data/ran ] && exec sleep 1000; touch /data/ran; exec python3 -c "bytearray(200000000)"'
suffers "was killed: exceeded its 50 MB of memory, 1 restart"

step "a fork bomb"
launch --memory 2 --restart no -- sh -c 'mkfifo /tmp/never; while :; do read -r _ </tmp/never & done'
suffers "process limit reached"

step "a flood of lines keeps the last ones"
launch --memory 100MB --restart no -- sh -c "seq -f %01000.0f $lines; echo the last"
suffers "exit code 0"
expect_exit 0 flyrpc logs "$vm" --lines 2
expect_text "$out" "the last"
[ "$(cat "$tmp/a/state/vms/$vm"/log.[01] | wc -c)" -lt 9000000 ] || fail "its log is too long"

step "a full disk is told by status, stats and log, and ends when there is room"
launch --memory 100MB -- sh -c \
    'dd if=/dev/zero of=/data/all; until [ -e /tmp/go ]; do sleep 0.1; done; rm /data/all; exec sleep 1000'
suffers "the disk is full"
wait_for 30 "the error of dd" log_has "No space left on device"
expect_exit 0 flyrpc stats "$vm"
expect_text "$out" "/20 MB full"
expect_exit 0 flyrpc logs "$vm"
expect_text "$out" "No space left on device"
expect_text "$out" "its disk is full: 20 MB"
expect_exit 0 flyrpc stop "$vm"
wait_for 60 "it to stop" status_has stopped

step "who does not listen to SIGTERM is killed; who reads finds the end"
launch --memory 100MB -- sh -c 'trap "" TERM; echo ready; while :; do sleep 1; done'
wait_for 60 "its trap" log_has "out ready"
expect_exit 0 flyrpc stop "$vm"
suffers stopped
expect_exit 0 flyrpc logs "$vm"
expect_text "$out" "stopped: ended by signal 9 (Killed)"
launch --memory 100MB -- cat
suffers "stopped: exit code 0"

step "a disk that the host does not have is refused"
expect_exit 0 flyrpc destroy "$vm"
expect_exit 2 flyrpc launch --region SIN --cores 1 --memory 100MB --disk 1TB -- true
expect_text "$err" "too little free disk"
expect_text "$err" "--disk"

step "a host that others have filled keeps its node and VMs"
dd if=/dev/zero of="$tmp/fill" bs=1M 2>/dev/null
answers || fail "the neighbour does not answer"
rm "$tmp/fill"
launches() { flyrpc launch --region SIN --cores 1 --memory 100MB --disk 10MB --json -- true >"$out" 2>"$err" </dev/null; }
wait_for 60 "the node to launch again" launches
wait_for 60 "the neighbour to have disk space again" eval 'vm=$neighbour; ! status_has "the disk is full"'
neighbour_is_well
for vm in $(flyrpc list --json | jq -r '.[].id'); do
    expect_exit 0 flyrpc destroy "$vm"
done
all_gone() { [ -z "$(ls "$tmp/a/state/vms")" ] && ! losetup --list --noheadings --output BACK-FILE | grep -F "$tmp/a/"; }
wait_for 60 "all VMs to leave nothing" all_gone
stop_node a
