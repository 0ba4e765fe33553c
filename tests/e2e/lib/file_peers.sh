# file_peers.sh - peers with all roles that replicate their slices and share a machines file; after lib.sh:
#
#   file_peers 30 a b c          # so many rows
#   add_peer d                   # returns once any one node may die
#   start_peer d                 # one comes back
# shellcheck shell=bash disable=SC2034,SC2154
. "$root/tests/e2e/lib/three_peers.sh"
. "$root/tests/e2e/lib/rows.sh"
own_etcd

declare -A grpc_port=() # of the peers that listen for gRPC
peer_names=()           # that are members

start_peer() { start_member "$1" ${grpc_port[$1]:+--grpc "127.0.0.1:${grpc_port[$1]}"} "${@:2}"; }

# talk_to NAME... - with the first token, which must outlive all peers
talk_to() {
    local name list=
    for name; do list+=,127.0.0.1:${node_port[$name]}; done
    export FLYRPC_ADDR=${list#,}
}

is_replicated() {
    run flyrpc cluster store --json
    jq -e --argjson count "${#peer_names[@]}" '(.slices | length == $count and all(.together)) and
        (.summary | contains("Any one node may die"))' "$out" >/dev/null 2>&1
}

join_peer() {
    expect_exit 0 flyrpc cluster join-token create --roles peer,edge,admit --json
    join_token=$(json_get .token)
    cluster_join "$1" --roles peer,edge,admit
    start_peer "$@"
    peer_names+=("$1")
    talk_to "${peer_names[@]}"
}

add_peer() {
    join_peer "$@"
    wait_for 120 "replicated slices" is_replicated
}

# drop_peer NAME - it is no member any more
drop_peer() {
    local name kept=()
    for name in "${peer_names[@]}"; do [ "$name" = "$1" ] || kept+=("$name"); done
    peer_names=("${kept[@]}")
    talk_to "${peer_names[@]}"
}

file_peers() {
    local name
    write_rows "$1"
    cluster_init "$2"
    start_peer "$2"
    peer_names=("$2")
    talk_to "$2"
    FLYRPC_TOKEN=$(token_of "$2" regions,launch,run,exec,read,destroy,watch,admin 7d) || fail "no token"
    export FLYRPC_TOKEN
    for name in "${@:3}"; do join_peer "$name"; done
    wait_for 30 "all members" members_are alive "${peer_names[@]}"
    expect_exit 0 flyrpc machines apply "$file" --detach
    start_move
    wait_for 200 "replicated slices" is_replicated
    settles "$1"
}

# slices_are FILTER
slices_are() {
    run flyrpc cluster slice list --json
    jq -e "$1" "$out" >/dev/null 2>&1
}
slice_is() { slices_are ".[] | select(.slice == \"$1\") | $2"; }
home_slice() { flyrpc cluster store --json | jq -er --arg name "$1" '.slices[] | select(.node == $name).slice'; }

allocations() { flyrpc list --json | jq -c 'map({id, machine, key}) | sort_by(.id)'; }
allocations_are() { run allocations && [ "$(<"$out")" = "$1" ]; }
# occupy SLICE KEY CORES [OPTION...] - sets `machine` and `vm`
occupy() {
    wait_for 60 "a free machine in $1" machines_are "any(.[]; .slice == \"$1\" and .cores_free == 8 and .state == \"free\")"
    machine=$(json_get "map(select(.slice == \"$1\" and .cores_free == 8 and .state == \"free\"))[0].name")
    expect_exit 0 launch_on "$machine" "$3" --key "$2" "${@:4}"
    vm=$(json_get .id)
}
