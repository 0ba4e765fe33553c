# operator_file.sh - the second half of faults/operator.sh: the peers change to shares of one file, and then to the
# cluster's file. Row N has the address 10.9.0.N, and its names are rN or rN-SOMETHING. The admin cordons rows 0 and 1.
# shellcheck shell=bash disable=SC2154,SC2034
. "$root/tests/e2e/lib/rows.sh"

declare -a row_name
next_row=0

new_row() {
    row_name[next_row]=r$next_row
    next_row=$((next_row + 1))
}
print_rows() {
    local row
    echo name,region,address,cores,memory_gb,labels
    for row in "${!row_name[@]}"; do echo "${row_name[row]},SIN,10.9.0.$row,8,64,$(labels_of "$row")"; done
}
has_applied() { run client machines apply "$file" --yes --detach && [ "$code" = 0 ]; }
apply_rows() {
    print_rows >"$file"
    wait_for 120 "an apply" has_applied
}
# start_with PEER [OPTION...]
start_with() {
    count_starts "$1"
    service "$@" --members "$etcd_members"
    await_start "$1"
}
# machines_match FILTER - `.row` is each machine's row
machines_match() {
    run client machines --json
    jq -e "map(.row = (.name | capture(\"^r(?<n>[0-9]+)\").n // -1 | tonumber)) | $1" "$out" >/dev/null 2>&1
}
each_row_once() {
    machines_match "(map(.name) | sort) == (\"${row_name[*]}\" | split(\" \") | sort) and
        all(.[]; .state == if .row < $1 then \"cordoned\" else \"free\" end)"
}
start_client() {
    rm "$tmp/enough"
    work &
    worker=$!
}
stop_client() {
    touch "$tmp/enough"
    wait "$worker" || fail "the client has failed"
}
# destroy_vms FILTER - while the client rests
destroy_vms() {
    local vm
    for vm in $(living_vms "$1"); do
        wait_for 60 "a destroy" settled destroy "$vm"
        printf '{"gone": "%s"}\n' "$vm" >>"$tmp/ledger"
    done
}

# --- the changes ---

rename_rows() {
    local row
    for row in "${!row_name[@]}"; do
        ((row > 0 && RANDOM % 2)) || row_name[row]=r$row-$RANDOM
    done
    apply_rows
}
replace_row() {
    unset "row_name[$((2 + RANDOM % (next_row - 2)))]"
    new_row
    apply_rows
}
# Two admins give a new machine different names. One of the two files must be stored, whole.
two_admins() {
    local admin row=$next_row pids=() acknowledged=""
    new_row
    for admin in 0 1; do
        row_name[row]=r$row-admin$admin
        print_rows >"$tmp/admin$admin.csv"
        client machines apply "$tmp/admin$admin.csv" --yes --detach --timeout 60s >"$tmp/admin$admin.out" 2>&1 </dev/null &
        pids+=($!)
    done
    for admin in 0 1; do
        ! wait "${pids[admin]}" || acknowledged+=" r$row-admin$admin "
    done
    expect_exit 0 client machines export
    row_name[row]=$(grep -o "^r$row-admin." "$out")
    [[ $acknowledged == *" ${row_name[row]} "* ]] || fail "${row_name[row]} is stored, but these succeeded: $acknowledged"
}
dead_peer() {
    local peer=$(($1 > 1 ? $1 : 2))
    kill9_node "h$peer"
    rename_rows
    ((seed % 2 == 0)) || wait_for 120 "a stand-in" machines_match 'all(.[]; .state != "unreachable")'
    start_with "$peer"
}
# A removal moves or loses the peer's VMs, which the client would not know.
removed_peer() {
    local slice
    ((peers > 3)) || return 0
    stop_client
    slice=$(ls "$tmp/home$peers/state/slices")
    destroy_vms ".slice == \"$slice\""
    kill9_node "h$peers"
    wait_for 180 "the removal" remove_peer "host$peers" client
    peers=$((peers - 1))
    start_client
}

use_one_file() {
    local i peer changes=(rename_rows rename_rows replace_row two_admins dead_peer removed_peer)

    step "the peers share one file"
    for i in {1..14}; do new_row; done
    print_rows >"$tmp/shared.csv"
    for ((i = 1; i <= peers; i++)); do
        stop_node "h$i"
        start_with "$i" --machines "$tmp/shared.csv" --share "$i/$peers"
    done
    wait_for 120 "the shares" each_row_once 0
    expect_exit 0 client machines cordon r0
    expect_exit 0 client machines cordon r1
    : >"$tmp/ledger"
    start_client

    step "the peers change to the cluster's file, one by one"
    rename_rows
    for ((i = 1; i <= peers; i++)); do
        wait_for 300 "the client's calls" has_called $(($(wc -l <"$tmp/calls") + 10))
        stop_node "h$i"
        start_with "$i"
    done
    while ((${#changes[@]} > 0)); do
        i=$((RANDOM % ${#changes[@]})) peer=$((RANDOM % peers + 1))
        step "the cluster's file: ${changes[i]} $peer"
        "${changes[i]}" "$peer"
        changes=("${changes[@]:0:i}" "${changes[@]:i+1}")
        wait_for 300 "the client's calls" has_called $(($(wc -l <"$tmp/calls") + 20))
    done
    stop_client

    step "under all its names, no machine was overbooked or lost its cordon, and no VM was lost"
    sed -i -E 's/("machine":"r[0-9]+)[^"]*/\1/' "$tmp/ledger"
    check_bookings
    expect_exit 0 jq -se 'map(select(.id)) | length >= 30 and all(.[]; .machine != "r0" and .machine != "r1")' "$tmp/ledger"
    wait_for 120 "a whole list" settled list
    expect_equal "$(jq -r '.[].id' "$out" | sort)" "$(living_vms true | sort)"

    step "without VMs, every row has exactly one owner"
    destroy_vms true
    wait_for 120 "the machines to match the cluster's file" each_row_once 2
}
