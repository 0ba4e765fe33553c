#!/bin/bash
# The disks of all three etcd members are full. doctor names them and advises no rescue, and the store recovers.
# Labels: slow cost=40 no-asan
[ -n "${FLY_OWN_MOUNTS:-}" ] || [ "$EUID" -ne 0 ] || FLY_OWN_MOUNTS=1 exec unshare --mount bash "$0" "$@"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"
needs_root

names_disks() { has_finding peer_disk_full && grep -q "no quorum, and the disk is full" "$out"; }

listed_peers 3
keep_some early
for name in p1 p2 p3; do
    kill9_node "$name"
    mv "$tmp/$name/state/etcd" "$tmp/$name/etcd"
    mkdir "$tmp/$name/state/etcd"
    mount -t tmpfs -o size=1g,mode=700 none "$tmp/$name/state/etcd" || fail "cannot mount a disk"
    cp -a --sparse=always "$tmp/$name/etcd/." "$tmp/$name/state/etcd"
    rm -f "$tmp/$name"/state/etcd/*/member/wal/*.tmp
    used=$(df --output=used -k "$tmp/$name/state/etcd" | tr -dc 0-9)
    mount -o "remount,size=${used}k" "$tmp/$name/state/etcd"
done

step "the members cannot run"
start_peers 1 2 3
wait_for 30 "doctor to name the disks" names_disks
refuse_text "$out" rescue
refuse_text "$out" "fails to start"

step "there is space again"
for name in p1 p2 p3; do mount -o remount,size=1g "$tmp/$name/state/etcd"; done
wait_for 60 "all VMs" all_listed
wait_for 30 "the finding to end" lacks_finding peer_disk_full
for name in p1 p2 p3; do
    kill9_node "$name"
    umount -l "$tmp/$name/state/etcd"
done
