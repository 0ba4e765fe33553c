#!/bin/bash
# A cordon during launches: nothing that begins behind it is placed there, and it outlives its node. A drain of a node
# with 50 VMs of two people: all are elsewhere afterwards and still theirs, or it is said why not.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
cluster_init a
start_member a --machines "$root/data/machines.csv" --share 1/3
for name in b c; do
    cluster_join "$name"
done
start_member b --machines "$root/data/machines.csv" --share 2/3
start_member c --machines "$root/data/machines.csv" --share 3/3
use_edges regions,launch,run,read,destroy,watch,admin a c
wait_for 30 "all nodes to see each other" members_are alive a b c
wait_for 30 "the regions to add up" adds_up "$root/data/machines.csv"
expect_exit 0 flyrpc members --json
slice=$(json_get '.[] | select(.name == "b") | .slices[0].slice')

# As b says: an edge may hear of a new peer's machines a second later than the edge that added them up.
machines=$(sed -n 's/.* inventory\.applied added=\([0-9]*\) .*/\1/p' "$tmp/b/log")
[ "$machines" -gt 0 ] || fail "b has no machines"

# there - how many VMs are on b's machines
there() {
    expect_exit 0 flyrpc list --json
    jq --arg s "$slice" 'map(select(.slice == $s)) | length' "$out"
}

step "a cordon while VMs are launched"
for worker in 1 2 3; do
    for ((i = 1; i <= 40; i++)); do
        flyrpc launch --region SIN,NRT,any --memory 1 --cores 1 --spread --json >>"$tmp/launched$worker" 2>>"$tmp/errors"
    done &
    workers[worker]=$!
done
wait_for 30 "VMs on b" eval '[ "$(there)" -gt 5 ]'
expect_exit 0 flyrpc cordon b --json
expect_json '.cordoned and (.machines | length) == $n' --argjson n "$machines"
cordoned=$(date -u +%Y-%m-%dT%H:%M:%S.%3NZ)
wait "${workers[@]}"
expect_equal "$(cat "$tmp"/launched? | wc -l)" 120 "launches that found a place"
jq -s -e --arg s "$slice" --arg t "$cordoned" 'all(.[]; .slice != $s or .created_at <= $t)' "$tmp"/launched? >/dev/null ||
    fail "a VM was placed on b after it was cordoned at $cordoned"

step "the cordon outlives the node, and more seconds than its judges need"
kill9_node b
start_member b --machines "$root/data/machines.csv" --share 2/3
wait_for 30 "b to be back" members_are alive b
sleep 2
expect_exit 0 flyrpc machines --json
expect_equal "$(jq -s --arg s "$slice" 'flatten | map(select(.slice == $s and .cordoned)) | length' "$out")" "$machines" "cordoned machines"
expect_exit 0 flyrpc uncordon b
expect_exit 0 flyrpc cordon b --json
expect_json '(.machines | length) == $n' --argjson n "$machines"
expect_exit 0 flyrpc uncordon b
expect_exit 1 flyrpc cordon nobody
expect_text "$err" "flyrpc members"

step "50 VMs on b, of two people"
expect_exit 0 flyrpc token create --sub ada --scope regions,launch,read,destroy
ada=$(cat "$out")
expect_exit 0 flyrpc cordon a
expect_exit 0 flyrpc cordon c
have=$(there)
for ((i = have; i < 50; i++)); do
    [ $((i % 2)) -eq 0 ] && token=$ada || token=$FLYRPC_TOKEN
    FLYRPC_TOKEN=$token expect_exit 0 flyrpc launch --region SIN,NRT,any --memory 1 --cores 1 --name "vm-$i" --label "n$i"
done
[ "$(there)" -ge 50 ] || fail "there are $(there) VMs on b"
expect_exit 0 flyrpc uncordon a
expect_exit 0 flyrpc uncordon c
whole() { flyrpc list --json | jq -c '[.[] | {name: (if .name | test("^vm-") then .name else "" end), subject, region, cores, memory_bytes, labels}] | sort'; }
before=$(whole)
count=$(there)
begun=$(date +%s%3N)
expect_exit 0 flyrpc drain b --json
printf '%s: %s VMs moved in %s ms\n' "$script" "$count" $(($(date +%s%3N) - begun))
expect_json 'length == $n and all(.[]; .moved_to != null)' --argjson n "$count"
expect_equal "$(there)" 0 "VMs on b"
expect_equal "$(whole)" "$before" "who has what, where"

step "what has no room elsewhere stays, and it is said why"
expect_exit 0 flyrpc uncordon b
expect_exit 0 flyrpc cordon a
expect_exit 0 flyrpc cordon c
expect_exit 0 flyrpc launch --region SIN,NRT,any --memory 1 --cores 1 --json
id=$(json_get .id)
expect_exit 2 flyrpc drain b --json
expect_json 'length == 1 and .[0].id == $id and .[0].moved_to == null and (.[0].why_not | test("cordoned"))' --arg id "$id"
expect_equal "$(there)" 1 "VMs on b"
expect_exit 0 flyrpc uncordon a
expect_exit 0 flyrpc drain b
expect_text "$out" "is now"
expect_equal "$(there)" 0 "VMs on b"
