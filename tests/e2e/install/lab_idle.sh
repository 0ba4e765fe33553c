#!/bin/bash
# The idle script of docs/guides/LAB.md works with real sshd, and with only the scope tend. It spares a board that has
# a process or a new file, and one that does not answer.
# Labels: slow no-asan cost=15
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/boards.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/manual.sh"
. "$root/tests/e2e/lib/rows.sh"

boards_up 4 ana
cluster_init a
start_member a
use_edges regions,launch,read,destroy,admin,watch a
{
    echo name,region,cores,memory_gb,address,labels
    for i in 1 2 3 4; do echo "pi-0$i,FRA,4,8,10.0.2.$i,board=rpi4"; done
} >"$file"
expect_exit 0 flyrpc machines apply "$file"
settles 4
sign_in ana
sign_in tender --scope tend
for i in 1 2 3 4; do
    expect_exit 0 as_user ana flyrpc reserve "pi-0$i"
    expect_exit 0 on_board "$i" sh -c 'touch -d "3 hours ago" /home/lab/result /home/lab'
done
expect_exit 0 on_board 2 setsid -f sh -c 'exec setpriv --reuid lab sleep 1000 >/dev/null 2>&1'
expect_exit 0 on_board 3 touch /home/lab/result
board_off 4

# The guide's maintenance would give every reservation an end.
run_line() {
    if [[ $2 == *' maintain '* ]]; then
        expect_exit 0 as_user "$1" bash -ec "$2 --plan"
    elif [[ $2 == *' tend '* ]]; then
        ln -s "$tmp/home/tender/.config" "$tmp/home/admin"
        start_as "$1" bash -c "exec $2" >"$tmp/tend" 2>&1
        tend=$!
    else
        expect_exit 0 as_user "$1" bash -ec "$2"
    fi
}
follow_page "$root/docs/guides/LAB.md" 'Take machines back'

step "only the untouched board gets an end"
# This warning ends the round.
has_warned() { cp "$tmp/tend" "$out" && grep -q 'has failed for' "$out"; }
wait_for 60 "the first round" has_warned
expect_text "$out" "1 reservation, which counts as in use; on pi-04"
expect_exit 0 flyrpc list --json
expect_json 'map(select(.ends_at).machine) == ["pi-01"]'
kill -TERM "$tend"
expect_end "$tend" 0
