#!/bin/bash
# `reserve --in` runs a command in its user's own booking or reservation, and `--warn` signals it before the end.
# Labels: slow cost=20
# shellcheck disable=SC2016 # the commands expand the variables
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"
. "$root/tests/e2e/lib/cleaning.sh"

printf '%s\n' name,region,cores,memory_gb,clean m{1..5},SIN,4,8, dirty,SIN,4,8,1s >"$file"
cluster_init a
start_member a
use_edges regions,launch,read,destroy,admin,watch a
expect_exit 0 flyrpc machines apply "$file"
settles 6
declare -A tokens=([ana]=$(user_token ana) [ben]=$(user_token ben))
as() { FLYRPC_TOKEN=${tokens[$1]} "${@:2}"; }
# start NAME ARGUMENT... - of ana's `reserve`; sets `client`, which writes to $tmp/NAME
start() {
    : >"$tmp/$1"
    FLYRPC_TOKEN=${tokens[ana]} flyrpc reserve "${@:2}" >"$tmp/$1" 2>&1 </dev/null &
    client=$!
}
says() { wait_for 60 "'$2' from $1" grep -q -- "$2" "$tmp/$1"; }
has_warnings() { [ "$(grep -c checkpoint "$tmp/$1")" -ge "$2" ]; }
cat >"$tmp/train" <<'SH'
#!/bin/sh
trap 'echo checkpoint' USR1
echo "working on $FLY_MACHINE"
while [ ! -e "$1" ]; do sleep 0.1; done
SH
chmod +x "$tmp/train"

step "options that describe another reservation are refused"
for options in '--ttl 1h' '--where pi' '--keep-on-failure 1h' '--lease 1m' '--at +1h' --detach m1 '--in other'; do
    read -ra words <<<"$options"
    expect_exit 64 flyrpc reserve --in job "${words[@]}" -- true
done
expect_exit 64 flyrpc reserve --in job
expect_exit 64 flyrpc reserve m1 --warn 1m
expect_exit 64 flyrpc reserve m1 --warn 1h --ttl 1h -- true
expect_exit 1 flyrpc reserve --in job -- true

step "the command gets all reservations of the name, which stay as they are"
as ana expect_exit 0 flyrpc reserve m1 m2 --name pair --ttl 1h --json
first=$(json_get '.vms[0].id')
as ana expect_exit 7 flyrpc reserve --in pair -- sh -c 'echo $FLY_MACHINE; exit 7'
expect_equal "$(cat "$out")" "m1 m2" "the machines"
for word in m1 "$first"; do
    as ana expect_exit 0 flyrpc reserve --in "$word" --json -- true
    expect_json '.machine == "m1" and (.held | not)'
done
as ben expect_exit 77 flyrpc reserve --in "$first" -- touch "$tmp/ran"
start held m3 --name job -- "$tmp/train" "$tmp/held.stop"
says held working
as ana expect_exit 1 flyrpc reserve --in job -- touch "$tmp/ran"
expect_text "$err" "another command holds it"
touch "$tmp/held.stop"
expect_end "$client" 0

step "a destroy stops the command, and so does a shortened end, but an outage does not"
start destroyed --in m2 -- "$tmp/train" "$tmp/never"
says destroyed working
stop_node a
says destroyed "its last known end counts"
start_member a
says destroyed "answers again"
expect_exit 0 flyrpc destroy "$(flyrpc list --machine m2 --json | jq -r '.[0].id')" --yes --reason repair
expect_end "$client" 75
expect_text "$tmp/destroyed" "admin has destroyed the reservation: repair"
start shortened --in pair --warn 1m -- "$tmp/train" "$tmp/never"
says shortened working
refuse_text "$tmp/shortened" checkpoint
expect_exit 0 flyrpc extend "$first" 10s --shorten
expect_end "$client" 124
expect_equal "$(grep -c checkpoint "$tmp/shortened")" 1 "the warnings"

