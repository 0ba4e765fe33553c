#!/bin/bash
# A client launches and destroys VMs while an operator adds peers, moves and deletes rows, reloads, restarts, and peers
# get new addresses. The cluster and three watchers must agree with the client's ledger, and no machine may ever be
# overbooked. SEED and ROUNDS vary the run; with an odd seed, the slices move into etcd.
# lib/operator_file.sh goes on with shares and the cluster's file.
# Labels: slow cost=60
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/hosts.sh"
. "$root/tests/e2e/lib/operator_file.sh"
seed=${SEED:-$default_seed}
echo "$script: seed $seed"
RANDOM=$seed
((seed % 2 == 0)) || with_etcd
export FLYNODE_STORE_TRIGGER=$tmp/calls
peers_max=5 laptop=6 rows=12 peers=1 lease=100
. "$root/tests/e2e/lib/operator_labels.sh"
declare -a owner starts address watcher
hosts_up "$laptop"

client() { at "$laptop" env FLYRPC_ADDR=10.74.0.1 FLYRPC_CA="$tmp/home1/state/tls-ca.pem" FLYRPC_TOKEN="$token" flyrpc "$@"; }

# --- the operator. A peer's file changes only before its reload or start, so the files overlap and have gaps. ---

write_file() {
    local row
    {
        echo name,region,cores,memory_gb,labels
        echo "spare$1,NRT,8,64," # a file without rows is refused
        for row in "${!owner[@]}"; do
            [ "${owner[row]}" != "$1" ] || echo "m$row,SIN,8,64,$(labels_of "$row")"
        done
    } >"$tmp/next.csv"
    mv "$tmp/next.csv" "$tmp/$1.csv"
}
count_starts() { starts[$1]=$(grep -c node.serving "$tmp/h$1/log") || true; }
await_start() { wait_for 120 "peer $1 to serve" serves "$1" $((${starts[$1]:-0} + 1)); }
start() {
    write_file "$1"
    : >>"$tmp/h$1/log"
    count_starts "$1"
    service "$1" --machines "$tmp/$1.csv" --members "$etcd_members"
    await_start "$1"
}
reload() {
    write_file "$1"
    kill -HUP "${node_pid[h$1]}"
}
deal() {
    local row
    for ((row = 0; row < rows; row++)); do
        owner[row]=$((row % peers + 1))
    done
}
add_peer() {
    ((peers < peers_max)) || return 0
    peers=$((peers + 1))
    address[peers]=$peers
    deal
    expect_exit 0 at "$peers" flynode join --region SIN "$join_token"
    start "$peers"
}
move_rows() {
    local row
    for row in $((RANDOM % rows)) $((RANDOM % rows)) $((RANDOM % rows)); do
        owner[row]=$1
    done
    reload "$1"
}
delete_row() {
    local row=$((RANDOM % rows))
    local peer=${owner[row]:-$1}
    unset "owner[row]"
    reload "$peer"
}
# Two peers find the same new row at once.
contest_row() {
    owner[rows]=$1
    write_file "$1"
    owner[rows]=$(($1 % peers + 1))
    write_file "${owner[rows]}"
    kill -HUP "${node_pid[h$1]}" "${node_pid[h${owner[rows]}]}"
    rows=$((rows + 1))
}
restart() {
    stop_node "h$1"
    move_rows $(($1 % peers + 1))
    start "$1"
}
crash() {
    move_rows "$1"
    kill9_node "h$1"
    start "$1"
}
is_reached_at() {
    client members --json 2>/dev/null |
        jq -e --arg at "//10.74.0.$1:" 'any(.[]; .state == "alive" and (.rpc | contains($at)))' >/dev/null 2>&1
}
# The first peer keeps the address that the client knows.
new_address() {
    local peer=$(($1 > 1 ? $1 : 2)) stopped=$((lease % 2))
    ((!stopped)) || stop_node "h$peer"
    ip -n "$(space "$peer")" addr del "10.74.0.${address[peer]}/24" dev eth0
    address[peer]=$((lease++))
    ip -n "$(space "$peer")" addr add "10.74.0.${address[peer]}/24" dev eth0
    ((!stopped)) || start "$peer"
    wait_for 120 "peer $peer at its new address" is_reached_at "${address[peer]}"
}

# --- the client. It finishes each call before the next, so its ledger has the true order. ---

