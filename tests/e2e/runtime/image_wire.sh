#!/bin/bash
# Three hosts run an image, and every byte of it travels to each of them once, by what their interfaces counted:
# of the next image only the layer that changed, and after a kill -9 of a host that receives or gives only the rest.
#
# --long: an image of 170 MB, and one with a layer of 500 MB. Prints how long they took, and how much memory.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/netns.sh"

sizes=(6 5 4 2) # of the layers, in MB
large=30
case "${1:-}" in
--long)
    sizes=(60 50 40 20)
    large=500
    ;;
'') ;;
*) fail "unknown argument $1" ;;
esac
needs umoci

# shellcheck disable=SC2317
end_all() {
    local code=$?
    "$root/deploy/netns" down >/dev/null 2>&1 </dev/null
    (exit "$code")
    cleanup_vms
}
trap end_all EXIT
lan() { nsenter --net="/run/netns/${FLY_NETNS_PREFIX}lan" "$@"; }

# image NAME FROM MB... - what FROM has, and a layer of each size
layout=$tmp/layout
files=0
image() {
    local mb
    expect_exit 0 umoci tag --image "$layout:$2" "$1"
    for mb in "${@:3}"; do
        head -c $((mb * 1000000)) /dev/urandom >"$tmp/noise"
        expect_exit 0 umoci insert --image "$layout:$1" "$tmp/noise" "/noise/$((++files))"
    done
}
# layers_of IMAGE - their files, the lowest first
layers_of() { fly_image "$layout:$1" | jq -r --arg blobs "$layout/blobs/sha256/" '$blobs + .layers[]'; }
# bytes_of FILE... - of all together
bytes_of() { stat -c %s "$@" | awk '{ sum += $1 } END { print sum }'; }

# received HOST - bytes that came to its interface; with `mark`, more than then
declare -A marked=()
received() {
    local bytes
    bytes=$(nsenter --net="/run/netns/$FLY_NETNS_PREFIX$1" awk '$1 == "eth0:" { print $2 }' /proc/net/dev)
    echo $((bytes - ${marked[$1]:-0}))
}
mark() {
    marked=()
    for host in 1 2 3; do marked[$host]=$(received "$host"); done
}
# expect_received HOST BYTES - and a tenth for what is around them. A host that is killed loses what is under way,
# at most eight parts of 64 KiB.
expect_received() {
    local bytes
    bytes=$(received "$1")
    [ "$bytes" -ge "$2" ] && [ "$bytes" -le $(($2 * 11 / 10 + 600000)) ] ||
        fail "host $1 received $bytes bytes, and not $2"
    printf '%s: host %s received %s bytes for %s\n' "$script" "$1" "$bytes" "$2"
}

# launch IMAGE - on a host that is free
launch() {
    lan flyrpc launch --region SIN --cores 1 --memory 100MB --image "$layout:$1" --restart no --health none \
        --timeout 10m --json </dev/null
}
launch_all() {
    local start=$SECONDS
    call_s=600
    for _ in 1 2 3; do
        expect_exit 0 launch "$1"
    done
    printf '%s: %s on three hosts after %s s\n' "$script" "$1" $((SECONDS - start))
}
is_free() {
    lan flyrpc machines --json 2>"$err" </dev/null >"$out" &&
        jq -e '[.[] | select(.host != null and .cores_free > 0)] | length == 3' "$out" >/dev/null
}
free_all() {
    expect_exit 0 lan flyrpc list --json
    for vm in $(jq -r '.[].id' "$out"); do
        expect_exit 0 lan flyrpc destroy "$vm"
    done
    wait_for 60 "three free hosts" is_free
}

