#!/bin/bash
# The SIGUSR1 of `reserve --warn` reaches the remote command of `flyrpc ssh`, and no other job of the account.
# Labels: slow cost=15
# shellcheck disable=SC2016 # the remote shell expands the variables
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/boards.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/rows.sh"

boards_up 1 ana
small_board_up 2 ana
cluster_init p1
start_member p1
use_edges regions,launch,read,destroy,watch,admin p1
printf '%s\n' name,region,cores,memory_gb,address,devices 'openssh,FRA,4,8,10.0.2.1,gpu=[0 1 3]' dropbear,FRA,4,8,10.0.2.2, >"$file"
expect_exit 0 flyrpc machines apply "$file"
settles 2
sign_in ana
on_board 1 sh -c 'cat ana.pub >>/etc/authorized_keys'
# start NAME ARGUMENT... - sets `client`, which leads a process group
start() {
    : >"$tmp/$1"
    set -m
    start_as ana flyrpc "${@:2}" >"$tmp/$1" 2>&1
    client=$!
    set +m
    wait_for 60 "the remote work" grep -q working "$tmp/$1"
}
# The outer shell has no handler, and the inner one has a child without one.
train='sh -c '\''trap "saved=1" USR1; echo working; while [ -z "$saved" ]; do sleep 1 || exit 9; done; echo checkpoint'\''; exit 3'

step "a whole server shows CUDA only the GPUs of its row"
expect_exit 0 as_user ana flyrpc reserve openssh -- flyrpc ssh -l lab -- 'echo $CUDA_VISIBLE_DEVICES'
expect_equal "$(cat "$out")" 0,1,3 "the visible GPUs"

for board in openssh dropbear; do
    step "$board: the warning passes a local script and ssh, with and without a terminal"
    expect_exit 0 as_user ana flyrpc reserve "$board" --name job --ttl 1h
    start other ssh "lab@$board" -- "$train"
    other=$client
    for terminal in --login=lab -tllab; do
        start work reserve --in job --warn 2h -- sh -c 'flyrpc ssh "$0" -- "$1"; exit $?' "$terminal" "$train"
        expect_end "$client" 3
        expect_text "$tmp/work" checkpoint
    done
    refuse_text "$tmp/other" checkpoint

    step "$board: a signal for the whole job does not end ssh"
    kill -USR1 -- "-$other"
    expect_end "$other" 3
    expect_text "$tmp/other" checkpoint
    expect_exit 0 as_user ana flyrpc destroy job --yes
done

step "a remote Bash with a trap on EXIT survives"
start work reserve openssh --ttl 1h --lease 12s --name job --warn 10m -- flyrpc ssh -l lab -- bash -c "trap : EXIT; $train"
expect_exit 0 as_user ana flyrpc extend job 5m --shorten
expect_end "$client" 3
expect_text "$tmp/work" checkpoint

step "a remote command without a handler goes on"
start work reserve openssh --ttl 1h --warn 3599s -- flyrpc ssh -l lab -- 'echo working; exec sleep 1000'
wait_for 60 "the note" grep -q "has not reached" "$tmp/work"
kill -TERM "$client"
expect_end "$client" 255
stop_node p1
