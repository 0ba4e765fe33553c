#!/bin/bash
# One of three peers is cut off from the other two, but not from the admin. A rescue there is refused, because the
# client reaches a working store. Once the other two have lost their power, it works.
# Labels: slow cost=40 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/hosts.sh"
with_etcd
with_etcd_tool
export FLYNODE_MEMBERS=3 FLYNODE_STORE_TRIGGER=$store_trigger

store_says() { [[ $(at 4 flyrpc cluster store --addr "10.74.0.$1" 2>"$err" </dev/null) == *"$2"* ]]; }
rescue() { at 4 flyrpc cluster store rescue --yes --addr 10.74.0.1; }

step "three peers, and the admin's laptop"
hosts_up 4
expect_exit 0 at 1 flynode init --advertise 10.74.0.1
join=$(grep -ohm1 'fly-join-1[^" ]*' "$out" "$err" | head -n 1)
service 1
wait_for "$ready_s" "the first peer" serves 1
expect_exit 0 at 1 flyrpc invite ada --scope read,admin
expect_exit 0 at 4 flyrpc login "$(cat "$out")"
for n in 2 3; do
    expect_exit 0 at "$n" flynode join "$join"
    service "$n"
    wait_for "$ready_s" "peer $n" serves "$n"
done
touch "$store_trigger"
wait_for 60 "a quorum" store_says 1 "Any one node may die."

step "the first peer is cut off"
for n in 2 3; do ip -n "$(space 1)" route add blackhole "10.74.0.$n"; done
wait_for 60 "it to lack a quorum" store_says 1 "Slices are unavailable"
expect_exit 1 rescue
expect_text "$err" "2 of 3 etcd members are up: no rescue is needed"
refuse_text "$tmp/h1/log" council.rescue

step "the others are lost"
cut 2
cut 3
expect_exit 0 rescue
