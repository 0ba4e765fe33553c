#!/bin/bash
# A machine takes 128 bookings, 90 days ahead: half for one user, and two more for admins. A refusal names its limit.
# Labels: slow cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"

needs restic openssl
export RESTIC_PASSWORD=battery-staple
write_rows 1
cluster_init p
start_member p
cluster_join e --roles edge
start_member e --roles edge
use_edges regions,launch,read,destroy,watch,admin p
wait_for 30 "all nodes" members_are alive p e
expect_exit 0 flyrpc machines apply "$file"
settles 1
declare -A tokens=([ana]=$(user_token ana) [ben]=$(user_token ben) [cid]=$(user_token cid) [admin]=$FLYRPC_TOKEN
    [blind]=$(user_token ana regions,launch))
# Through the edge that has no slice, so that the owner must learn the limits from the call.
as() { FLYRPC_TOKEN=${tokens[$1]} FLYRPC_ADDR=127.0.0.1:${node_port[e]} flyrpc "${@:2}"; }
wait_for 30 "the line" as ana list --waiting
hours=24
# books USER COUNT
books() {
    local i
    for ((i = 0; i < $2; i++)); do expect_exit 0 as "$1" reserve m1 --at "+$((hours += 12))h" --ttl 1h; done
}
# is_refused USER TEXT
is_refused() {
    expect_exit 2 as "$1" reserve m1 --at +10h --ttl 1h
    expect_text "$err" "$2"
    ! grep -F 'another time' "$err" || fail "no other time would help"
}

step "90 days ahead"
wait_for 30 "the cluster's version" as ana reserve m1 --at +89d --ttl 1h --key far
expect_exit 64 as ana reserve m1 --at +90d --ttl 1h
expect_text "$err" "within 90 days"

step "one user gets half"
books ana 63
is_refused ana "ana already has 64 bookings of m1, the limit for one user"
is_refused blind "the limit for one user"

step "the machine takes 128, and two more from admins"
books ben 63
books cid 1
is_refused cid "m1 already has the limit of 128 bookings"
books admin 2
is_refused admin "m1 already has the limit of 130 bookings"

step "a restart keeps them, and a cancelled booking makes room"
stop_node p
start_member p
has_all() { run as ana list --booked --json && jq -e 'length == 130' "$out" >/dev/null; }
wait_for 60 "the bookings" has_all
expect_exit 0 flyrpc destroy --yes "$(json_get '.[0].id')"
books admin 1

step "a restore brings all of them back"
python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/repository" "$RESTIC_PASSWORD"
expect_exit 0 flyrpc backup setup "$tmp/repository" --every 365d --node p
expect_exit 0 flyrpc backup now
stop_node e
stop_node p
cluster_init c
start_member c
use_edges regions,launch,read,destroy,watch,admin c
expect_exit 0 flyrpc backup restore "$tmp/repository"
expect_exit 0 flyrpc list --booked --json
expect_json 'length == 130'
stop_node c
