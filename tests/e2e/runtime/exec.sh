#!/bin/bash
# `flyrpc exec`, and `stats`, through an edge, in a VM of another node: what goes in and comes out is exact, and
# whatever breaks off, nothing stays behind.
# Labels: heavy cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

# background COMMAND... - its pid is $client, its words are in $tmp/words
background() {
    "$@" >"$tmp/background" 2>"$tmp/words" </dev/null &
    client=$!
}

ended() { ! kill -0 "$client" 2>/dev/null; }
# the seconds that programs here sleep begin with it: another run's do not
mark=$$
# shellcheck disable=SC2317
runs() { pgrep -f "^sleep $1\$" >/dev/null; }
# shellcheck disable=SC2317
gone() { ! runs "$1"; }

step "a node that runs a program, and an edge"
cluster_init host --region SIN --roles-for-join edge
start_member host --host --roles peer,admit
cluster_join edge --roles edge
start_member edge
use_edges regions,run,exec,read,destroy edge
launch_vm() {
    expect_exit 0 flyrpc launch --json --region SIN --cores 1 --memory 200MB --wait --timeout 1m -- sleep 100000
    vm=$(json_get .id)
    data=/proc/$(cat "$(vms_of host)/$vm/lock")/cwd/data # as its keeper sees it
}
launch_vm

step "output, words and exit codes are the program's"
expect_exit 7 flyrpc exec "$vm" -- sh -c 'echo to out; echo to err >&2; pwd; exit 7'
expect_equal "$(cat "$out")" $'to out\n/data'
expect_equal "$(cat "$err")" "to err"
expect_exit 138 flyrpc exec "$vm" -- sh -c 'kill -USR1 $$'
flyrpc exec "$vm" -- sh -c 'kill -KILL $$' 2>"$err" </dev/null
expect_equal "$?" 137 "its exit code"
expect_exit 127 flyrpc exec "$vm" -- nothing-of-this-name
expect_text "$err" "No such file"
expect_exit 3 flyrpc exec --json "$vm" -- sh -c 'exit 3'
expect_equal "$(cat "$err")" '{"exit_code":3}'

step "its input and output can be opened by their names"
echo words | flyrpc exec "$vm" -- sh -ec 'cat /dev/stdin >/dev/stdout; echo more >/dev/stderr' >"$out" 2>"$err"
expect_equal "$(cat "$out" "$err")" $'words\nmore'

step "50 MB go in and come out as they are"
head -c 50000000 /dev/urandom >"$tmp/blob"
flyrpc exec "$vm" -- sh -c 'cat >/data/blob' <"$tmp/blob" || fail "cat ended with $?"
cmp "$tmp/blob" "$data/blob" || fail "what went in is not what arrived"
flyrpc exec "$vm" -- cat /data/blob >"$tmp/copy" </dev/null || fail "cat ended with $?"
cmp "$tmp/blob" "$tmp/copy" || fail "what came out is not what was there"
flyrpc exec "$vm" -- cat <"$tmp/blob" | cmp - "$tmp/blob" || fail "both ways at once"

step "a program's end is not held up by what it left behind, which prints for ever"
for _ in 1 2 3; do
    expect_exit 5 flyrpc exec "$vm" -- sh -c 'yes >&2 & yes >&2 & seq 20000; exit 5'
    expect_equal "$(tail -n 1 "$out")" 20000 "the last line"
done

step "what the VM takes is told, with what lies in its /data"
takes() {
    flyrpc stats --json "$vm" >"$out" 2>"$err" </dev/null &&
        jq -e '.disk_bytes > 50e6 and .processes == 2 and .memory_used_bytes > 0 and .cores == 1' "$out" >/dev/null
}
wait_for 60 "its figures" takes

step "a reader that has enough ends the program"
flyrpc exec "$vm" -- sh -c "exec sleep ${mark}0 & yes" </dev/null | head -c 10 >/dev/null
wait_for 30 "what it started to end" gone "${mark}0"

