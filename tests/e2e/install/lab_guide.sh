#!/bin/bash
# docs/guides/LAB.md works with real sshd on five boards and three peers. With a dead board, a killed tend and a peer's
# power cut, all of 40 jobs find a living machine and an empty home, and a former holder cannot log in. Dead
# boards close in a busy lab, and a sixth board has only Dropbear and BusyBox.
# Labels: slow no-asan cost=70
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/boards.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/manual.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/three_peers.sh"
own_etcd

boards_up 5 ana ben
small_board_up 6 ana ben
# With init's default roles, each peer holds the keys. The gate reads users' SSH keys from a key holder.
cluster_init p1 --roles-for-join peer,edge,dash,admit
start_member p1
for name in p2 p3; do
    cluster_join "$name"
    start_member "$name"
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
            expect_exit 0 bash -c "$invite_line"
            line=${2/fly-invite-1.…/$(cat "$out")}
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
start_as admin env FLY_VM= FLY_MACHINE=pi-06 FLY_MACHINE_ADDRESS=10.0.2.6 flyrpc ssh -l root -- sleep 1002 2>/dev/null
vanished=$!
small_board_works() { pgrep -xf 'sleep 1002' >/dev/null; }
wait_for 60 "the remote command" small_board_works
frozen_small=$(pgrep -x -P "$vanished" ssh) || fail "flyrpc runs no ssh"
kill -STOP "$frozen_small"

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

step "two boards die while the others are in use, where a command cannot check them"
sign_in tender --scope tend
ln -s "$tmp/home/tender/.config" "$tmp/home/admin"
tend_line=${tend_line/tcp:22/"'flyrpc ssh -l root -- true' --check-every 2s"} start_tend
settles 5
for i in 1 2 5; do expect_exit 0 as_user ana flyrpc reserve "pi-0$i"; done
board_off 3
board_off 4
wait_for 90 "the dead boards to close" machines_are 'map(select(.state == "down").name) | sort == ["pi-03", "pi-04"]'
run as_user ben flyrpc reserve --where board=rpi4
[ "$code" != 0 ] || fail "a job has got a dead board"
kill -TERM "$tend"
expect_end "$tend" 0

step "tend goes on as the guide's service does, with only its own scope, and one board stays dead"
board_on 4
start_tend
for i in 1 2 5; do expect_exit 0 as_user ana flyrpc destroy "pi-0$i" --yes; done
settles 5 pi-03

# Each job checks the home, and leaves a file and a process behind.
# shellcheck disable=SC2016
job='echo "$(hostname) files=$(find . /tmp /var/tmp /dev/shm -xdev -mindepth 1 -user lab | wc -l) processes=$(pgrep -c -U lab -f "^sleep 1000")"
    touch left /tmp/left /var/tmp/left /dev/shm/left; setsid -f sleep 1000 >/dev/null 2>&1'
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
small_board_rests() { ! small_board_works; }
wait_for 60 "Dropbear to end it" small_board_rests
kill -KILL "$frozen_small"

step "the same cleaning serves a board with Dropbear and BusyBox, for which the set-up refuses"
expect_exit 69 on_board 6 /usr/lib/flylight/ssh-gate-setup --shared lab
expect_text "$err" Dropbear
echo pi-06,FRA,4,8,10.0.2.6,board=small,10m >>"$tmp/home/admin/lab.csv"
expect_exit 0 flyrpc machines apply "$tmp/home/admin/lab.csv"
settles 6
for name in ana ben; do
    # shellcheck disable=SC2016
    expect_exit 0 as_user "$name" flyrpc reserve pi-06 --wait-for-room 150s -- flyrpc ssh -l lab -- \
        'echo $(ls -A) $(ls -A /tmp) $(ps | grep -c "sleep 100[3]")
        touch left /tmp/left; t=1000; setsid sleep $((t + 3)) >/dev/null 2>&1 &'
    expect_equal "$(cat "$out")" ".ssh 0" "what $name's job found"
done
