# chaos_members.sh - what faults/chaos_cluster.sh --members adds: faults of peers that keep copies for each other.
# shellcheck shell=bash disable=SC2034,SC2154

. "$root/tests/e2e/lib/member.sh"

kinds=(kill kill stop restart lost move home)
[ "$place" = loopback ] || kinds+=(kill stop cut isolate oneway oneway move full full)

shared() {
    local node count=0
    for node in "${peers[@]}"; do
        ! grep -qs "^etcd members" "$(node_state "$node")"/slices/*/moved || count=$((count + 1))
    done
    [ "$count" -eq "$1" ]
}

healed() {
    local node
    ask replicas --json && grep -qF '"Any one node may die."' "$out" && shared "${#peers[@]}" || return
    voters=()
    for node in "${peers[@]}"; do
        ! member_votes "$(node_state "$node")" || voters+=("$node")
    done
    [ "${#voters[@]}" -eq 3 ]
}

# Each peer gets a small disk of its own, and a backup of its folder is made: that has no member's data.
members_begin() {
    local node state
    wait_for 200 "their logs to be together" healed
    for node in "${peers[@]}"; do
        state=$(node_state "$node")
        node_stop "$node"
        grep -A 30 ' node.stopping ' "$(node_log "$node")" >"$out"
        expect_text "$out" "slice.owner slice=$(ls "$state/slices")" # another led before it was gone
        cp -a "$state" "$state.backup"
        if [ "$place" = netns ]; then
            small_disk "$state" 400M || fail "no disk can be mounted"
            cp -aT "$state.backup" "$state"
        fi
        rm -rf "$state.backup"/etcd/{seat,*-*}
        node_start "$node"
        wait_for "$ready_s" "three copies after node $node has started again" healed
    done
}

members_end() {
    step "there are three copies again; then logs go home, for the auditor"
    wait_for 90 "three copies" healed
    settle local
    wait_for 90 "their logs to be at home" shared 0 # a folder that was full is tried again after a minute
}

settle() { # settle local|together - by who decides, the first node
    settled() { at flyrpc replicas "$1" --addr "$(address_of 1)" --timeout 5s >"$out" 2>"$err" </dev/null; }
    wait_for 60 "logs to go $1" settled "$1"
}

fault_home() { # on the way back one disk may be full
    local state=
    pick node "${peers[@]:1}"
    [ "$place" = loopback ] || [ $((RANDOM % 2)) -eq 0 ] || state=$(node_state "$node")
    settle local
    some_time 0 "$longest"
    [ -z "$state" ] || fill_disk "$state"
    settle together
    [ -z "$state" ] || { sleep 4 && rm "$state"/filler*; }
}

fault_restart() {
    pick node "${peers[@]}"
    node_stop "$node"
    some_time 0 15
    node_start "$node"
}

fault_oneway() {
    pick node "${peers[@]}"
    local direction=$((RANDOM % 2))
    for other in "${everyone[@]}"; do
        if [ "$direction" -eq 0 ]; then netns_cut_from "$node" "$other"; else netns_cut_from "$other" "$node"; fi
    done
    some_time 10 "$longest"
    heal
}

fault_full() {
    local state
    pick node "${peers[@]}"
    state=$(node_state "$node")
    fill_disk "$state"
    some_time 10 "$longest"
    rm "$state"/filler*
}

# All of a folder, which then comes from the backup; or a member's data alone. One at a time is survived.
fault_lost() {
    local state member
    wait_for 90 "three copies" healed
    pick node "${voters[@]}" "${peers[@]}"
    state=$(node_state "$node")
    member=$(pgrep -P "$(node_process "$node")" -x etcd)
    node_kill "$node"
    member_gone() { ! process_mark "${member:-0}" >/dev/null; }
    wait_for 30 "its member to end" member_gone
    if [ $((RANDOM % 2)) -eq 0 ]; then
        find "$state" -mindepth 1 -delete
        cp -aT "$state.backup" "$state"
    else
        rm -rf "$state"/etcd/*-*/
    fi
    node_start "$node"
}

fault_move() {
    local slice
    moved() { ask slice move "$slice" "$1"; }
    wait_for 90 "their logs to be together" shared "${#peers[@]}"
    pick node "${peers[@]}"
    other=$((1 + (node + RANDOM % (${#peers[@]} - 1)) % ${#peers[@]}))
    slice=$(ls "$(node_state "$node")/slices")
    wait_for 30 "slice $slice to be led by node $other" moved "$(name_of "$other")"
    some_time 0 15
    wait_for 30 "slice $slice to be back" moved "$(name_of "$node")"
}
name_of() { if [ "$place" = netns ]; then echo "n$1"; else echo "$1"; fi; }