step "on a terminal it has one, which changes its size with ours"
# stty sets the rows and the columns in two calls, so the program may see a size in between.
cat >"$tmp/resize" <<END
stty rows 33 cols 77
{ until [ -e "$data/ready" ]; do sleep 0.1; done; stty -F /dev/tty rows 44 cols 88; } &
flyrpc exec "$vm" -- sh -c 'tty; stty size; touch /data/ready
    until [ "\$(stty size)" = "44 88" ]; do sleep 0.1; done; stty size; seq 20000; exit 9'
END
expect_exit 9 script -qec "sh $tmp/resize" /dev/null
# at some moment script(1) types that its own input has ended: ^@
expect_equal "$(tr -d '\r^@' <"$out" | sed -n '2,3p' | xargs)" "33 77 44 88" "its sizes"
tr -d '\r^@' <"$out" | tail -n +4 | cmp - <(seq 20000) || fail "the terminal has lost output"

step "a terminal passes all to a slow reader, and ends although a leftover process prints"
expect_exit 0 bash -c 'script -qec "flyrpc exec $0 -- seq 200000" /dev/null | { sleep 1 && cat; }' "$vm"
tr -d '\r^@' <"$out" | cmp - <(seq 200000) || fail "the terminal has lost output"
expect_exit 3 script -qec "flyrpc exec $vm -- sh -c 'trap \"\" HUP; yes & exit 3'" /dev/null

step "a terminal's session ends although another process in the VM holds the terminal open"
expect_exit 4 script -qec "flyrpc exec $vm -- sh -c 'trap \"\" HUP; setsid sleep ${mark}9 & exit 4'" /dev/null
wait_for 30 "the holder" runs "${mark}9"
pkill -f "^sleep ${mark}9\$"

step "and although the host's terminal stays open"
script -qec "flyrpc exec $vm -- sh -c 'sleep ${mark}8; exit 4'" /dev/null </dev/null >"$out" 2>"$err" &
client=$!
wait_for 30 "the program" runs "${mark}8"
program=$(pgrep -f "^sleep ${mark}8\$")
parent_of() { ps -o ppid= -p "$1" | xargs; }
relay=$(parent_of "$(parent_of "$(parent_of "$program")")")
[[ -c /proc/$relay/fd/1 && ! /proc/$relay/fd/1 -ef /proc/$program/fd/1 ]] || fail "process $relay is not the relay"
sleep "${mark}7" >"/proc/$relay/fd/1" &
holder=$!
wait_for 30 "the holder" runs "${mark}7"
kill "$program"
wait_for 30 "the session to end" ended
kill "$holder"
wait "$client"
expect_equal "$?" 4 "its exit code"

step "a session that is killed is not reported as a stop of the VM"
expect_exit 1 flyrpc exec "$vm" -- sh -c 'kill -KILL $PPID'
expect_text "$err" "the session was killed"

step "what is typed goes there, ctrl-C too"
rm "$data/ready"
{
    until [ -e "$data/ready" ]; do sleep 0.1; done
    printf '\003'
} | script -qec "flyrpc exec $vm -- sh -c 'trap \"echo heard; exit 5\" INT; touch /data/ready
    while :; do sleep 0.1; done'" /dev/null >"$out" 2>"$err" &
client=$!
wait "$client"
expect_equal "$?" 5 "its exit code"
expect_text "$out" heard

step "ctrl-Z stops no program for good, and an interactive shell keeps its job control"
# suspends COMMAND LINE - runs the command, types ctrl-Z once the program is ready, and then the line
suspends() {
    rm -f "$data/ready"
    {
        until [ -e "$data/ready" ]; do sleep 0.1; done
        printf '\032%s\n' "$2"
    } | timeout "$call_s" script -qec "flyrpc exec $vm -- $1" /dev/null >"$out" 2>"$err"
}
suspends "sh -c ': >/data/ready; read n; exit \$n'" 6
expect_equal "$?" 6 "the exit code after ctrl-Z"
suspends "sh -c 'trap \"kill -STOP \$\$; exit 7\" TSTP; : >/data/ready; while :; do read n; done'" ''
expect_equal "$?" 7 "the exit code of a program that stops itself"
# Like readline, this child restores the terminal first, and so stops after its parent has been continued.
echo ': >/data/ready; read n; kill -TSTP $PPID; sleep 0.3; kill -TSTP $$; exit 9' >"$data/late"
suspends "sh -c 'sh /data/late; exit \$?'" ''
expect_equal "$?" 9 "the exit code of a child that stops late"
echo "sh -c ': >/data/ready; exec sleep ${mark}6'" >"$data/job"
suspends "env PROMPT_COMMAND='PROMPT_COMMAND=; . /data/job' bash --norc -i" 'jobs; kill -KILL %1; disown -a; exit 8'
expect_equal "$?" 8 "the shell's exit code"
expect_text "$out" Stopped