# has HOST FILE - bytes of a layer that it has
has() { stat -c %s "$FLY_NETNS_DIR/$1/state/images/blobs/${2##*/}" 2>/dev/null || echo 0; }
# kill_between FILE VICTIM HOST... - kills that host, or the receiver, when one of the others has between a tenth of
# the layer and all of it: that is `host`
kill_between() {
    local size each watched=()
    size=$(bytes_of "$1")
    for each in "${@:3}"; do
        watched+=("$each" "$FLY_NETNS_DIR/$each/state/images/blobs/${1##*/}" "$(netns_pid "${2/receiver/$each}")")
    done
    # One process looks and kills: on a busy machine, the transfer could end while a shell starts another one.
    host=$(timeout 600 python3 -c 'import os, signal, sys, time
least, *watched = sys.argv[1:]
while True:
    for host, blob, victim in zip(*[iter(watched)] * 3):
        if os.path.exists(blob) and os.path.getsize(blob) >= int(least):
            os.kill(int(victim), signal.SIGKILL)
            print(host)
            sys.exit()
    time.sleep(0.005)' $((size / 10)) "${watched[@]}") || fail "no host gets the layer"
    wait_for 30 "the killed node to be gone" netns_gone "${2/receiver/$host}"
    [ "$(has "$host" "$1")" -lt "$size" ] || fail "it had all of the layer"
}
# launched - what began in the background ends well
launched() { wait "$launching" || fail "it was not launched: $(cat "$tmp/launch.err")"; }

step "an image with layers of ${sizes[*]} MB, and the same with another one on top"
expect_exit 0 umoci init --layout "$layout"
expect_exit 0 umoci new --image "$layout:program"
expect_exit 0 umoci insert --image "$layout:program" "$FLY_BIN/fly_tree" /tree
expect_exit 0 umoci config --image "$layout:program" --config.entrypoint /tree
image base program "${sizes[@]:0:3}"
image one base "${sizes[3]}"
image two base "${sizes[3]}"

step "three hosts with a core each"
export FLY_NETNS_PEER="--host --region SIN --host-reserve $(($(nproc) - 1))/1"
netns_up 5
FLYRPC_TOKEN=$(flyrpc token create --state "$FLY_NETNS_DIR/1/state" --scope regions,launch,run,read,destroy)
export FLYRPC_TOKEN FLYRPC_ADDR=10.74.0.4:7401 FLYRPC_CA=$FLY_NETNS_DIR/1/state/tls-ca.pem
wait_for 60 "three free hosts" is_free

step "every byte travels to each of them once"
mark
launch_all one
mapfile -t layers < <(layers_of one)
for host in 1 2 3; do
    expect_received "$host" "$(bytes_of "${layers[@]}")"
done
free_all

step "of the next image only the layer that changed"
mark
launch_all two
mapfile -t layers < <(layers_of two)
for host in 1 2 3; do
    expect_received "$host" "$(bytes_of "${layers[-1]}")"
done
free_all

step "a host that is killed while a user sends goes on where it was"
image large program "$large"
layer=$(layers_of large | tail -n 1)
mark
launch large >"$tmp/launch" 2>"$tmp/launch.err" &
launching=$!
kill_between "$layer" receiver 1 2 3
first=$host
netns_start "$first"
launched
expect_received "$first" "$(bytes_of "$layer")"

step "when the only host that gives is killed, the user sends the rest"
mapfile -t others < <(printf '%s\n' 1 2 3 | grep -v "$first")
launch large >"$tmp/launch" 2>"$tmp/launch.err" &
launching=$!
kill_between "$layer" "$first" "${others[@]}"
second=$host
launched
expect_received "$second" "$(bytes_of "$layer")"
netns_start "$first"

step "a host that is killed while another one gives goes on where it was"
launch large >"$tmp/launch" 2>"$tmp/launch.err" &
launching=$!
kill_between "$layer" receiver $((6 - first - second))
third=$host
netns_start "$third"
launched
expect_received "$third" "$(bytes_of "$layer")"
for host in 1 2 3 4; do
    printf '%s: node %s took %s kB of memory\n' "$script" "$host" \
        "$(awk '/VmHWM/ { print $2 }' "/proc/$(netns_pid "$host")/status")"
done
