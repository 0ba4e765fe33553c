#!/bin/bash
# deploy/up --peers N divides the sample machines among N peers, and remembers N.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

export FLY_BIN
dir=$tmp/cluster
up=("$root/deploy/up" --dir "$dir" --port 19100)

finish() {
    local status=$?
    "$root/deploy/down" --dir "$dir" 2>/dev/null
    (exit "$status")
    cleanup
}
trap finish EXIT

has_each_sample_once() {
    run flyrpc machines --json
    [ "$(jq -r '.[].name' "$out" | grep -E '^[a-z]{3}-[0-9]{2}$' | sort)" = \
        "$(tail -n +2 "$root/data/machines.csv" | cut -d, -f1 | sort)" ]
}

step "an invalid number creates nothing"
for count in 0 33 08 -1 two; do
    expect_exit 64 "${up[@]}" --peers "$count"
    expect_text "$err" "from 1 to 32"
done
[ ! -e "$dir" ] || fail "a refused command has created the directory"

# Sixteen peers and the edges need more joins than the token of init allows by default.
for count in 1 "${PEERS:-16}"; do
    step "--peers $count"
    expect_exit 0 "${up[@]}" --peers "$count"
    . "$dir/env"
    expect_exit 0 flyrpc cluster slice list --json
    expect_json "length == $count"
    wait_for 30 "all machines" has_each_sample_once
    expect_exit 0 flyrpc launch --region SIN --memory 6 --cores 4

    step "a later run keeps that number, and refuses another"
    expect_exit 0 "$root/deploy/down" --dir "$dir" --only "peer-$count"
    expect_exit 1 "${up[@]}" --peers 3
    expect_text "$err" "created with --peers $count"
    expect_exit 0 "${up[@]}"
    expect_text "$err" "up: peer-$count ("
    wait_for 30 "all machines" has_each_sample_once

    step "an admin's file stays, unless the sample has changed and removes none of its machines"
    { cat "$root/data/machines.csv" && echo own,SIN,,4,8GB,available; } >"$tmp/own.csv"
    expect_exit 0 flyrpc machines apply "$tmp/own.csv" --detach
    expect_exit 0 "${up[@]}"
    echo "another-checksum 1" >"$dir/applied"
    expect_exit 1 "${up[@]}"
    expect_text "$err" "removes 1 machine: own"

    step "a changed sample replaces the previous sample"
    echo "another-checksum 2" >"$dir/applied"
    expect_exit 0 "${up[@]}"
    expect_exit 0 flyrpc machines export --json
    expect_json '.version == 3 and (.rows | length) == 99'
    expect_exit 0 "$root/deploy/down" --dir "$dir" --purge
done
