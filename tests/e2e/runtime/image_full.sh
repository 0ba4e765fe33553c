#!/bin/bash
# An image for which a host's disk has no room, from the beginning or when something else fills it: the refusal says
# so, nothing of the image is left, and there is room for the next one.
# Labels: slow cost=100 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$root/tests/e2e/lib/upload.sh"

needs umoci

# the disk goes after nodes and VMs, and before its file
eval "all_$(declare -f cleanup)"
# shellcheck disable=SC2317
cleanup() {
    local code=$?
    umount "$tmp/host" 2>/dev/null || umount -l "$tmp/host" 2>/dev/null
    (exit "$code")
    all_cleanup
}
mkdir "$tmp/host"
truncate -s 500M "$tmp/disk"
mkfs.ext4 -q -F -m 0 "$tmp/disk" && mount -o loop "$tmp/disk" "$tmp/host" 2>/dev/null ||
    skip "nothing can be mounted here"

# image NAME <FILE - with a program and that file
layout=$tmp/layout
image() {
    cat >"$tmp/file"
    expect_exit 0 umoci tag --image "$layout:program" "$1"
    expect_exit 0 umoci insert --image "$layout:$1" "$tmp/file" /file
}
options=(--region SIN --cores 1 --memory 100MB --disk 30MB --restart no --health none --json)
launch() { flyrpc launch "${options[@]}" --image "$layout:$1"; }
has_host() { flyrpc machines --json 2>"$err" | jq -e 'length == 1' >/dev/null; }
# kept - bytes of images on the host's disk
kept() { du -s --block-size=1 "$tmp/host/state/images" | cut -f 1; }
is_empty() { [ "$(kept)" -lt 2000000 ]; }

# refused IMAGE
refused() {
    expect_exit 75 launch "$1"
    expect_text "$err" "not enough disk space on the host for the image"
    wait_for 60 "the image to be gone" is_empty
}

step "a host with little room"
expect_exit 0 umoci init --layout "$layout"
expect_exit 0 umoci new --image "$layout:program"
expect_exit 0 umoci insert --image "$layout:program" "$FLY_BIN/fly_tree" /tree
expect_exit 0 umoci config --image "$layout:program" --config.entrypoint /tree
cluster_init edge --region SIN
start_member edge
cluster_join host --roles peer,edge --region SIN
start_member host --host
use_edges regions,run,launch,read,destroy,admin edge
wait_for 30 "the edge to know the host" has_host

step "an image that is too large is refused before it is sent"
head -c 150000000 /dev/urandom | image large
refused large

step "and one that is small only while it is packed"
yes | head -c 300000000 | image packed
refused packed

step "the disk is filled while an image comes"
head -c 40000000 /dev/urandom | image small
start_upload flyrpc launch "${options[@]}" --image "$layout:small"
comes() { [ "$(kept)" -gt 5000000 ]; }
wait_for 60 "a part of the image" upload_reaches comes
fallocate -l 200M "$tmp/host/filler"
finish_upload 75
expect_text "$err" "not enough disk space on the host for the image"
wait_for 60 "the image to be gone" is_empty

step "with room it runs"
rm "$tmp/host/filler"
expect_exit 0 launch small
vm=$(json_get .id)
settles '.exitCode == 7'
expect_exit 0 flyrpc destroy "$vm"
wait_for 60 "the VM's end" nothing_left host
stop_node host
stop_node edge
