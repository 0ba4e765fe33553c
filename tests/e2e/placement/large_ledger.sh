#!/bin/bash
# Among 3,000 machines, a cordon writes only the ledger's recent changes, and survives a crash. One machine's history
# and usage pass over the others' events, and agree with those of all machines.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

awk 'BEGIN { print "name,region,cores,memory_gb"; for (i = 0; i < 3000; i++) print "m" i ",SIN,8,64" }' >"$tmp/rows.csv"
start() { start_member a --machines "$tmp/rows.csv"; }
cordoned() { flyrpc machines --json | jq -r 'map(select(.cordoned) | .name) | sort | join(" ")'; }
whole_file() { sha256sum <"$tmp/a/state/machine-ledger"; }
# The first writes of a process are whole.
cordon_spares_whole_file() {
    local before
    before=$(whole_file)
    expect_exit 0 flyrpc machines cordon m1 --reason "fan $RANDOM"
    [ "$(whole_file)" = "$before" ]
}

cluster_init a
start
use_edges regions,launch,read,destroy,watch,admin a

step "one machine's history and usage"
for round in 1 2; do
    expect_exit 0 flyrpc reserve m5 --ttl 1h --json
    expect_exit 0 flyrpc destroy "$(json_get .id)"
    [ "$round" -eq 2 ] || expect_exit 0 flyrpc reserve --count 1000 --where 'name!=m5' --ttl 1h
done
expect_exit 0 flyrpc reserve --count 1000 --where 'name!=m5' --ttl 1h
expect_equal "$(flyrpc history --machine M5 --since 1d --json | jq -sc 'flatten | map(.seq)')" \
    "$(flyrpc history --since 1d --json | jq -sc 'flatten | map(select(.machine == "m5") | .seq)')" "the history"
sleep 1 # the period ends at a whole second
until=$(date -u +%FT%TZ)
row() { flyrpc usage --by machine --until "$until" --json "$@" | jq -c '.rows[] | select(.name == "m5")'; }
expect_equal "$(row --machine M5 | jq .reservations)" 2 "the reservations"
expect_equal "$(row --machine M5)" "$(row)" "the usage"

step "a crash"
wait_for 60 "a cordon that spares the whole file" cordon_spares_whole_file
expect_exit 0 flyrpc machines cordon m2 --reason "loose cable"
expect_exit 0 flyrpc machines uncordon m1
kill9_node a
start
expect_equal "$(cordoned)" m2 "the cordons"
expect_exit 0 flyrpc machines --where name=m2 --json
expect_json 'tostring | contains("loose cable")'

step "a crash that damages the recent changes"
wait_for 60 "a cordon that spares the whole file" cordon_spares_whole_file
expect_exit 0 flyrpc machines cordon m3
kill9_node a
truncate -s 20 "$tmp/a/state/machine-ledger-recent"
start
expect_equal "$(cordoned)" "m1 m2 m3" "the cordons"
stop_node a
