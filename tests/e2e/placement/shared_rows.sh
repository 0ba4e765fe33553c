#!/bin/bash
# With shares, a machine obeys its row and keeps its cordon in any slice, and rows that wait are not called missing.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"

reload() { flynode reload --state "$tmp/$1/state"; }
edit() {
    sed -i "$1" "$file"
    expect_exit 0 reload a
    expect_exit 0 reload b
}

write_rows 6
cluster_init a
start_member a --machines "$file" --share 1/2
use_edges regions,launch,read,destroy,run,exec,admin,watch a
wait_for 30 "the rows of the missing share" finds rows_unowned m
cluster_join b
start_member b --machines "$file" --share 2/2
settles 6
wait_for 30 "a content doctor" finds_no_row

step "a reload of a bad file fails, and names the row"
echo bad,SIN,,x,64,up >>"$file"
expect_exit 1 reload a
expect_text "$err" rows.csv:8
edit '/^bad/d'

step "an admin overrules the status of a peer's own row until the next reload"
edit '/^m5,/s/up$/down/'
settles 6 m5
expect_exit 0 flyrpc machines uncordon a
settles 6 m5
expect_exit 0 flyrpc machines uncordon m5
expect_exit 0 flyrpc machines cordon b # a change of the peers makes a compare its rows again
expect_exit 0 flyrpc machines uncordon b
sleep 1 # longer than a peer's pause between two looks at its machines
settles 6
edit ''
settles 6 m5
edit '/^m5,/s/down$/up/'
settles 6

step "a new first row swaps the shares: a cordon follows its machine, even under a new name"
expect_exit 0 launch_on m1 4
first=$(json_get .id)
expect_exit 0 launch_on m2 8
second=$(json_get .id)
expect_exit 0 flyrpc machines cordon m3
expect_exit 0 flyrpc machines cordon m4
odd=$(slice_of m1) even=$(slice_of m2)
edit 's/^m2,/new2,/; s/^m4,/new4,/; 1a m0,SIN,10.9.0.100,8,64,up'
wait_for 60 "the moves" machines_are "map(select(.slice == \"$even\").name) | sort == [\"m2\", \"m3\", \"m5\"]"
settles 7 m3 new4
expect_exit 0 flyrpc machines uncordon new4
expect_exit 0 launch_on new4 1

step "a busy machine keeps its slice and name until it is empty"
wait_for 30 "the renamed row to wait" finds machines_waiting new2
expect_exit 0 flyrpc destroy "$second"
wait_for 60 "the new name" machines_are "any(.[]; .name == \"new2\" and .slice == \"$odd\")"
settles 7 m3

step "a busy machine obeys the row of another peer"
edit '/^m1,/s/,8,/,2,/'
settles 7 m1 m3
wait_for 30 "the exceeded row" finds rows_exceeded m1
run flyrpc machines uncordon m1
expect_text "$err" "stays cordoned"
expect_exit 2 launch_on m1 1
edit '/^m1,/s/,2,/,5,/'
settles 7 m3
expect_exit 2 launch_on m1 2
edit '/^m1,/s/up$/down/'
settles 7 m1 m3
expect_exit 0 flyrpc destroy "$first"
edit '/^m1,/s/down$/up/'
wait_for 60 "m1 to move" machines_are "any(.[]; .name == \"m1\" and .slice == \"$even\")"
settles 7 m3

step "the cordons of an earlier release hold, and a lost ledger returns"
stop_node b
expect_exit 1 reload b
kept=$(names_in "$(slice_led_by b)" | grep -v m3 | sed -n 1p)
left=$(names_in "$odd" | sed -n 1p) # that release also kept the names of machines that had left
printf '%s\n' "$kept" "$left" >"$tmp/b/state/cordons"
chmod 600 "$tmp/b/state/cordons"
rm "$tmp/b/state/machine-ledger"
start_member b --machines "$file" --share 2/2
settles 7 m3 "$kept"
wait_for 30 "the migration" test ! -e "$tmp/b/state/cordons"
stop_node b
start_member b --machines "$file" --share 2/2
settles 7 m3 "$kept"

step "rows that wait for a dead peer name it"
kill9_node b
printf '%s\n' name,region,cores,memory_gb ams,AMS,8,64 cellar,CELLAR,8,64 >"$tmp/c.csv"
cluster_join c
start_member c --machines "$tmp/c.csv"
blames_b() {
    run flyrpc launch --cores 1 --memory 1 --timeout 2s "$@"
    [ "$code" = 75 ] && grep -q "machines remove b" "$err"
}
wait_for 60 "a known region to wait" blames_b --region AMS
wait_for 60 "a new region to wait" blames_b --region CELLAR
wait_for 60 "a machine to wait" blames_b --candidates ams

step "doctor names the rows of a removed peer, and their cordons outlive it"
wait_for 60 "the removal" remove_peer b
wait_for 30 "the unowned rows" finds rows_unowned "$kept"
stop_node a
start_member a --machines "$file"
settles 9 m3 "$kept"
wait_for 30 "a content doctor" finds_no_row
stop_node c
stop_node a
