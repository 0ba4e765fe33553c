# states.sh - puts one peer of a cluster into each state of absence, and has cells.py judge the core's calls there.
# After lib.sh:
#
#   absence_cluster 3 alpha       # three peers, of which alpha, the first, is the victim
#   shut_down; starting           # each state asks the witness, another peer, about both
# shellcheck shell=bash disable=SC2034,SC2154

declare -A region_of=([alpha]=SIN [beta]=NRT [gamma]=DEN) listeners=()
rounds=9 # each has its own VMs to destroy and to drain
round=0
listed= # the machines are in the cluster's file, and not in those of the peers
failed=()
protocols=(grpc nng http)
export PYTHONPATH=$tmp/stubs PYTHONDONTWRITEBYTECODE=1

# shellcheck disable=SC2086
launch_peer() {
    local own=(--machines "$tmp/$1.csv")
    [ -z "$listed" ] || own=()
    launch_member "$1" "${own[@]}" ${listeners[$1]:-}
}
await_peer() { wait_for "$ready_s" "$1 to serve" member_serves "$1"; }
holds() { flyrpc "${@:2}" --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null; }
is_whole() { holds "map(select(.state != \"unreachable\")) | length == ${#peers[@]} * ($rounds + 2)" machines; }

await_whole() {
    wait_for 60 "all machines" is_whole
    [ "${#peers[@]}" -eq 2 ] || wait_for 120 "a quorum that survives a loss" holds '.summary == "Any one node may die."' store
}

cells() {
    python3 "$root/tests/e2e/lib/absence/cells.py" "$tmp/vms.json" "$@"
}

# judge STATE AWAY [OPTION...] - AWAY lists the peers that an answer may call unavailable
judge() {
    step "$1"
    # shellcheck disable=SC2086
    cells --round "$round" --away "$2" ${listeners[$witness]:-} "${@:3}" || failed+=("$1")
    round=$((round + 1))
}

absence_cluster() {
    local name protocol
    peers=(alpha beta) victim=$2 witness=alpha
    [ "$victim" != alpha ] || witness=beta
    if [ "$1" -eq 3 ]; then
        . "$root/tests/e2e/lib/three_peers.sh"
        own_etcd
        peers+=(gamma)
    fi
    for protocol in "${protocols[@]}"; do
        free_port
        listeners[$witness]+=" --$protocol 127.0.0.1:$port"
    done
    if [ "${#protocols[@]}" -gt 0 ]; then
        needs nngcat python3:grpc python3:google.protobuf
        mkdir "$tmp/stubs"
        expect_exit 0 protoc -I "$root/proto" --python_out "$tmp/stubs" "$root"/proto/fly/v1/*.proto
    fi
    cluster_init alpha --roles-for-join peer,edge,dash,admit
    for name in "${peers[@]}"; do
        # No machine has its peer's name in its own, or a message could name the peer by accident.
        {
            echo name,region,cores,memory_gb
            echo "${name:0:1}-main,${region_of[$name]},1000,1000"
            echo "${name:0:1}-spare,${region_of[$name]},1,1"
            seq -f "${name:0:1}-%g,${region_of[$name]},1,1" 0 $((rounds - 1))
        } >"$tmp/$name.csv"
        [ "$name" = alpha ] || cluster_join "$name" --roles peer,edge,dash,admit
        launch_peer "$name"
        await_peer "$name"
    done
    touch "$store_trigger"
    use_edges regions,launch,run,exec,read,destroy,watch,admin "$witness" "$victim"
    if [ -n "$listed" ]; then
        awk 'NR == 1 || FNR > 1' "$tmp"/{alpha,beta,gamma}.csv >"$tmp/all.csv"
        expect_exit 0 flyrpc machines apply "$tmp/all.csv"
    fi
    await_whole
    cells --prepare "$victim,$witness" --round "$rounds" || fail "the VMs were not launched"
}

expect_truth() { [ "${#failed[@]}" -eq 0 ] || fail "answers are false or name no absent peer: ${failed[*]@Q}"; }

# Another peer serves the victim's part of the cluster's file, so no answer may then call the victim unavailable.
excused() { [ -n "$listed" ] || echo "$victim"; }

restart_witness() {
    "$1" "$witness"
    launch_peer "$witness"
    wait_for "$ready_s" "$witness to answer" holds 'length > 0' slice list
}

# --- the states; each begins where its comment says ---

# All peers run.
shut_down() {
    stop_node "$victim"
    judge "$victim is shut down" "$(excused)"
}

# The victim is down. Gossip then tells the witness nothing about it.
unlisted() {
    restart_witness stop_node
    await_peer "$witness"
    judge "$witness has restarted without $victim" "$victim"
}

# The victim is down. Clients try it first, and meet whichever step of its start it has reached.
starting() {
    launch_peer "$victim"
    FLYRPC_ADDR=${FLYRPC_ADDR#*,},${FLYRPC_ADDR%,*} judge "$victim is starting" "$(excused)"
    await_peer "$victim"
    await_whole
}

# All peers run. Like a machine without power, a frozen node closes no connection.
without_power() {
    local processes
    mapfile -t processes < <(session_members "${node_pid[$victim]}")
    kill -STOP "${processes[@]}"
    judge "$victim has just lost power" "$victim"
    wait_for 60 "$victim to be dead" members_are dead "$victim"
    if [ "${#peers[@]}" -eq 3 ]; then
        wait_for 60 "a takeover" holds 'length > 0' list
        judge "the slice of $victim is taken over" "$(excused)"
    else
        judge "$victim is known to be dead" "$victim"
    fi
    cut_power "$victim"
}

cut_power() {
    session_members "${node_pid[$1]}" | xargs -r kill -KILL
    node_ended "$1"
}

# Of three peers, the victim is down.
without_quorum() {
    cut_power gamma
    judge "$witness has lost its quorum" alpha,beta,gamma
    restart_witness cut_power
    judge "$witness has started without a quorum" alpha,beta,gamma
    launch_peer gamma
    launch_peer "$victim"
    await_whole
    cut_power "$victim"
    wait_for 60 "$victim to be dead" members_are dead "$victim"
}

accepts_losses() {
    run flyrpc machines remove "$victim" --yes
    [ "$code" -eq 0 ] || run flyrpc machines remove "$victim" --yes --accept-loss "$(grep -ohP 'add --accept-loss \K.*' "$err" "$out")"
    [ "$code" -eq 0 ]
}

# The victim is dead.
removed() {
    wait_for 90 "the removal" accepts_losses
    wait_for 60 "the machines to go" holds "all(.name != \"${victim:0:1}-main\")" machines
    judge "$victim is removed" "" --removed "$victim"
}

# absence_table PEERS VICTIM - all states
absence_table() {
    absence_cluster "$@"
    judge "all peers run" ""
    shut_down
    [ "$1" -eq 3 ] || unlisted
    starting
    without_power
    [ "$1" -eq 2 ] || without_quorum
    removed
    expect_truth
}