step "it takes the next booking, waits until all of its machines have started, and follows a move"
as ana expect_exit 0 flyrpc reserve m4 --name nightly --at +1d --ttl 1h
as ana expect_exit 2 flyrpc reserve --in nightly --wait-for-room 10m -- touch "$tmp/ran"
expect_text "$err" "has not started"
as ana expect_exit 0 flyrpc reserve m3 --name nightly --at +5m --ttl 1h --json
moved=$(json_get .id)
start early --in nightly --wait-for-room 10m -- sh -c 'echo "ran on $FLY_MACHINE"'
early=$client
says early "waiting for the start"
soil dirty
as ana expect_exit 0 flyrpc reserve m5 dirty --name nightly --at +4s --ttl 1h
as ana expect_exit 0 flyrpc destroy "$moved" --yes
becomes m5 '.reservations | length == 1'
start late --in nightly --wait-for-room 10m -- sh -c 'echo "ran on $FLY_MACHINE"'
says late "waiting for the start.*dirty"
expect_exit 0 flyrpc machines ready dirty
for pid in "$early" "$client"; do expect_end "$pid" 0; done
for name in early late; do grep -qE '^ran on (dirty m5|m5 dirty)$' "$tmp/$name" || fail "$name: $(cat "$tmp/$name")"; done
[ ! -e "$tmp/ran" ] || fail "a refused command has run"

step "a request behind its user's own booking says so, and nobody else's does"
as ana waits behind reserve m5 --ttl 1h
wait_for 30 "the hint" grep -q "your own booking of m5.*--in nightly" "$tmp/behind.err"
gives_up behind
as ana expect_exit 2 flyrpc reserve m4 --ttl 2d
expect_text "$err" "your own booking of m4"
as ben expect_exit 2 flyrpc reserve m5 --ttl 1h
refuse_text "$err" "your own"

step "each end has one warning, which passes a shell without a handler"
start warned m1 --name train --ttl 1h --lease 20s --warn 3595s -- sh -c '"$0" "$1"; exit 3' "$tmp/train" "$tmp/warned.stop"
wait_for 60 "the first warning" has_warnings warned 1
as ana expect_exit 0 flyrpc extend train +10s
wait_for 60 "the second warning" has_warnings warned 2
touch "$tmp/warned.stop"
expect_end "$client" 3
expect_equal "$(grep -c checkpoint "$tmp/warned")" 2 "the warnings"
as ana expect_exit 0 flyrpc reserve m1 --ttl 1h --warn 3599s -- sleep 3
expect_text "$err" "has a handler"

step "a waiting command follows its group to another time, and its warning passes Bash with a trap on EXIT"
as ana expect_exit 0 flyrpc reserve m1 m2 --name class --at +5m --ttl 1h
start class --in class --wait-for-room 10m --warn 10m -- bash -c 'trap : EXIT; "$0" "$1"; exit 3' "$tmp/train" "$tmp/class.stop"
says class "waiting for the start"
as ana expect_exit 0 flyrpc reschedule class --at +3s
says class "working on m1 m2"
expect_exit 0 flyrpc extend "$(flyrpc list --machine m2 --json | jq -r '.[0].id')" 5m --shorten
says class checkpoint
touch "$tmp/class.stop"
expect_end "$client" 3

step "the warning reaches Bash with both traps, and a program that blocks it"
as ana expect_exit 5 flyrpc reserve --in class --warn 1h -- bash -c 'trap "exit 5" USR1; trap : EXIT; while sleep 0.1; do :; done'
as ana expect_exit 0 flyrpc reserve --in class --warn 1h -- python3 -c 'import signal, time
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
while not signal.sigpending(): time.sleep(0.1)'

step "a guest is refused, and a hand-over stops the command"
as ana expect_exit 0 flyrpc allow class ben
as ben expect_exit 1 flyrpc reserve --in m1 -- touch "$tmp/ran"
as ben expect_exit 77 flyrpc reserve --in "$(flyrpc list --machine m1 --json | jq -r '.[0].id')" -- touch "$tmp/ran"
[ ! -e "$tmp/ran" ] || fail "a guest's command has run"
start given --in class -- "$tmp/train" "$tmp/never"
says given working
as ana expect_exit 0 flyrpc give m1 ben
as ben expect_exit 0 flyrpc reserve --take m1
expect_end "$client" 75
stop_node a