# settled COMMAND... - whether the outcome is known
settled() {
    run client "$@" --json --timeout 5s
    case $code in
    0 | 2) ;;
    69 | 75 | 124) return 1 ;;
    *) fail "$* has ended with $code" ;;
    esac
}
# living_vms FILTER
living_vms() { jq -rs "(map(select(.id) | select($1).id) - map(.gone))[]" "$tmp/ledger"; }
work() {
    local out=$tmp/client.out err=$tmp/client.err calls live i
    calls=$(wc -l <"$tmp/calls")
    mapfile -t live < <(living_vms true)
    RANDOM=$seed
    until [ -e "$tmp/enough" ]; do
        echo $((++calls)) >>"$tmp/calls"
        if ((RANDOM % 30 < ${#live[@]})); then
            i=$((RANDOM % ${#live[@]}))
            wait_for 240 "a destroy" settled destroy "${live[i]}"
            printf '{"gone": "%s"}\n' "${live[i]}" >>"$tmp/ledger"
            live=("${live[@]:0:i}" "${live[@]:i+1}")
        else
            where=$(condition_of "$calls")
            wait_for 240 "a launch" settled launch --key "call-$calls" --region SIN --memory 1 --cores $((RANDOM % 6 + 3)) \
                ${where:+--where "$where"}
            if [ "$code" = 0 ]; then
                jq -c --arg where "$where" '{id, machine, slice, cores, $where}' "$out" >>"$tmp/ledger"
                live+=("$(json_get .id)")
            fi
        fi
    done
}
has_called() { [ "$(wc -l <"$tmp/calls")" -ge "$1" ]; }
check_bookings() {
    expect_exit 0 jq -s 'reduce .[] as $e ({live: {}, bad: []}; if $e.gone then del(.live[$e.gone]) else .live[$e.id] = $e |
        [.live[] | select(.machine == $e.machine)] as $on |
        if ($on | map(.cores) | add) > 8 or any($on[]; .slice != $e.slice) then .bad += [$on] else . end end)' "$tmp/ledger"
    expect_json '.bad == []'
}

step "three peers, each with a watcher"
deal
expect_exit 0 at 1 flynode init --region SIN --advertise 10.74.0.1 --json
join_token=$(json_get .join_token)
start 1
token=$(flyrpc token create --state "$tmp/home1/state" --scope regions,launch,destroy,read,run,exec,watch,admin)
add_peer
add_peer
for i in 1 2 3; do
    FLYRPC_ADDR=10.74.0.$i,10.74.0.1 FLYRPC_CA=$tmp/home1/state/tls-ca.pem FLYRPC_TOKEN=$token \
        setsid nsenter --net="/run/netns/$(space "$laptop")" flyrpc watch --members --json --timeout 1h >"$tmp/watch$i" 2>"$tmp/watch$i.err" &
    watcher[i]=$!
    node_pid[watcher$i]=$!
done
all_watch() {
    expect_exit 0 client machines cordon m0
    expect_exit 0 client machines uncordon m0
    [ "$(grep -l machine_cordoned "$tmp"/watch? | wc -l)" = 3 ]
}
wait_for 60 "the watchers" all_watch
: >"$tmp/calls"
: >"$tmp/ledger"
work &
worker=$!

for ((round = 1; round <= ${ROUNDS:-2}; round++)); do
    changes=(add_peer move_rows move_rows delete_row contest_row reload reload restart crash new_address)
    while ((${#changes[@]} > 0)); do
        wait_for 300 "the client's calls" has_called $(($(wc -l <"$tmp/calls") + 20))
        i=$((RANDOM % ${#changes[@]})) peer=$((RANDOM % peers + 1))
        step "round $round: ${changes[i]} $peer"
        label_turn=$((label_turn + 1))
        "${changes[i]}" "$peer"
        changes=("${changes[@]:0:i}" "${changes[@]:i+1}")
    done
done
touch "$tmp/enough"
wait "$worker" || fail "the client has failed"

step "no machine ever had more than its cores, or VMs of two slices"
check_bookings
alive=$(jq -c '.live | keys' "$out")
expect_exit 0 jq -sc 'map(select(.id)) |
    {launches: length, moved: (group_by(.machine) | map(select(unique_by(.slice) | length > 1)) | length)}' "$tmp/ledger"
cat "$out"
expect_json '.launches >= 50 and .moved > 0'

step "the cluster and the watchers agree with the ledger"
wait_for 120 "a whole list" settled list
expect_equal "$(jq -c 'map(.id) | sort' "$out")" "$alive"
events=$(jq -sc 'map(if .gone then ["vm_destroyed", .gone] else ["vm_started", .id] end) | sort' "$tmp/ledger")
has_seen_all() { [ "$(jq -sc 'map(select(.type | startswith("vm_")) | [.type, .vm]) | sort' "$1")" = "$events" ]; }
for i in 1 2 3; do
    wait_for 60 "watcher $i to have each event once" has_seen_all "$tmp/watch$i"
    wait_for 60 "watcher $i to know the members" knows_members "$tmp/watch$i"
    kill "${watcher[i]}"
    wait "${watcher[i]}" || true
    unset "node_pid[watcher$i]"
    expect_exit 0 jq -se 'map(select(.seq)) | group_by(.slice) |
        all(map(.seq) | . == [range(.[0]; .[-1] + 1)])' "$tmp/watch$i"
    check_conditions "$tmp/watch$i"
done

step "without VMs, each machine ends open at the peer that lists it"
for ((i = 1; i <= peers; i++)); do
    reload "$i"
done
for vm in $(jq -r '.[]' <<<"$alive"); do
    wait_for 60 "a destroy" settled destroy "$vm"
done
wanted=$(for row in "${!owner[@]}"; do echo "m$row host${owner[row]} free"; done | sort)
matches_files() {
    client cluster slice list --json >"$tmp/slices" && run client machines --region SIN --json &&
        [ "$(jq -r --slurpfile slices "$tmp/slices" '.[] | .slice as $slice |
            "\(.name) \($slices[0][] | select(.slice == $slice).owner) \(.state)"' "$out" | sort)" = "$wanted" ]
}
wait_for 120 "the machines to match the files" matches_files
expect_exit 0 client regions --json
expect_json "map(select(.code == \"SIN\") | [.machines, .cores_free]) == [[${#owner[@]}, ${#owner[@]} * 8]]"

use_one_file
for ((i = peers; i >= 1; i--)); do
    stop_node "h$i"
done
