#!/bin/bash
# Reservations and drains while a member is missing, and a held command whose slice is declared lost.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"

start_a() { start_member a --machines "$tmp/a.csv"; }
start_b() { start_member b --machines "$tmp/b.csv"; }
names_b() { run flyrpc reserve --region AMS --timeout 2s && [ "$code" = 75 ] && grep -q 'b is unreachable' "$err"; }

printf '%s\n' name,region,cores,memory_gb a-1,SIN,8,64 a-2,SIN,8,64 >"$tmp/a.csv"
printf '%s\n' name,region,cores,memory_gb b-1,AMS,8,64 >"$tmp/b.csv"
cluster_init a
start_a
cluster_join b
start_b
use_edges regions,launch,read,destroy,run,exec,watch,admin a
settles 3
ana=$(user_token ana)
FLYRPC_TOKEN=$ana expect_exit 0 launch_on a-1 1

step "while b is missing, a reservation of its machine names b, and other reservations and a drain work"
kill9_node b
stop_node a
start_a
wait_for 60 "a refusal that names b" names_b
expect_exit 0 flyrpc reserve --region SIN --timeout 60s -- true
expect_exit 0 flyrpc machines drain a-1 --json
expect_json '.[0].to_machine == "a-2" and .[0].subject == "ana"'
start_b
wait_for 60 "b's machine" machines_are 'any(.[]; .name == "b-1" and .state == "free")'

step "a held command stops long before the end of its lease if its slice is given up"
slice=$(slice_of b-1)
FLYRPC_TOKEN=$ana flyrpc reserve --region AMS --lease 1h -- sh -c "echo >'$tmp/runs' && exec sleep 300" 2>"$tmp/said" </dev/null &
client=$!
wait_for 60 "the command" test -e "$tmp/runs"
kill9_node b
wait_for 60 "b to be dead" members_are dead b
! has_ended "$client" || fail "the outage has ended the command: $(cat "$tmp/said")"
expect_exit 0 flyrpc cluster slice forget "$slice" --yes
expect_end "$client" 75
expect_text "$tmp/said" "the reservation has ended"
