#!/bin/bash
# Every node is restarted, one after the other, while people launch, list and destroy with 3 s for each: no request
# fails.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/slowdown.sh"
names=(a b c)
i=0
for name in "${names[@]}"; do
    i=$((i + 1))
    arguments[i]="--machines $root/data/machines.csv --share $i/3"
done
member() { # NAME - its I-th part of the machines
    local n
    for n in 1 2 3; do
        # shellcheck disable=SC2086
        [ "${names[n - 1]}" != "$1" ] || start_member "$1" ${arguments[n]}
    done
}
cluster_init a
member a
for name in b c; do
    cluster_join "$name"
    member "$name"
done
use_edges regions,launch,read,destroy,watch a b c
wait_for 30 "all nodes to see each other" members_are alive a b c
wait_for 30 "the regions to add up" adds_up "$root/data/machines.csv"

# one WORDS... - a request; what went wrong is written down
one() {
    measure_slowdown # the 3 s are those of a machine that runs only this test
    flyrpc "$@" --timeout "$((slowdown > 3 ? slowdown : 3))s" --json >"$tmp/answer$worker" 2>"$tmp/words$worker" \
        </dev/null && return 0
    printf '%s at %s: %s: %s\n' "$?" "$(date -u +%T.%3N)" "$*" "$(head -n 1 "$tmp/words$worker")" >>"$tmp/failed"
    return 1
}
work() {
    worker=$1
    while [ ! -e "$tmp/enough" ]; do
        one regions
        if one launch --region SIN,NRT,any --memory 1 --cores 1; then
            id=$(jq -r .id "$tmp/answer$worker")
            one status "$id"
            one destroy "$id"
        fi
        echo >>"$tmp/done$worker"
    done
}

step "a rolling restart under load"
: >"$tmp/failed"
for worker in 1 2 3; do
    work "$worker" &
    workers[worker]=$!
done
for name in b c a; do
    sleep 1 # of load between
    stop_node "$name"
    member "$name"
    wait_for 30 "all to be there again" members_are alive a b c
done
sleep 1
: >"$tmp/enough"
wait "${workers[@]}"
printf '%s: %s requests, %s failed\n' "$script" $((4 * $(cat "$tmp"/done? | wc -l))) "$(wc -l <"$tmp/failed")"
[ ! -s "$tmp/failed" ] || fail "$(head -n 20 "$tmp/failed")"

step "the first answer of a node that has just started has all machines"
{
    head -n 1 "$root/data/machines.csv"
    seq 50000 | sed 's/.*/many-&,SIN,many-&.internal:8500,4,8000000000,available/'
} >"$tmp/many.csv"
all=$(($(wc -l <"$root/data/machines.csv") - 1 + 50000))
cluster_join d
cluster_join e --roles edge
start_member d --machines "$tmp/many.csv"
wait_for 30 "d to be known" members_are alive d
use_edges regions e
for _ in 1 2 3; do
    began=$SECONDS
    launch_member e
    # Short tries, since flyrpc's own pauses would miss the first moment.
    until flyrpc rpc call fly.v1.Edge/Regions '{}' --timeout "$((100 * (1 + SECONDS - began)))ms" >"$out" 2>"$err"; do
        [ $((SECONDS - began)) -lt "$ready_s" ] || fail "it does not answer"
    done
    # After 3 s a node waits no longer, and names the slices that it lacks.
    expect_json "(.regions | map(.machines) | add) == $all or ($((SECONDS - began)) >= 3 and (.unheard | length) > 0)"
    stop_node e
done
