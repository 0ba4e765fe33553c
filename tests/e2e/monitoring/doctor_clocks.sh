#!/bin/bash
# doctor names the one of three nodes whose clock has jumped, also after the correction and although that node is no
# edge. A credential from the wrong time loses its excess life.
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

grep -E '^name,|,DEN,' "$root/data/machines.csv" >"$tmp/a.csv"
grep -E '^name,|,SIN,' "$root/data/machines.csv" >"$tmp/b.csv"
cluster_init a --roles-for-join peer,edge,admit
start_member a --machines "$tmp/a.csv"
cluster_join b --roles peer,admit
shifted start_member b --machines "$tmp/b.csv"
cluster_join c --roles edge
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

step "a credential from a clock that was ahead is replaced once the correct time has held for a day"
# credential_lasts MIN_DAYS MAX_DAYS - that of b
credential_lasts() {
    run flyrpc members --json
    jq -e --argjson min "$1" --argjson max "$2" '.[] | select(.name == "b").credential_expires_at |
        (sub("[.][0-9]+"; "") | fromdate - now) / 86400 | . > $min and . < $max' "$out" >/dev/null
}
set_clock $((300 * 86400))
wait_for 60 "the renewal" grep -q node.credential_renewed "$tmp/b/log"
set_clock 0
wait_for 60 "b to read the corrected clock" grep -q 'clock.jumped seconds=-259' "$tmp/b/log"
wait_for 60 "the longer credential" credential_lasts 660 670
set_clock 86460 86460
wait_for 60 "the shorter credential" credential_lasts 360 370

step "doctor warns before the copies of the founding certificate of the CA expire"
for name in a b c; do stop_node "$name"; done
# warns_on_day DAY - after the founding
warns_on_day() {
    set_clock $(($1 * 86400))
    shifted start_member a --machines "$tmp/a.csv"
    shifted use_edges regions,read,admin a
    run shifted flyrpc doctor
    stop_node a
    expect_text "$out" certificates
    grep -q "an earlier certificate of the cluster's CA expires" "$out"
}
! warns_on_day $((19 * 365)) || fail "doctor warns a year early"
warns_on_day $((20 * 365 - 30)) || fail "doctor does not warn: $(cat "$out")"
