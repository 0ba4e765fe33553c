#!/bin/bash
# doctor finds what is wrong and says the line that mends it; history tells who did what.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
cluster_init a --roles-for-join edge,admit
start_member a --machines "$root/data/machines.csv"
cluster_join b
start_member b
use_edges regions,launch,read,destroy,watch,admin a
wait_for 30 "both to see each other" members_are alive a b

step "a cluster that is well"
well() { run flyrpc doctor "$@"; [ "$code" -eq 0 ]; }
wait_for 30 "the doctor to find nothing" well --json
expect_json 'all(.[]; .ok and .mend == null) and ([.[].about] | contains(["nodes", "ports", "clocks", "certificates", "versions"]))'

step "a node that is stopped, and one that is gone"
kill -STOP "${node_pid[b]}"
finds() { run flyrpc doctor --json; [ "$code" -eq 1 ] && jq -e "$1" "$out" >/dev/null; }
wait_for 30 "the doctor to miss it" finds 'any(.[]; .about == "nodes" and (.mend // "" | test("machines remove b")))'
kill -CONT "${node_pid[b]}"
wait_for 30 "it to be well again" well

step "who did what"
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --json
id=$(json_get .id)
expect_exit 0 flyrpc token create --sub ada --scope read,destroy,admin
ada=$(cat "$out")
FLYRPC_TOKEN=$ada expect_exit 0 flyrpc destroy "$id"
expect_exit 0 flyrpc history "$id" --json
expect_json '[.[] | [.type, .by]] == [["vm_destroyed", "ada"], ["vm_started", "admin"]]'
expect_exit 0 flyrpc history --by ada --json
expect_json 'length == 1 and .[0].vm == $id' --arg id "$id"
expect_exit 0 flyrpc history --type machine_added --since 1h --json
expect_json 'length == 99'
expect_exit 0 flyrpc history
expect_equal "$(wc -l <"$out")" 51 "lines"
FLYRPC_TOKEN=$ada expect_exit 77 flyrpc history
