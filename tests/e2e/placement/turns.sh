#!/bin/bash
# Equal machines of several slices take turns, and machines with devices stay free. A lost slice opens no dirty machine.
# Labels: slow cost=30
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"

# gets OPTION... - prints the machine of a new reservation
gets() { flyrpc reserve "$@" --ttl 1h --label test --json </dev/null | jq -er .machine; }
release() {
    expect_exit 0 flyrpc destroy --label test
    wait_for 60 "empty machines" machines_are 'all(.memory_free_bytes == .memory_bytes)'
}
has_rows() { [ -n "$(names_in "$(slice_led_by "$1")")" ]; }

{
    echo name,region,cores,memory_gb,labels,gpus,clean
    for i in {1..12}; do echo "m$i,FRA,4,8,board,,"; done
    for i in 1 2; do echo "g$i,FRA,32,256,,4,"; done
} >"$file"
cluster_init a
start_member a
cluster_join b --roles peer,edge
start_member b
cluster_join c --roles peer,edge
start_member c
use_edges regions,launch,read,destroy,admin,watch a
expect_exit 0 flyrpc machines apply "$file"
settles 14
for name in b c; do wait_for 60 "the rows of $name" has_rows "$name"; done
settles 14

step "twelve jobs in turn get twelve boards"
for i in {1..12}; do
    gets --where board >>"$tmp/boards" || fail "job $i got no board"
    release
done
expect_equal "$(sort -u "$tmp/boards" | wc -l)" 12

step "a share without devices spares the larger machines that have some, and single devices are packed"
[[ $(gets --cores 2 --memory 1) == m* ]] || fail "a share has taken a machine with devices"
first=$(gets --device gpu=1) || fail "no device"
wait_for 60 "the edge to see it" machines_are 'any(.devices.gpu.free == 3)'
expect_equal "$(gets --device gpu=1)" "$first"
release

step "a share that no board can take fills the used server, but leaves cores for its free devices"
first=$(gets --device gpu=3 --cores 4) || fail "no devices"
wait_for 60 "the edge to see it" machines_are 'any(.devices.gpu.free == 1)'
expect_equal "$(gets --cores 16 --memory 1)" "$first"
wait_for 60 "the edge to see it" machines_are 'any(.millicores_free == 12000)'
[[ $(gets --cores 10 --memory 1) == g[!${first#g}] ]] || fail "a share has taken the last device's cores"
release

step "a machine that waits for its cleaning stays closed when its peer dies and is removed"
sed -i '/^m/s/$/10m/' "$file"
expect_exit 0 flyrpc machines apply "$file"
wait_for 60 "the column" machines_are 'map(select(.clean_s)) | length == 12'
dirty=$(names_in "$(slice_led_by c)" | sed -n 1p)
expect_exit 0 flyrpc reserve "$dirty" -- true
settles 14 "$dirty"
kill9_node c
wait_for 120 "the removal" remove_peer c
wait_for 60 "the other peers to take over" machines_are "length == 14 and all(.state != \"unreachable\") and
    any(.name == \"$dirty\" and .state != \"free\")"
settles 14 "$dirty"
expect_json ".[] | select(.name == \"$dirty\") | .state == \"cleaning\" or (.cordon_reason | startswith(\"not cleaned\"))"
