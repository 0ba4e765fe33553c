#!/bin/bash
# launch --count: several VMs with one key, all or none, or as many as fit.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

printf 'name,region,cores,memory_gb\nbox-1,SIN,4,64\nbox-2,SIN,4,64\nbox-3,SIN,4,64\n' >"$tmp/machines.csv"
start_node a --machines "$tmp/machines.csv"
use a regions,launch,read,destroy

six_are_free() {
    [ "$(flyrpc regions --json </dev/null | jq '[.[] | .cores_free] | add')" -eq 6 ]
}

step "three VMs, one on each machine, and the same again with their key"
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --count 3 --name web --json
expect_json '(.vms | length) == 3 and .lack == null and .replayed == false
    and ([.vms[].machine] | unique | length) == 3 and all(.vms[]; .name == "web" and .state == "started")'
key=$(json_get '.vms[0].key')
ids=$(json_get '[.vms[].id] | sort | join(" ")')
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --count 3 --name web --key "$key" --json
expect_json '.replayed and ([.vms[].id] | sort | join(" ")) == $ids' --arg ids "$ids"
expect_exit 1 flyrpc launch --region SIN --memory 1 --cores 1 --count 4 --name web --key "$key"
expect_text "$err" "another key"
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --count 3
expect_equal "$(grep -c started "$out")" 3 "rows of the table"

step "all or none"
expect_exit 2 flyrpc launch --region SIN --memory 1 --cores 1 --count 7
expect_text "$err" "only 6 of 7"
expect_text "$err" "--partial"
expect_equal "$(flyrpc list --json | jq length)" 6 "VMs"
wait_for 10 "the room to be free again" six_are_free

step "as many as fit"
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --count 7 --partial --key rest --json
expect_json '(.vms | length) == 6 and (.lack | length) > 0'
ids=$(json_get '[.vms[].id] | sort | join(" ")')
expect_exit 0 flyrpc destroy "$(json_get '.vms[5].id')"
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --count 7 --partial --key rest --json
expect_json '.replayed and ([.vms[].id] | sort | join(" ")) == $ids' --arg ids "$ids"

step "cancel tells all of them"
expect_exit 0 flyrpc cancel rest --json
expect_json '.launched and (.others | length) == 5'
expect_exit 0 flyrpc cancel "$key"
expect_equal "$(grep -c "^id " "$out")" 3 "VMs that are told"

step "copies that keep apart, and labels"
for id in $(flyrpc list --json | jq -r '.[].id'); do
    expect_exit 0 flyrpc destroy "$id"
done
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --count 2 --label db --not-with db --json
expect_json '([.vms[].machine] | unique | length) == 2 and all(.vms[]; .labels == ["db"])'
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --label web --label eu --not-with db --json
expect_json '.labels == ["web", "eu"]'
machine=$(json_get .machine)
expect_exit 0 flyrpc list --label db --json
expect_json 'length == 2 and all(.[]; .machine != $machine)' --arg machine "$machine"
expect_exit 2 flyrpc launch --region SIN --memory 1 --cores 1 --not-with web,db
expect_text "$err" "labelled web,db"
stop_node a
start_node a --machines "$tmp/machines.csv"
expect_exit 2 flyrpc launch --region SIN --memory 1 --cores 1 --not-with web,db
expect_exit 64 flyrpc launch --region SIN --memory 1 --cores 1 --label "a b"

step "numbers that make no sense"
expect_exit 64 flyrpc launch --region SIN --memory 1 --cores 1 --count 0
expect_exit 64 flyrpc launch --region SIN --memory 1 --cores 1 --count 1001
expect_text "$err" 1000
stop_node a
