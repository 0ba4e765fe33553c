#!/bin/bash
# An edge has no machines file, and still knows that a waiting row without devices cannot bring any.
# Labels: slow cost=5
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"

printf '%s\n' name,region,cores,memory_gb,address,gpus,clean gpu-1,FRA,32,256,10.0.1.1,4,1h30 pi-1,FRA,4,8,10.0.2.1,, >"$file"
cluster_init p
start_member p
cluster_join e --roles edge
start_member e --roles edge
use_edges regions,launch,read,destroy,admin e
wait_for 30 "all nodes" members_are alive p e
expect_exit 0 flyrpc machines apply "$file" --yes
wait_for 30 "the cleaning time" machines_are 'any(.clean_s == 5400)'
expect_exit 0 flyrpc reserve pi-1 --at +7d --until +1h
# reserve_exits CODE OPTION...
reserve_exits() {
    local status=0
    flyrpc reserve --timeout 2s "${@:2}" >"$out" 2>"$err" </dev/null || status=$?
    [ "$status" = "$1" ]
}

step "the row of a booked board waits in another region"
sed -i 's/pi-1,FRA/pi-1,AMS/' "$file"
expect_exit 0 flyrpc machines apply "$file" --detach --yes
row_waits() { reserve_exits 75 --region AMS && grep -q "row pi-1 has a new address or region, and waits" "$err"; }
wait_for 60 "the waiting row" row_waits
expect_exit 2 flyrpc reserve --device gpu=5

step "a waiting row with devices is a reason to try again"
sed -i 's/10.0.2.1,,/10.0.2.1,8,/' "$file"
expect_exit 0 flyrpc machines apply "$file" --detach --yes
wait_for 60 "the row's devices" reserve_exits 75 --device gpu=5
