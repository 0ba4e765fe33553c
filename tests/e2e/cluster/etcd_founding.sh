#!/bin/bash
# Every system's etcd is newer than the package's. The peer that begins a store alone, by founding it or by a rescue,
# uses the package's etcd, so that all peers can join. If the data refuses that etcd, the rescue still succeeds.
# Labels: slow cost=60 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"

own_etcd
real=$(command -v etcd)
minor=$(etcd --version | sed -n 's/^etcd Version: 3\.\([0-9]*\).*/\1/p')
mkdir "$tmp/bin"
cp "$FLY_BIN/flynode" "$tmp/bin"
# stand_in NAME MINOR - while $tmp/NAME.refused exists, it fails as etcd does with the data of a newer one
stand_in() {
    cat >"$tmp/bin/$1" <<SH
#!/bin/sh
[ "\$1" != --version ] || exec echo "etcd Version: 3.$2.0"
[ ! -e "$tmp/$1.refused" ] || { echo "server version is lower than determined cluster version" && exit 1; }
echo "$1 \$PWD" >>"$tmp/starts"
exec "$real" "\$@"
SH
    chmod +x "$tmp/bin/$1"
}
stand_in etcd $((minor + 1))
stand_in etcd-packaged "$minor"
PATH=$tmp/bin:$PATH
store_says() { [[ $(flyrpc store 2>/dev/null </dev/null) == *"$1"* ]]; }
lists_the_vm() { flyrpc list --json --timeout 2s 2>/dev/null </dev/null | jq -e 'length == 1' >/dev/null; }
programs() { cut -d ' ' -f 1 "$tmp/starts" | uniq | xargs; }
# rescue_at PEER - it must run the system's etcd
rescue_at() {
    local other
    [ ! -e "$tmp/p$1/state/etcd/packaged" ] || fail "p$1 runs the package's etcd already"
    for other in 1 2 3; do [ "$other" = "$1" ] || kill9_node "p$other"; done
    FLYRPC_ADDR=127.0.0.1:${node_port[p$1]} wait_for 60 "the outage" store_says "Slices are unavailable"
    : >"$tmp/starts"
    call_s=120 expect_exit 0 flyrpc store rescue --yes --addr "tcp://127.0.0.1:${node_port[p$1]}"
    wait_for 60 "the VM to be listed" lists_the_vm
}
# joiner - the number of a peer that runs the system's etcd
joiner() { for n in 1 2 3; do [ -e "$tmp/p$n/state/etcd/packaged" ] || { echo "$n" && return; }; done; }

step "the founder uses the package's etcd, and the others their own"
three_peers
expect_exit 0 launch
start_move
wait_for 200 "three members" store_says "Any one node may die."
expect_equal "$(programs)" "etcd-packaged etcd"

step "a rescue uses the package's etcd"
survivor=$(joiner)
rescue_at "$survivor"
expect_equal "$(programs)" etcd-packaged

step "a rescue goes ahead if the data refuses that etcd"
for n in 1 2 3; do [ "$n" = "$survivor" ] || peer start_member "$n"; done
wait_for 200 "three members" store_says "Any one node may die."
touch "$tmp/etcd-packaged.refused"
rescue_at "$(joiner)"
expect_equal "$(programs)" etcd
