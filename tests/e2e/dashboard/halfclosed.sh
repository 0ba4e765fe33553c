#!/bin/bash
# Clients that stand around (fly_halfclosed): idle, cut in the midst of something, with their half closed, on
# every port of a node. They cost nothing, those who may still be answered are, the feed goes on, and when they
# leave nothing stays.
#
# --long: 60 s with all of them, at most 2 % of a core.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/dash.sh"

seconds=2
limit=100 # a thread that turns in vain is found by what it wants; see halfclosed.c
if [ "${1:-}" = --long ]; then
    seconds=60
    limit=2
fi

files() { find "/proc/${node_pid[$1]}/fd" -type l | wc -l; }
few_files() { [ "$(files "$1")" -le "$2" ]; }

cores_free() {
    flyrpc regions --json --timeout 5s >"$out" 2>"$err" </dev/null && jq '[.[].cores_free] | add' "$out"
}
cores_free_are() { [ "$(cores_free)" = "$1" ]; }

step "a peer with http, an edge with https"
free_port
http_port=$port
free_port
https_port=$port
cluster_init p1 --region SIN --roles-for-join edge,dash
start_member p1 --roles peer,edge,dash --machines "$root/data/machines.csv" --http "127.0.0.1:$http_port"
cluster_join e1 --roles edge,dash
start_member e1 --roles edge,dash --http "https://127.0.0.1:$https_port"
use_edges regions,launch,read,destroy,watch e1
wait_for "$ready_s" "the inventory to add up" adds_up "$root/data/machines.csv"
free=$(cores_free)

most_stand() { grep -qs 'rpc: HELLO' "$2" || ! kill -0 "$1" 2>/dev/null; }

declare -A before=() # by node: its open files

# stand_around NODE PORTS... - while they do, a launch is heard of at the other node
stand_around() {
    local name=$1 lines=$tmp/lines.$1
    shift
    before[$name]=$(files "$name")
    fly_halfclosed --pid "${node_pid[$name]}" --token "$FLYRPC_TOKEN" --seconds "$seconds" --limit "$limit" "$@" \
        >"$lines" 2>&1 </dev/null &
    local standing=$!
    wait_for 120 "most of them to stand there" most_stand "$standing" "$lines"
    expect_exit 0 flyrpc launch --region SIN --memory 6 --cores 4 --timeout 60s --json
    free=$((free - 4))
    wait_for 20 "the feed to tell of it" cores_free_are "$free"
    wait "$standing" || fail "halfclosed ended with $?: $(cat "$lines")"
    printf '%s: %s: %s\n' "$script" "$name" "$(tail -n 1 "$lines")"
}

step "a peer: http, RPC, feed"
stand_around p1 --http "$http_port" --rpc "${node_port[p1]}" --pub "${node_pub[p1]}"
step "an edge: https, RPC"
stand_around e1 --https "$https_port" --rpc "${node_port[e1]}"
step "when they have left, nothing stays"
for name in p1 e1; do # what edges and sessions keep open stays for a while
    files=${before[$name]}
    wait_for 60 "$name's descriptors to be $files, as before" few_files "$name" $((files + 4))
done
stop_node e1
stop_node p1
