#!/bin/bash
# One person may call so often; others are not held up by that, and reading has a measure of its own.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
cluster_init a
start_member a --machines "$root/data/machines.csv" --changes-per-second 2 --reads-per-second 1000
use_edges regions,launch,read,admin a
expect_exit 0 flyrpc token create --sub ada --scope launch
ada=$(cat "$out")
serves() { flyrpc launch --region SIN --memory 1 --cores 1 --timeout 1s >"$out" 2>"$err" </dev/null; }
wait_for "$ready_s" "the node to take launches" serves
sleep 1 # what that cost is saved up again

step "24 launches at once are too much for him, and not for her"
for i in {1..24}; do
    flyrpc rpc call fly.v1.Edge/Launch '{"region":"SIN"}' >"$tmp/call.$i" 2>&1 </dev/null &
    calls[i]=$!
done
for i in "${calls[@]}"; do
    wait "$i" || true
done
grep -l "admin may write 2 times per second" "$tmp"/call.* >"$out" || fail "none of 24 calls was refused"
FLYRPC_TOKEN=$ada run flyrpc rpc call fly.v1.Edge/Launch '{"region":"SIN"}'
refuse_text "$err" RATE
expect_exit 0 flyrpc regions

step "flyrpc waits for its turn"
for i in 1 2 3 4; do
    expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1
done
expect_exit 64 flynode run --state "$tmp/none" --changes-per-second many
