#!/bin/bash
# A node whose system has an older etcd than the other members: the cluster names the node, and the node joins once it
# has the package's etcd. It also returns after a restart, during which the other members raise etcd's version.
# Labels: long
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
arch=$(dpkg --print-architecture)
[ -n "${FLY_ISOLATED+known}" ] || "$root/deploy/etcd" "$arch" >&2
. "$root/tests/e2e/lib/isolated.sh"
run_isolated unpacked "" "$@"
. "$root/tests/e2e/lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"

own_etcd
newer=$root/build/packages/$arch/etcd/etcd
[ -x "$newer" ] || skip "needs a Debian mirror"
minor() { "$1" --version | sed -n 's/^etcd Version: \([0-9]*\.[0-9]*\).*/\1/p'; }
[ "$(minor etcd)" != "$(minor "$newer")" ] || skip "this system's etcd has the version of the package's"

mkdir "$tmp/newer" "$tmp/installed"
ln -s "$newer" "$tmp/newer/etcd"
cp "$FLY_BIN/flynode" "$tmp/installed"
# Only p2 has the older system, and an installation of its own.
peer() {
    local system=$tmp/newer
    [ "$2" != 2 ] || system=$tmp/installed
    PATH=$system:$PATH "$1" "p$2" --roles peer --machines "$tmp/machines.csv" --share "$2/3"
}
store_says() { [[ $(flyrpc store 2>/dev/null </dev/null) == *"$1"* ]]; }
doctor_says() { [[ $(flyrpc doctor 2>/dev/null </dev/null) == *"$1"* ]]; }
lists_the_vm() { flyrpc list --json --timeout 2s 2>/dev/null </dev/null | jq -e 'length == 1' >/dev/null; }

step "without the package, the cluster names the node"
three_peers
expect_exit 0 launch
start_move
wait_for 200 "store to name p2" store_says "The etcd on p2 is older than the other members"
wait_for 30 "doctor to name p2" doctor_says "The etcd on p2 is older than the other members"

step "with the package's etcd, the node becomes a member"
ln -s "$newer" "$tmp/installed/etcd-packaged"
wait_for 200 "three members" store_says "Any one node may die."
expect_text "$tmp/p2/log" "member.packaged"
refuse_text "$tmp/p1/log" "member.packaged"

step "the member survives a crash, and a restart"
kill9_node p2
peer start_member 2
wait_for 100 "three members" store_says "Any one node may die."
stop_node p2
peer start_member 2
wait_for 200 "three members" store_says "Any one node may die."

step "that member makes the quorum"
kill9_node p1
wait_for 60 "the VM to be listed" lists_the_vm