step "a client that is killed leaves no process in the VM"
background flyrpc exec "$vm" -- sh -c "trap '' HUP; setsid sleep ${mark}1 & while :; do sleep 1; done"
wait_for 30 "the program" runs "${mark}1"
kill -KILL "$client"
wait_for 30 "its end" gone "${mark}1"

step "who may not is told so"
FLYRPC_TOKEN=$(token_of host run,read) run flyrpc exec "$vm" -- true
expect_equal "$code" 77 "without the scope"
expect_text "$err" "lacks scope exec"
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/host/state" --scope exec --sub eve </dev/null) \
    run flyrpc exec "$vm" -- true
expect_equal "$code" 77 "another person"
expect_text "$err" "admin"
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/host/state" --scope read --sub eve </dev/null) \
    run flyrpc stats "$vm"
expect_equal "$code" 77 "another person, for its figures"

step "no program outlives the token that it was started with"
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/host/state" --scope exec --sub admin --ttl 5s </dev/null) \
    run flyrpc exec "$vm" -- sleep "${mark}6"
expect_equal "$code" 77 "its exit code"
expect_text "$err" expired
wait_for 30 "its end" gone "${mark}6"

step "a node that stops says so, and the VM lives on"
background flyrpc exec "$vm" -- sleep "${mark}2"
wait_for 30 "the program" runs "${mark}2"
stop_node host
wait_for 30 "the client's end" ended
wait "$client"
expect_equal "$?" 75 "its exit code"
expect_text "$tmp/words" "is stopping"
wait_for 30 "its end" gone "${mark}2"
start_member host --host --roles peer,admit
again() { flyrpc exec "$vm" -- cat /data/ready 2>"$err" </dev/null; }
wait_for 60 "the VM to be reached again" again

step "an edge that is killed takes the program along"
background flyrpc exec "$vm" -- sleep "${mark}5"
wait_for 30 "the program" runs "${mark}5"
kill9_node edge
wait_for 30 "the client's end" ended
wait "$client"
expect_equal "$?" 75 "its exit code"
wait_for 30 "its end" gone "${mark}5"
start_member edge
wait_for 60 "the VM to be reached again" again

step "a node that is killed, too"
background flyrpc exec "$vm" -- sleep "${mark}3"
wait_for 30 "the program" runs "${mark}3"
kill9_node host
wait_for 30 "the client's end" ended
wait "$client"
expect_equal "$?" 75 "its exit code"
expect_text "$tmp/words" "was lost"
wait_for 30 "its end" gone "${mark}3"
start_member host --host --roles peer,admit
wait_for 60 "the VM to be reached again" again

step "who asks what the VM takes while its keeper is killed is told by the next one"
keeper=$(cat "$(vms_of host)/$vm/lock")
kill -STOP "$keeper"
background flyrpc stats "$vm" --timeout 60s
sleep 0.5 # it has asked
kill -KILL "$keeper"
wait "$client" || fail "stats ended with $?: $(cat "$tmp/words")"
wait_for 60 "the VM to be reached again" again

step "the VM's end is told in words"
background flyrpc exec "$vm" -- sleep "${mark}4"
wait_for 30 "the program" runs "${mark}4"
expect_exit 0 flyrpc stop "$vm"
wait_for 30 "the client's end" ended
wait "$client"
expect_equal "$?" 1 "its exit code"
expect_text "$tmp/words" "the VM stopped"
settles '.state == "VM_STATE_STOPPED"'
expect_exit 1 flyrpc exec "$vm" -- true
expect_text "$err" "the VM is not running"
expect_exit 1 script -qec "flyrpc exec $vm" /dev/null
expect_text "$out" "the VM is not running"
expect_exit 0 flyrpc destroy "$vm"
wait_for 60 "the VM's end" nothing_left host
stop_node edge
stop_node host
