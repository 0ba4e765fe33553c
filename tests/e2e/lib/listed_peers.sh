# listed_peers.sh - peers that replicate their slices and share the cluster's machines file, and an edge. After lib.sh:
#
#   listed_peers 3               # p1 p2 p3 e, and 30 machines in SIN with the labels seat=1 to seat=30
#   start_peers 1 2              # returns without waiting for them
# shellcheck shell=bash disable=SC2034,SC2154
. "$root/tests/e2e/lib/three_peers.sh"

rows=30
holds() { flyrpc "${@:2}" --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null; }
is_tolerant() { holds '.summary == "Any one node may die."' cluster store; }
all_reachable() { holds "map(select(.state != \"unreachable\")) | length == $rows" machines; }
has_finding() { run flyrpc doctor --json && grep -q "\"$1\"" "$out"; }
lacks_finding() { ! has_finding "$1" && grep -q '"passed"' "$out"; }
start_peers() { for i; do launch_member "p$i" --roles peer; done; }
at_peer() { flyrpc "${@:2}" --addr "tcp://127.0.0.1:${node_port[p$1]}"; }

await_replication() {
    wait_for 120 "a quorum that survives a loss" is_tolerant
    wait_for 60 "all machines" all_reachable
}

# listed_peers COUNT
listed_peers() {
    local i
    own_etcd
    cluster_init p1 --region SIN
    start_member p1 --roles peer
    for ((i = 2; i <= $1; i++)); do
        cluster_join "p$i" --roles peer --region SIN
        start_member "p$i" --roles peer
    done
    cluster_join e --roles edge
    start_member e --roles edge
    use_edges regions,launch,run,read,destroy,watch,admin e
    { echo name,region,cores,memory_gb,labels && seq "$rows" | sed 's/.*/m&,SIN,512,2048,seat=&/'; } >"$tmp/machines.csv"
    wait_for 20 "all to be members" members_are alive p1 "p$1" e
    expect_exit 0 flyrpc machines apply "$tmp/machines.csv"
    start_move
    await_replication
}
