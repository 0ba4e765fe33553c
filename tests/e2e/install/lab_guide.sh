#!/bin/bash
# docs/guides/LAB.md works with real sshd on five boards and three peers. With a dead board, a killed tend and a peer's
# power cut, all of 40 jobs find a living machine and an empty home, and a former holder cannot log in.
# Labels: slow no-asan cost=60
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/boards.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/manual.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/three_peers.sh"
own_etcd

boards_up 5 ana ben
cluster_init p1
start_member p1
for name in p2 p3; do
    cluster_join "$name"
    start_member "$name" --roles peer,edge
done
use_edges regions,launch,read,destroy,run,exec,admin,watch p1 p2 p3
wait_for 60 "the peers" members_are alive p1 p2 p3
start_move
wait_for 120 "the replicated store" shared 3
sign_in ana
sign_in ben

start_tend() {
    : >"$tmp/tend"
    start_as admin bash -c "exec $tend_line" >>"$tmp/tend" 2>&1
    tend=$!
    wait_for 60 "tend to start" tend_has_started
}
tend_has_started() {
    cp "$tmp/tend" "$out"
    ! has_ended "$tend" || fail "tend has ended"
    grep -q tending "$out"
}
run_line() {
    local i line=$2
    if [[ $2 == *' &' ]]; then
        settles 5
        tend_line=${2% &}
        start_tend
    elif [ "$1" = board ]; then
        for i in 1 2 3 4 5; do
            [[ $2 != 'flyrpc login '* ]] || { expect_exit 0 bash -c "$invite_line" && line="flyrpc login $(cat "$out")"; }
            expect_exit 0 on_board "$i" bash -ec "exec 2>&1; $line"
        done
    else
        [[ $2 != *' invite '* ]] || invite_line=$2
        expect_exit "$([[ $3 == *denied* ]] && echo 255 || echo 0)" as_user "$1" bash -ec "exec 2>&1; $2"
        sed -i 's/\r$//' "$out"
    fi
}
follow_page "$root/docs/guides/LAB.md" '[0-9]'
settles 5

# A frozen ssh is as silent as a computer whose cable was pulled. The last step looks at the board.
start_as admin env FLY_VM= FLY_MACHINE=pi-05 FLY_MACHINE_ADDRESS=10.0.2.5 \
    flyrpc ssh -l root -- 'exec flock -w 60 wiping sleep 1001' 2>/dev/null
vanished=$!
is_wiping() { ! flock -n "$tmp/board5/root/wiping" true; }
wait_for 60 "the remote command" is_wiping
frozen=$(pgrep -x -P "$vanished" ssh) || fail "flyrpc runs no ssh"
kill -STOP "$frozen"

step "a plain login ends with its reservation, even without a cleaning, and its key does not stay"
kill -TERM "$tend"
expect_end "$tend" 0
expect_exit 0 as_user ana flyrpc reserve --candidates pi-02
start_as ana ssh lab@10.0.2.2 "mkdir .ssh; echo $(cat "$tmp/keys/ana.pub") >.ssh/authorized_keys; exec sleep 1000" 2>/dev/null
login=$!
wait_for 60 "the login" test -s "$tmp/board2/home/lab/.ssh/authorized_keys"
expect_exit 0 as_user ana flyrpc destroy pi-02 --yes
expect_end "$login" 255
expect_exit 255 as_user ana ssh lab@10.0.2.2 true

step "tend goes on as the guide's service does, with only its own scope, and a board dies"
sign_in tender --scope tend
ln -s "$tmp/home/tender/.config" "$tmp/home/admin"
start_tend
settles 5
board_off 3
settles 5 pi-03

# Each job checks the home, and leaves a file and a process behind.
# shellcheck disable=SC2016
job='echo "$(hostname) files=$(ls -A | wc -l) processes=$(pgrep -c -U lab -f "^sleep 1000")"
    touch left; setsid -f sleep 1000 >/dev/null 2>&1'
# run_jobs USER STREAM - only a launch may be repeated, if its outcome is "try again"
run_jobs() {
    local n
    for ((n = 1; n <= 10; n++)); do
        until [ -e "$tmp/go-$((n < 4 ? 1 : n < 7 ? 2 : 3))" ]; do sleep 0.2; done
        until as_user "$1" flyrpc reserve --where board=rpi4 --wait-for-room 150s -- \
            flyrpc ssh -l lab -- "$job" >>"$tmp/jobs" 2>"$tmp/said$2"; do
            [ $? = 75 ] && ! grep -q 'is yours' "$tmp/said$2" && continue
            { echo "a job has failed:" && cat "$tmp/said$2"; } >>"$tmp/failures"
            break
        done
    done </dev/null
}
jobs_have_run() {
    tail -n 20 "$tmp/tend" >"$err"
    [ ! -e "$tmp/failures" ] || fail "$(cat "$tmp/failures")"
    [ "$(wc -l <"$tmp/jobs")" -ge "$1" ]
}
await_jobs() { wait_for 180 "$1 jobs" jobs_have_run "$1"; }
: >"$tmp/jobs"
touch "$tmp/go-1"
for stream in ana1 ana2 ben1 ben2; do
    run_jobs "${stream%?}" "$stream" &
    streams+=($!)
done

step "tend is killed, and the used boards stay closed"
await_jobs 8
kill -KILL "$tend"
touch "$tmp/go-2"
wait_for 120 "all living boards to await their cleaning" machines_are 'map(select(.state == "cleaning")) | length == 4'
start_tend

step "the peer with the most boards loses power"
await_jobs 24
slice=$(flyrpc machines --json | jq -r 'group_by(.slice) | max_by(length)[0].slice')
victim=$(flyrpc cluster slice list --json | jq -er --arg slice "$slice" '.[] | select(.slice == $slice).owner')
etcd=$(pgrep -x -P "${node_pid[$victim]}" etcd) || fail "$victim runs no etcd"
touch "$tmp/go-3"
await_jobs 25
kill -STOP "${node_pid[$victim]}" "$etcd" # unlike a kill, a power cut closes no connection
await_jobs 40
for stream in "${streams[@]}"; do expect_end "$stream" 0; done
kill -KILL "$etcd" "${node_pid[$victim]}"
node_ended "$victim"

step "each job found a living, empty board, and no former holder gets in"
jobs_have_run 40
expect_equal "$(sort -u "$tmp/jobs")" "$(printf 'pi-0%s files=0 processes=0\n' 1 2 4 5)" "what the jobs found"
wait_for 120 "the last cleanings" machines_are 'map(select(.state == "free")) | length == 4'
for i in 1 2 4 5; do
    for name in ana ben; do
        expect_exit 255 as_user "$name" ssh "lab@10.0.2.$i" true
        expect_text "$err" "Permission denied"
    done
done

step "the dead board comes back"
board_on 3
settles 5

step "the work of a computer that has vanished has ended on the board"
wait_for 60 "sshd to end it" flock -n "$tmp/board5/root/wiping" true
kill -KILL "$frozen"
