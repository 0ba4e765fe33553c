#!/bin/bash
# A machine that is dirty or down stays closed when its row moves, and a dirty one also when it is drained, renamed or
# deleted. doctor names one that waits too long.
# Labels: slow cost=70
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/cleaning.sh"

write_lab 20
echo late,FRA,4,8,10.9.1.1,1s >>"$file"
cluster_init a
start_member a
use_edges regions,launch,read,destroy,admin,watch a
expect_exit 0 flyrpc machines apply "$file"
settles 21
soil late
! finds machine_overdue late || fail "doctor allows a cleaning no time"

step "a new peer takes only the machines that are clean and work"
for i in {1..6}; do soil "m$i"; done
touch "$tmp/broken"
flyrpc machines tend --check-every 1s --check "case \$FLY_MACHINE in m[789] | m1[0-4]) ! [ -e $tmp/broken ] ;; esac" \
    >"$tmp/checks" 2>&1 </dev/null &
checker=$!
settles 21 late m{1..14}
kill -TERM "$checker"
wait "$checker"
cluster_join b --roles peer,edge
start_member b
wait_for 60 "the rows of b" has_rows b
settles 21 late m{1..14}
expect_json "map(select(.state != \"free\")) | all(.care != null) and (unique_by(.slice) | length) == 1"
finds_no_row || fail "doctor calls a machine that stays a fault of its row"

step "a drain, a new name and a deleted row open nothing"
expect_exit 0 flyrpc machines drain m1
expect_exit 0 flyrpc machines uncordon m1
becomes m1 '.state == "cleaning"'
sed -i 's/^m2,/renamed,/; /^m3,/d' "$file"
expect_exit 0 flyrpc machines apply "$file" --yes
becomes m2 '.state == "cleaning"'
becomes m3 '.cordoned and .care.state == "cleaning"'
refuses renamed

step "doctor names the machine that has waited too long"
is_overdue() { finds machine_overdue "late has been cleaning" || ! sleep 2; }
wait_for 120 "the finding" is_overdue
! finds machine_overdue "m1 has been" || fail "m1 still has time"
refuses renamed

step "the rows take effect once their machines are clean and work"
moved=$(names_in "$(slice_led_by b)" | wc -l)
start_tend --check true --check-every 1s
settles 20
expect_equal "$(cut -d ' ' -f 1 "$tmp/cleaned" | sort | xargs)" "late m1 m2 m3 m4 m5 m6" "the cleanings"
has_more_rows() { [ "$(names_in "$(slice_led_by b)" | wc -l)" -gt "$moved" ]; }
wait_for 60 "the other rows to move" has_more_rows
stop_tend
