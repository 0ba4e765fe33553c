# three_peers.sh - three peers with a machine each, and an edge; after lib.sh:
#
#   own_etcd                     # before: they may run an etcd for copies of their slices
#   three_peers                  # p1 p2 p3 e; peer_arguments are the peers'
#   peer start_member 2          # one comes back
#   start_move                   # the slices begin to move into that etcd
#   shared 3                     # so many slices have their logs with that etcd
# shellcheck shell=bash disable=SC2034,SC2154

peer_arguments=()
peer_cores=1024 # of each machine

own_etcd() {
    . "$root/tests/unpacked.sh"
    unpacked etcd etcd-server
    PATH=$PATH:${program%/*}
    with_etcd_tool
    export FLYNODE_MEMBERS=3 FLYNODE_STORE_TRIGGER=$store_trigger
}

peer() { "$1" "p$2" --roles peer --machines "$tmp/machines.csv" --share "$2/3" "${peer_arguments[@]}"; }
launch() { flyrpc launch --region SIN --memory 1 --cores 1 --json "$@"; }
shared() { [ "$(grep -l "^etcd members" "$tmp"/p?/state/slices/*/moved 2>/dev/null | wc -l)" -eq "$1" ]; }
start_move() { touch "$store_trigger"; }

three_peers() {
    local i
    {
        echo name,region,address,cores,memory_bytes,status
        for i in 0 1 2; do
            echo "sin-$i,SIN,10.0.0.$i:1,$peer_cores,4096000000000,available"
        done
    } >"$tmp/machines.csv"
    cluster_init p1 --region SIN
    peer start_member 1
    for i in 2 3; do
        cluster_join "p$i" --roles peer --region SIN
        peer start_member "$i"
    done
    cluster_join e --roles edge
    start_member e --roles edge
    use_edges launch,run,read,destroy,watch,admin e
    wait_for 20 "all to be members" members_are alive p1 p2 p3 e
}
