#!/bin/bash
# The complete example runs behind HAProxy with Debian's time limits. It keeps its reservation and a true cache through
# a reset of 2,000 VMs, a quiet minute and an edge's power cut. The script has its own network.
# Labels: long
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/grpc.sh"
[ -n "${FLY_OWN_NET:-}" ] || skip "needs a network of its own"
needs haproxy nft
ip link set lo up
cd "$tmp" || exit

start_program() {
    rm -f reserved
    GRPC_EDGES=127.0.0.1:9001,127.0.0.1:9002 python3 "$root/client/examples/complete/reserve.py" cache.json --where gpu \
        >reserved 2>said </dev/null &
    program=$!
    wait_for 60 "the reservation" has_reserved
    read -r reservation _ <reserved
}
is_running() { kill -0 "$program" 2>/dev/null || fail "the program has ended: $(<said)"; }
has_reserved() { is_running && [ -s reserved ]; }
stop_program() {
    kill -TERM "$program"
    wait "$program" || fail "the program failed: $(<said)"
    expect_exit 0 flyrpc list --machine gpu-1 --json
    expect_json '. == []'
}
cache_is_true() {
    is_running
    flyrpc list --json 2>"$err" </dev/null | jq -c 'map([.id, .name, .machine, .state]) | sort' >listed &&
        jq -c '.vms | to_entries | map([.key, .value.name, .value.machine, (.value.state[9:] | ascii_downcase)]) | sort' \
            cache.json 2>"$err" | cmp -s - listed
}
launch() { expect_exit 0 flyrpc launch --region "$1" --where small --cores 1 --memory 100MB --count "$2" --json; }
destroy_some() {
    local id
    for id in $(jq -r 'map(select(.[2] != "gpu-1"))[:20][][0]' listed); do expect_exit 0 flyrpc destroy "$id"; done
}

step "two peers, two edges, and a proxy before each edge"
{
    echo name,region,cores,memory,labels
    echo gpu-1,SIN,8,32GB,gpu
    for region in SIN NRT; do printf "$region-%s,$region,400,400GB,small\n" 1 2 3; done
} >machines.csv
cluster_init a --region SIN
start_member a --roles peer,admit --machines machines.csv --regions SIN
cluster_join b --roles peer
start_member b --machines machines.csv --regions NRT
for n in 1 2; do
    cluster_join "edge$n" --roles edge
    start_member "edge$n" --grpc "127.0.0.1:800$n"
    printf 'listen edge%s\n mode http\n timeout connect 5s\n timeout client 50s\n timeout server 50s\n' "$n"
    printf ' bind 127.0.0.1:900%s proto h2\n server edge 127.0.0.1:800%s proto h2\n' "$n" "$n"
done >proxy.cfg
haproxy -db -f proxy.cfg >proxy.log 2>&1 </dev/null &
use_edges regions,launch,read,destroy,watch edge2
has_machines() { flyrpc machines --json 2>"$err" </dev/null | jq -e 'map(select(.state == "free")) | length == 7' >/dev/null; }
wait_for 60 "the machines" has_machines
make_stubs

step "a first run fills the cache from a list"
launch SIN 600
start_program
wait_for 60 "the cache" cache_is_true
stop_program

step "the next run has an outdated cursor, so both slices are reset in parts"
destroy_some
launch SIN 420
launch NRT 1000
jq '.cursor |= (split(",") | map(sub("[0-9]+$"; "99999999")) | join(","))' cache.json >outdated
mv outdated cache.json
start_program
wait_for 60 "the cache after the reset" cache_is_true
expect_equal "$(jq length listed) $(grep -cE '^reset with 100[01] VMs' said)" "2001 2" "the VMs and the resets"

step "a quiet time outlasts the proxy's limits and the reservation's time to live"
# The renewals are events, so a second watch, of a region without any, is the quiet one.
PYTHONPATH+=:$clients GRPC_EDGE=127.0.0.1:9002 expect_exit 0 python3 -c 'from connect import auth, channel, grpc
from fly.v1 import edge_pb2, edge_pb2_grpc
replies = edge_pb2_grpc.EdgeStub(channel).Watch(edge_pb2.WatchRequest(region="NRT"), metadata=auth, timeout=120)
assert all(next(replies).cursor for _ in range(9))
replies.cancel()'
refuse_text said "the watch ended"

step "the program's edge loses power"
nft 'add table ip cut; add chain ip cut in { type filter hook input priority 0; }
    add rule ip cut in tcp sport 8001 drop; add rule ip cut in tcp dport 8001 drop' || fail "cannot drop packets"
kill9_node edge1
destroy_some
launch NRT 50
wait_for 90 "the cache after the power cut" cache_is_true
expect_text said "moves to the next edge"
expect_exit 0 flyrpc status "$reservation" --json
end=$(json_get .ends_at)
is_renewed() { run flyrpc status "$reservation" --json && [ "$(json_get .ends_at)" != "$end" ]; }
wait_for 60 "a renewal through the other edge" is_renewed
expect_json '.state == "started" and .machine == "gpu-1"'
stop_program
