#!/bin/bash
# `flyrpc machines tend` cleans each machine once and in time, retries, serves shares, yields to an admin, and closes
# the machines that fail their check.
# Labels: slow cost=15
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/rows.sh"

cd "$tmp" || fail "cannot enter $tmp"
cluster_init p1
start_member p1
use_edges regions,launch,read,destroy,watch,admin p1
cat >"$file" <<'CSV'
name,region,cores,memory_gb,address,labels,gpus,clean
a,FRA,4,8,127.0.0.2,board,,10m
b,FRA,4,8,127.0.0.3:99,board,,10m
gpu,FRA,4,8,localhost,server,4,10m
quick,FRA,4,8,127.0.0.4,board,,2s
CSV
expect_exit 0 flyrpc machines apply "$file"
settles 4
ana=$(user_token ana)
tender=$(user_token tender tend)

# The files MACHINE.hangs and MACHINE.fails direct it. Its child holds the lock too, and ignores SIGTERM.
cat >clean <<'SCRIPT'
#!/bin/bash
exec 9>"$FLY_MACHINE.lock"
flock -n 9 || echo "$FLY_MACHINE" >>overlaps
echo "$1 $FLY_MACHINE $FLY_MACHINE_ADDRESS $FLY_LAST_OWNER $FLY_VM ${FLY_DEVICES_GPU:-none}" >>runs
echo wiping
(trap '' TERM && while [ -e "$FLY_MACHINE.hangs" ]; do sleep 0.3; done) &
wait
[ ! -e "$FLY_MACHINE.fails" ] || { echo "--password=hunter2" >&2 && echo "the disk is stuck" >"$FLY_REASON_FILE" && exit 3; }
SCRIPT
chmod +x clean
: >runs

