#!/bin/bash
# An app has one copy, and its host dies. Another host has its release, and runs it without the app's files.
# Labels: slow no-asan cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

copy() { flyrpc list --name site --json 2>"$err" | jq -r "map(select(.state == \"started\")) | .[0].$1"; }
says() { [ "$(curl -sS -m 60 "$(copy url)" 2>"$err")" = "$1" ]; }
releases_are() { flyrpc releases site --json 2>"$err" | jq -e "map(.release) == $1" >/dev/null; }

step "two hosts"
cluster_init a --region SIN
start_member a --host --host-cores 8
cluster_join b --roles peer,edge --region SIN
take_vm_ports
start_member b --host --host-cores 8 --vm-ports "$vm_ports"
use_edges regions,launch,run,read,destroy a b
wait_for 30 "both hosts" sh -c 'flyrpc machines --json | jq -e "length == 2" >/dev/null'
mkdir "$tmp/site"
for words in first second; do
    echo "$words" >"$tmp/site/index.html"
    expect_exit 0 flyrpc deploy "$tmp/site" --secret WORD="$words" --failover off --json
    refuse_text "$err" "only one host"
done
cp -r "$tmp/site" "$tmp/both"
for words in one two; do # copies on both hosts: no other one is needed
    echo "$words" >"$tmp/both/index.html"
    expect_exit 0 flyrpc deploy "$tmp/both" --count 2 --json
    expect_json '.started == 2'
done
for copies in 2 1 2; do
    expect_exit 0 flyrpc scale both "$copies" --json
    expect_exit 0 flyrpc ps both --json
    expect_json "length == $copies and (map(.machine) | unique | length) == $copies"
done
expect_exit 0 flyrpc secrets set both WORD=new --json
expect_json '.started == 2 and .ended == 2'
expect_exit 0 flyrpc rollback both --json
expect_exit 0 flyrpc restart both
expect_exit 0 flyrpc deploy "$tmp/both" --failover 10m --json
expect_text "$err" "failover is not active yet"
expect_json '.started == 2 and .ended == 2'
expect_exit 0 flyrpc apps destroy both
rm -r "$tmp/site" "$tmp/both"
says second || fail "it says $(cat "$err")"

step "the host of the copy dies"
lost=$(copy node)
left=$([ "$lost" = a ] && echo b || echo a)
kill -KILL "${node_pid[$lost]}"
wait_for 30 "its end" node_ended "$lost"
use_edges regions,launch,run,read,destroy "$left"
wait_for 60 "node $left to miss it" members_are dead "$lost"
expect_exit 75 flyrpc releases site --json
expect_json 'map(.release) == [2, 1]'

step "the same release runs on the other one, and the one before it too"
expect_exit 0 flyrpc rollback site --json
expect_text "$err" "host $lost is unreachable"
expect_text "$err" "waiting up to 10 s for $lost"
expect_text "$err" "starts the current release 2 again"
expect_json '.release == 2 and .started == 1'
expect_equal "$(copy node)" "$left" "its host"
wait_for 30 "the second release" says second
expect_exit 0 flyrpc rollback site 1 --json
wait_for 30 "the first release" says first

step "a secret that no second host can store is refused, unless the user accepts that"
before=$(copy id)
expect_exit 75 flyrpc secrets set site WORD=third
expect_text "$err" "secrets must be stored on two hosts"
expect_equal "$(copy id)" "$before" "the replica"
expect_exit 0 flyrpc secrets set site WORD=third --allow-single-host --json
expect_json '.started == 1'
