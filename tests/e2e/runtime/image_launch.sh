#!/bin/bash
# An image from a client's file to a program that runs: through an edge, to the host that lacks it, once.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

needs umoci skopeo
export TMPDIR=$tmp
small=(--region SIN --memory 100MB --cores 1)
launch() { expect_exit 0 flyrpc launch "${small[@]}" --wait --timeout 1m --json "$@"; vm=$(json_get .id); }
has_host() { flyrpc machines --json 2>"$err" | jq -e 'length == 1' >/dev/null; }

# came - layers that the host was sent so far
came() { grep -c ' layer\.came ' "$tmp/host/log"; }

# gone - the VM, which may be the only one that the host has room for
gone() {
    expect_exit 0 flyrpc destroy "$vm"
    wait_for 60 "the VM's end" nothing_left host
}

step "an image with a shell, and a program above it"
rootfs=$tmp/image
mkdir -p "$rootfs"/{usr/bin,usr/lib64,usr/lib,etc,tmp,srv}
ln -s usr/bin usr/lib usr/lib64 "$rootfs"
for name in sh cat id sleep; do
    cp -L "$(command -v "$name")" "$rootfs/usr/bin/"
    ldd "$(command -v "$name")" | grep -o '/[^ ]*'
done | sort -u | while read -r name; do
    mkdir -p "$rootfs/$(dirname "$name")"
    cp -L "$name" "$rootfs$name"
done
printf 'root:x:0:0::/:/bin/sh\nweb:x:33:34::/srv:/bin/sh\n' >"$rootfs/etc/passwd"
printf '#!/bin/sh\necho "$1 $GREETING $PORT $PWD $(id -u):$(id -g)"; exec sleep 1000\n' >"$tmp/program"
chmod 755 "$tmp/program"
layout=$tmp/layout
expect_exit 0 umoci init --layout "$layout"
expect_exit 0 umoci new --image "$layout:v1"
expect_exit 0 umoci insert --image "$layout:v1" "$rootfs" /
expect_exit 0 umoci insert --image "$layout:v1" "$tmp/program" /srv/program
expect_exit 0 umoci config --image "$layout:v1" --config.entrypoint ./program --config.cmd all \
    --config.env GREETING=hello --config.exposedports 8080/tcp --config.user web --config.workingdir /srv
expect_exit 0 skopeo copy -q "oci:$layout:v1" "docker-archive:$tmp/saved.tar:app:v1"

step "an edge, and a host that it reaches"
cluster_init edge --region SIN
start_member edge
cluster_join host --roles peer,edge --region SIN
start_member host --host
use_edges regions,run,launch,read,destroy,admin edge
wait_for 30 "the edge to know the host" has_host

step "it runs as its maker said"
launch --image "$layout" --health none
wait_for 30 "its words" log_has "out all hello 8080 /srv 33:34"
expect_equal "$(came)" 2 "layers that were sent"
expect_exit 0 flyrpc images --json
expect_json 'length == 1 and .[0].name == "layout" and .[0].vms == 1 and .[0].bytes > 100000'
gone

step "and as its user says, without being sent again"
launch --image "$layout" --health none --port 80 --env GREETING=bye -- mine
wait_for 30 "its words" log_has "out mine bye 80 /srv 33:34"
gone
launch --image "$layout" --health none --entrypoint /bin/cat -- /etc/passwd
wait_for 30 "its words" log_has "out web:x:33:34"
gone
expect_equal "$(came)" 2 "layers that were sent"

step "the same from a file of docker save, whose layers are packed otherwise; of one the host has a damaged beginning"
layer=$(tar -xOf "$tmp/saved.tar" "$(tar -xOf "$tmp/saved.tar" manifest.json | jq -r '.[0].Layers[0]')" | sha256sum)
head -c 1000 /dev/urandom >"$tmp/host/state/images/blobs/${layer%% *}"
chmod 600 "$tmp/host/state/images/blobs/${layer%% *}"
launch --image "$tmp/saved.tar" --health none
wait_for 30 "its words" log_has "out all hello 8080 /srv 33:34"
expect_equal "$(came)" 4 "layers that were sent"
gone
expect_exit 0 flyrpc images prune --json
expect_json '.freed_bytes >= 0'
stop_node host
stop_node edge