declare -A tend=()
# start_tend NAME OPTION...
start_tend() {
    : >"$1.log"
    FLYRPC_TOKEN=$tender flyrpc machines tend --json "${@:2}" >>"$1.log" 2>"$1.said" </dev/null &
    tend[$1]=$!
    wait_for 30 "tend to start" grep -q tending "$1.log"
}
stop_tend() { kill -TERM "${tend[$1]}" && expect_end "${tend[$1]}" 0; }
# use_once MACHINE - sets `id`
use_once() {
    FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve --candidates "$1" --wait-for-room 1m -- printenv FLY_VM
    id=$(cat "$out")
}
# is MACHINE STATE [TEXT]
is() {
    machines_are ".[] | select(.name == \"$1\") | .state == \"$2\" and (tojson | contains(\"${3:-}\"))" && return
    tail -n 8 ./*.log ./*.said >"$err"
    return 1
}
await() { wait_for 60 "$1 to be $2 ${3:-}" is "$@"; }
has_run() { [ "$(grep -c " $id " runs)" -ge "$1" ]; }
await_runs() { wait_for 60 "$1 cleanings" has_run "$1"; }
is_idle() { flock -n "$1.lock" true; }

step "bad options and tokens are refused"
for options in '' '--check tcp:0' '--check 22' '--clean ./missing' '--check true --clean-share true' \
    '--clean true --check-every 5s' '--clean true --jobs 0' '--clean true --lease 1s' '--clean true --clean true'; do
    # shellcheck disable=SC2086
    expect_exit 64 flyrpc machines tend $options
done
FLYRPC_TOKEN=$ana expect_exit 77 flyrpc machines tend --clean true

step "a cleaning gets the variables, and only from the tend whose conditions match"
use_once gpu
use_once a
start_tend one --clean './clean whole' --where board --lease 8s
await a free
expect_equal "$(cat runs)" "whole a 127.0.0.2 ana $id none"
is gpu cleaning || fail "gpu has opened without a cleaning"
expect_equal "$(jq -r 'select(.machine == "a").event' one.log | xargs)" "cleaning cleaned"
expect_text one.said "a: wiping"

step "a failed cleaning shows its reason but not its output, and is tried again"
touch a.fails
use_once a
await a cleaning "exit code 3: the disk is stuck"
expect_text one.said "a: --password=hunter2"
refuse_text one.log hunter2
await_runs 2
rm a.fails
await a free

step "a cleaning that exceeds its time is killed, while another outlasts its lease"
touch quick.hangs b.hangs
use_once b
long=$id
use_once quick
await quick cleaning "killed after 2s"
await_runs 3
rm quick.hangs
await quick free
id=$long
if has_run 2 || is_idle b; then fail "the long cleaning was interrupted"; fi

step "an admin's declaration stops the cleaning before the machine opens"
expect_exit 0 flyrpc machines ready b
await b free
is_idle b || fail "the machine has opened while its cleaning ran"

step "a second tend takes over from a killed one, and from a frozen one"
use_once b
await_runs 1
start_tend two --clean './clean whole' --where board --lease 8s
kill -KILL "${tend[one]}"
await_runs 2
start_tend one --clean './clean whole' --where board --lease 8s
cleaner=$(pgrep -o -x -P "$(pgrep -P "${tend[two]}")" flyrpc) || fail "the second tend has no cleaner"
kill -STOP "$cleaner"
await_runs 3
kill -CONT "$cleaner"
wait_for 30 "the late cleaner to end" has_ended "$cleaner"
is b cleaning || fail "a late tend has opened the machine"
rm b.hangs
await b free

step "two tends clean each reservation once"
for _ in 1 2 3 4 5 6; do
    use_once a
    await a free
    expect_equal "$(grep -c " $id " runs)" 1 "cleanings"
done
stop_tend one
stop_tend two
[ ! -e overlaps ] || fail "two cleanings ran on one machine: $(cat overlaps)"

step "a share beside another holder is free at once, or gets --clean-share"
share() { FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve --device "gpu=$1" --wait-for-room 1m --json && id=$(json_get .id); }
release() { FLYRPC_TOKEN=$ana expect_exit 0 flyrpc destroy "$1" --yes; }
start_tend one --clean './clean whole' --where server
share 1
stays=$id
share 3
release "$id"
skipped=$id
share 3
stop_tend one
start_tend one --clean './clean whole' --clean-share './clean share' --where server
release "$id"
await_runs 1
expect_text runs "share gpu localhost ana $id 1,2,3"
refuse_text runs "$skipped"
id=$stays
release "$id"
await gpu free
expect_text runs "whole gpu localhost ana $id"
stop_tend one

step "a check closes a free machine, and one that fails after its cleaning"
# shellcheck disable=SC2016
check='[ ! -e $FLY_MACHINE.slow ] || sleep 1000; [ ! -e $FLY_MACHINE.off ] && [ ! -e cable ] ||
    { echo token=swordfish; echo no answer >"$FLY_REASON_FILE"; exit 1; }'
start_tend one --clean './clean whole' --check "$check" --check-every 1s --check-timeout 3s
touch a.off
await a down "exit code 1: no answer"
expect_text one.said "a: check: exit code 1: token=swordfish"
touch b.slow
await b down "took too long"
rm a.off b.slow
settles 4
stop_tend one
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve --candidates a --json
id=$(json_get .id)
touch a.off
start_tend one --clean './clean whole' --check "$check" --check-every 1h
release "$id"
await a down "no answer"
has_run 1 || fail "the machine was not cleaned"
expect_exit 0 flyrpc history --json --limit 1000
expect_text "$out" "the disk is stuck"
refuse_text "$out" hunter2
refuse_text "$out" swordfish
stop_tend one
rm a.off

step "machines close even if all fail, and any tend's check opens them"
touch cable
start_tend one --check "$check" --check-every 1s
for name in a b gpu quick; do await "$name" down; done
stop_tend one
expect_equal "$(grep -c "all checks fail" one.said)" 1 "warnings"
start_tend two --check true --check-every 1s
settles 4
stop_tend two

step "tcp:PORT takes addresses and names"
free_port
listen() {
    python3 -c 'import socket, sys
server = socket.create_server((sys.argv[1], int(sys.argv[2])))
while True: server.accept()[0].close()' "$1" "$port" &
    listeners+=($!)
}
for address in 127.0.0.{1,2,3,4}; do listen "$address"; done
start_tend one --check "tcp:$port" --check-every 1s
settles 4
expect_exit 0 flyrpc reserve --candidates quick --wait-for-room 1m
kill "${listeners[@]:0:3}"
for name in a b gpu; do await "$name" down "tcp:$port: "; done
listen 127.0.0.1
await gpu free

step "tend outlasts a restart of the node"
stop_node p1
wait_for 60 "the warning" grep -q "keeps trying" one.said
listen 127.0.0.2
start_member p1
await a free
stop_tend one
stop_node p1
