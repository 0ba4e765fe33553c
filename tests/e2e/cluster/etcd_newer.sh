#!/bin/bash
# A peer's etcd is two minor versions ahead of the members, and would stop them. It never starts: the cluster names the
# peer, and the package's etcd runs there instead. The same holds for a member whose system is upgraded.
# Labels: slow cost=40 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"

own_etcd
minor=$(etcd --version | sed -n 's/^etcd Version: 3\.\([0-9]*\).*/\1/p')
mkdir "$tmp/newer"
cp "$FLY_BIN/flynode" "$tmp/newer"
cat >"$tmp/newer/etcd" <<SH
#!/bin/sh
[ "\$1" = --version ] && echo "etcd Version: 3.$((minor + 2)).0" || touch "$tmp/started"
SH
chmod +x "$tmp/newer/etcd"
newer=" 3 "
peer() {
    local path=$PATH
    [[ $newer != *" $2 "* ]] || path=$tmp/newer:$PATH
    PATH=$path "$1" "p$2" --roles peer --machines "$tmp/machines.csv" --share "$2/3"
}
store_says() { [[ $(flyrpc store 2>/dev/null </dev/null) == *"$1"* ]]; }
doctor_says() { [[ $(flyrpc doctor 2>/dev/null </dev/null) == *"$1"* ]]; }

step "without the package, the cluster names the peer"
three_peers
start_move
wait_for 120 "doctor to name p3" doctor_says "The etcd on p3 is too new"
expect_exit 0 launch

step "with the package's etcd, the peer becomes a member"
ln -s "$(command -v etcd)" "$tmp/newer/etcd-packaged"
stop_node p3
peer start_member 3
wait_for 120 "three members" store_says "Any one node may die."
expect_text "$tmp/p3/log" member.packaged

step "a member's system is upgraded"
kill9_node p2
newer=" 2 3 "
peer start_member 2
wait_for 30 "the package's etcd" grep -q member.packaged "$tmp/p2/log"
wait_for 60 "three members" store_says "Any one node may die."
[ ! -e "$tmp/started" ] || fail "the newer etcd was started"
