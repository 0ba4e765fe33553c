#!/bin/bash
# After its slice has forgotten a reservation, `status` finds it in the history by its name and by its machine.
# Labels: slow no-asan cost=3
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/clock.sh"
. "$root/tests/e2e/lib/rows.sh"

set_clock 0
shifted flynode version >/dev/null 2>&1 || skip "a sanitizer build takes no preloaded clock"

as() { FLYRPC_TOKEN=${tokens[$1]} shifted flyrpc "${@:2}"; }
sign_in() {
    shifted use_edges regions,launch,read,destroy,watch,admin a
    tokens[admin]=$FLYRPC_TOKEN
    for user in ana ben; do tokens[$user]=$(shifted flyrpc token create --sub "$user" --scope regions,launch,read,destroy,watch); done
}
# A slice forgets records only when it applies an entry.
has_forgotten() {
    run as admin launch --region SIN --cores 1 --memory 1 --ttl 1s --candidates pi
    run as admin rpc call fly.v1.Edge/Status "{\"vm\": \"$1\"}"
    grep -q NOT_FOUND "$out" "$err"
}

declare -A tokens
printf '%s\n' name,region,cores,memory_gb,gpus rig,SIN,8,32,4 pi,SIN,64,64, >"$file"
cluster_init a
shifted start_member a --machines "$file"
sign_in
settles 2

step "two users end reservations of one name"
expect_exit 0 as ana reserve rig --device gpu=2 --name train --json
anas=$(json_get .id)
expect_exit 0 as admin destroy "$anas" --yes --reason "a repair"
expect_exit 0 as ben reserve rig --name train --json
bens=$(json_get .id)
expect_exit 0 as ben destroy train

step "half an hour later"
set_clock 1800 1800
sign_in
wait_for 60 "the slice to forget them" has_forgotten "$bens"
for word in train rig "$anas"; do
    expect_exit 0 as ana status "$word" --json
    expect_json '[.id, .state, .end_cause, .ended_by, .end_reason] == [$id, "destroyed", "destroyed", "admin", "a repair"]' --arg id "$anas"
done
expect_exit 0 as ana status train
expect_text "$out" "destroyed by admin: a repair"
expect_exit 0 as ben status train --json
expect_json '[.id, .end_cause] == [$id, "released"]' --arg id "$bens"
expect_exit 0 as ana history train
expect_text "$out" "gpu=0,1"
expect_exit 1 as ana extend train 1h
expect_text "$err" "$anas has already ended (destroyed by admin: a repair)"
