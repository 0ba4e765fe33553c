#!/bin/bash
# The peer whose edge tend uses is cut off from the other two, but not from clients. Cleanings and checks go on.
# Labels: slow cost=30 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/hosts.sh"
with_etcd
export FLYNODE_MEMBERS=3 FLYNODE_STORE_TRIGGER=$store_trigger

store_says() { [[ $(at 4 flyrpc cluster store --addr "10.74.0.$1" 2>"$err" </dev/null) == *"$2"* ]]; }
second() { at 4 flyrpc "$1" --addr 10.74.0.2 --timeout 5s "${@:2}" </dev/null; }
is() { second machines --json | jq -e "any(.name == \"$1\" and .state == \"$2\")" >/dev/null; }

step "three peers, and a laptop with tend"
hosts_up 4
expect_exit 0 at 1 flynode init --advertise 10.74.0.1
join=$(grep -ohm1 'fly-join-1[^" ]*' "$out" "$err" | head -n 1)
service 1
wait_for "$ready_s" "the first peer" serves 1
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,read,destroy,admin
expect_exit 0 at 4 flyrpc login "$(cat "$out")"
for n in 2 3; do
    expect_exit 0 at "$n" flynode join "$join"
    service "$n"
    wait_for "$ready_s" "peer $n" serves "$n"
done
printf '%s\n' name,region,cores,memory_gb,clean m{1,2},FRA,4,8,10m >"$tmp/lab.csv"
expect_exit 0 at 4 flyrpc machines apply "$tmp/lab.csv"
touch "$store_trigger"
wait_for 60 "a quorum" store_says 1 "Any one node may die."
call_s=600 at 4 flyrpc machines tend --addr 10.74.0.1 --clean "touch $tmp/cleaned" --check-every 1s \
    --check "touch $tmp/checked; [ ! -e $tmp/\$FLY_MACHINE.off ]" >"$tmp/tend" 2>&1 </dev/null &
wait_for 30 "a check" test -e "$tmp/checked"

step "the first peer is cut off"
for n in 2 3; do ip -n "$(space 1)" route add blackhole "10.74.0.$n"; done
wait_for 60 "it to lack a quorum" store_says 1 "Slices are unavailable"
wait_for 60 "a reservation" second reserve m1 -- true
wait_for 60 "the cleaning" test -e "$tmp/cleaned"
wait_for 60 "m1 to open" is m1 free
touch "$tmp/m2.off"
wait_for 60 "m2 to close" is m2 down
