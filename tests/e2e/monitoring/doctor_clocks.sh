#!/bin/bash
# doctor names the one of three nodes whose clock has jumped, also after the correction and through another node.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/clock.sh"

set_clock 0
shifted flynode version >/dev/null 2>&1 || skip "a sanitizer build takes no preloaded clock"

# clocks_are FILTER - for the list of the findings about clocks
clocks_are() {
    run flyrpc doctor --json
    jq -e "map(select(.about == \"clocks\")) | $1" "$out" >/dev/null
}

cluster_init a --roles-for-join edge,admit
start_member a --machines "$root/data/machines.csv"
cluster_join b
shifted start_member b
cluster_join c
start_member c
use_edges regions,read,admin a
wait_for 60 "all to see each other" members_are alive a b c
wait_for 60 "clocks in sync" clocks_are 'map(.what) == ["all clocks are in sync"]'

step "one clock jumps"
set_clock 600
wait_for 60 "doctor to name b" clocks_are 'all(.what | startswith("the clock of b ")) and
    any(.ok == false and (.what | test("ahead of the other nodes")))'

step "it is corrected"
set_clock 0
wait_for 60 "doctor to name the correction" clocks_are 'length == 1 and .[0].warning and
    (.[0].what | startswith("the clock of b was wrong, and has been corrected"))'
