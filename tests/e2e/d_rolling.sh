#!/bin/bash
# Every node is restarted, one after the other, while people launch, list and destroy with 3 s for each: no request
# fails.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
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
    flyrpc "$@" --timeout 3s --json >"$tmp/answer$worker" 2>"$tmp/words$worker" </dev/null && return 0
    printf '%s %s: %s: %s\n' "$(date -u +%T.%3N)" "$?" "$*" "$(head -n 1 "$tmp/words$worker")" >>"$tmp/failed"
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
