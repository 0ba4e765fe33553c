#!/bin/bash
# A row with a host's name is reported, and an unreadable cell in a peer's own file takes no device away.
# Labels: slow cost=4
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"

own=$tmp/own.csv
write_own() { printf '%s\n' name,region,cores,memory_gb,devices "$@" >"$own"; }
devices_are() { machines_are "map(select(.devices) | [.name, (.devices | map_values(.total))]) | sort == $1"; }

write_own "rig,SIN,8,32,gpu=4 fpga=1"
cluster_init a --region SIN
start_member a --host --machines "$own"
use_edges regions,launch,read,destroy,watch,admin a
wait_for 30 "the devices" devices_are '[["rig", {fpga: 1, gpu: 4}]]'

step "an unreadable cell leaves a machine its devices, and gives a new machine none"
stop_node a
write_own "rig,SIN,8,32,gpu=4 fpga" "new,SIN,8,32,none"
start_member a --host --machines "$own"
wait_for 30 "the new machine" machines_are 'any(.[]; .name == "new" and .state == "free")'
devices_are '[["rig", {fpga: 1, gpu: 4}]]' || fail "the devices have changed"
expect_text "$tmp/a/log" "machine rig gets no new devices"

step "an empty cell removes them"
write_own "rig,SIN,8,32,"
expect_exit 0 flynode reload --state "$tmp/a/state"
wait_for 30 "no devices" devices_are '[]'

step "apply and doctor name a row that has the name of a host"
host=$(json_get '.[] | select(.host).name')
for address in 10.8.0.1 ""; do
    printf '%s\n' name,region,cores,memory_gb,address "$host,SIN,8,32,$address" pi,SIN,4,8,10.8.0.2 >"$file"
    expect_exit 0 flyrpc machines apply "$file" --yes --json
    expect_json '.waiting == 1 and (.waiting_rows | map([.row, .waits_for])) == [[$host, "host"]]' --arg host "$host"
    expect_text "$err" "is ignored, because a host has that name"
done
wait_for 30 "the finding" finds row_waiting "row $host is ignored"
printf '%s\n' name,region,cores,memory_gb,address pi,SIN,4,8,10.8.0.2 >"$file"
expect_exit 0 flyrpc machines apply "$file" --yes
wait_for 30 "a content doctor" finds_no_row
