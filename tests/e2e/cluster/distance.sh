#!/bin/bash
# Three peers and a laptop are each 380 ms from all others, with jitter and 1 % loss. The peers replicate, and take
# launches with text keys, also after a power cut. `doctor` names a longer distance.
# Labels: slow no-asan cost=60
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/hosts.sh"
. "$root/tests/e2e/lib/delay.sh"

laptop() { at 4 flyrpc "$@"; }
says() { laptop "${@:2}" --json 2>"$err" </dev/null | tee "$out" | jq -e "$1" >/dev/null; }
# A text key can take three entries in two slices, so the default timeout must follow the distance.
launch() { FLYRPC_TIMEOUT=5s expect_exit 0 laptop launch --region SIN --cores 1 --memory 1 --key "$1" --json; }

step "three distant peers form a replicated cluster"
with_etcd
hosts_up 4
for i in 1 2 3 4; do
    delay "$i" 95+5 0.5
done
unset FLYNODE_NNG
export FLYNODE_MEMBERS=3 FLYNODE_STORE_TRIGGER=$store_trigger
expect_exit 0 at 1 flynode init --advertise 10.74.0.1 --json
join_token=$(grep -om1 'fly-join-1[^" ]*' "$out")
service 1
wait_for "$ready_s" "the first peer" serves 1
for i in 2 3; do
    expect_exit 0 at "$i" flynode join "$join_token"
    service "$i"
done
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,read,destroy,watch,admin
expect_exit 0 laptop login "$(cat "$out")"
wait_for 60 "the measured distances" says '[.[] | select(.rtt_us > 300000)] | length == 2' members
{
    echo name,region,cores,memory
    for i in {1..12}; do echo "sin-$i,SIN,8,32GB"; done
} >"$tmp/machines.csv"
expect_exit 0 laptop machines apply "$tmp/machines.csv"
wait_for 45 "all machines" says 'map(select(.state == "free")) | length == 12' machines
touch "$store_trigger"
wait_for 60 "the move into etcd" says '(.slices | length == 3) and all(.slices[]; .together)' store
wait_for 60 "the slices to serve" says 'all(.state == "serving")' slice list

step "launches succeed, and each key has one VM"
for i in {1..6}; do
    launch "key-$i"
    json_get .id >>"$tmp/ids"
done
expect_exit 0 laptop list --json
expect_equal "$(json_get '.[].id' | sort)" "$(sort "$tmp/ids")" "the VMs"
wait_for 30 "a lookup within the default timeout" says 'tostring | contains("sin-")' candidates --region SIN --cores 1 --memory 1
gateways=nng+tls+tcp://10.74.0.1:7405,nng+tls+tcp://10.74.0.2:7405,nng+tls+tcp://10.74.0.3:7405
FLYRPC_TIMEOUT=5s expect_exit 0 laptop regions --addr "$gateways"
cat "$tmp"/h[123]/log >"$tmp/logs"
refuse_text "$tmp/logs" state=dead

step "another peer takes over after a power cut"
cut 1
wait_for 45 "the takeover" says 'all(.state == "serving" and .owner != "host1")' slice list
launch key-1
expect_equal "$(json_get .id)" "$(head -n 1 "$tmp/ids")" "the first key's VM"
launch key-7
mend 1
wait_for 45 "the return" says 'map(.owner) | unique | length == 3' slice list

step "doctor names a node that is too far away"
is_named() {
    at 1 flyrpc doctor --json >"$out" 2>"$err" </dev/null
    grep -q '"node_distant"' "$out"
}
! is_named || fail "doctor names a distance that works"
delay 3 200
wait_for 45 "the finding" is_named
