#!/bin/bash
# Waiters take turns: what they see, who may pass them, and what fails at once.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"

small=(--region SIN --cores 1 --memory 1)
release() { expect_exit 0 flyrpc destroy "$@" --yes; }

cat >"$file" <<'CSV'
name,region,address,cores,memory_gb,labels,devices
g1,SIN,10.9.0.1,4,64,gpu,gpu=4
b1,SIN,10.9.0.2,4,8,board,
b2,SIN,10.9.0.3,4,8,board,
CSV
cluster_init a
start_member a
use_edges regions,launch,read,destroy,admin,watch a
expect_exit 0 flyrpc machines apply "$file"
settles 3
ana=$(user_token ana)

step "a waiter sees its position, and with the scope read the holder"
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve --where gpu --cores 2 --memory 1 --ttl 2h --key anas --json
anas=$(json_get .id)
FLYRPC_TOKEN=$(user_token ben) waits whole reserve --where gpu --json
wait_for 30 "the holder" grep -q "ana's .*$anas.* on g1, until " "$tmp/whole.err"
blind=$(user_token cleo launch)
FLYRPC_TOKEN=$blind waits little reserve --where gpu "${small[@]}" --json
expect_text "$tmp/little.err" "position 2 in the line"
expect_exit 0 flyrpc list --waiting --json
expect_json 'map([.subject, .position, .whole_machine, .cores]) == [["ben", 1, true, null], ["cleo", 2, false, 1]]'
expect_json 'all(.[]; .where == ["gpu"] and .labels == [] and .devices == [])'
expect_exit 0 flyrpc list --waiting --subject ben
expect_text "$out" "whole machine"
refuse_text "$out" cleo
FLYRPC_TOKEN=$blind expect_line little
expect_exit 64 flyrpc list --waiting --state started

step "reserve and launch respect the line, but a retry and other machines do not wait"
expect_exit 2 flyrpc reserve --where gpu "${small[@]}" --json
expect_json '.error.reason == "REGION_FULL" and (.error.message | test("2 earlier launches"))'
expect_exit 2 flyrpc reserve --where gpu "${small[@]}" --count 2 --key unspent --wait-for-room 1s
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve --where gpu --cores 2 --memory 1 --ttl 2h --key anas \
    --wait-for-room 10m --json
expect_json '.replayed and .id == $id' --arg id "$anas"
expect_exit 2 flyrpc launch --where gpu "${small[@]}"
expect_exit 2 flyrpc launch --where gpu "${small[@]}" --wait-for-room 1s
expect_exit 0 flyrpc launch "${small[@]}" --label passing --json
expect_json '.machine != "g1"'
expect_exit 0 flyrpc reserve "${small[@]}" --binpack --label passing --json
expect_json '.machine != "g1"'
release --label passing
expect_line whole little

step "they are served in order"
release "$anas"
is_served whole
expect_line little
release "$vm"
is_served little
refuse_text "$tmp/little.err" ana
expect_exit 0 flyrpc reserve --where gpu "${small[@]}" --count 2 --key unspent --label passing
release "$vm"
release --label passing

step "devices are handed out in order too"
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve --device gpu=2 --name two # its holder would pass the waiter
waits three reserve --device gpu=3 --json
waits one reserve --device gpu=1 --json
FLYRPC_TOKEN=$ana release two
is_served three
is_served one
release three one

step "an interrupted waiter leaves at once, and a killed one soon"
expect_exit 0 flyrpc reserve --where gpu --name holder
for name in interrupted killed last; do waits "$name" reserve --where gpu --json; done
gives_up interrupted
expect_line killed last
kill -KILL "${waiter_pid[killed]}"
release holder
is_served last
release last

step "a whole machine is granted beside a stream of smaller waiters"
for job in 1 2 3; do
    while [ ! -e "$tmp/enough" ]; do
        flyrpc reserve --where gpu "${small[@]}" --wait-for-room 10m -- sh -c "echo >>$tmp/jobs; sleep 0.$((3 + job))" ||
            : >"$tmp/job_failed"
    done >"$tmp/stream.$job" 2>&1 </dev/null &
    waiter_pid[stream$job]=$!
done
has_run_jobs() { [ -e "$tmp/jobs" ] && [ "$(wc -l <"$tmp/jobs")" -ge "$1" ]; }
wait_for 60 "the stream" has_run_jobs 6
expect_exit 0 flyrpc reserve --where gpu --wait-for-room 1m -- true
wait_for 60 "the stream to go on" has_run_jobs $(($(wc -l <"$tmp/jobs") + 3))
: >"$tmp/enough"
for job in 1 2 3; do expect_end "${waiter_pid[stream$job]}" 0; done
[ ! -e "$tmp/job_failed" ] || fail "a small job has failed"

step "a waiter whose launches fail for a reason that the line does not know delays nobody for long"
expect_exit 0 flyrpc launch --where gpu "${small[@]}" --label db
flyrpc launch --where gpu "${small[@]}" --not-with db --name apart --wait-for-room 10m >"$tmp/apart.out" 2>"$tmp/apart.err" &
waiter_pid[apart]=$!
wait_for 30 "its place" line_is apart
expect_exit 0 flyrpc reserve --where gpu "${small[@]}" --name after --wait-for-room 1m
release --label db
is_served apart
release apart after

step "a waiter whose launches are undone tries rarely, and delays nobody for long"
expect_exit 0 flyrpc launch --candidates b1 --cores 1 --memory 1 --label db
waits undone launch --region SIN --where board --cores 3 --memory 1 --count 2 --not-with db --label undone
expect_exit 0 flyrpc reserve --candidates b1 --cores 1 --memory 1 --wait-for-room 1m -- true
release --label db
is_served undone
release --label undone

step "a plain launch waits for more machines, and delays nobody meanwhile"
three=(launch --region SIN --where board --cores 3 --memory 1 --count 3 --label three)
flyrpc "${three[@]}" --wait-for-room 10m >"$tmp/short.out" 2>"$tmp/short.err" </dev/null &
waiter_pid[short]=$!
wait_for 30 "its note" grep -q "waiting for more machines" "$tmp/short.err"
expect_exit 2 flyrpc "${three[@]}" --wait-for-room 2s --json
expect_json '.error.reason == "REGION_FULL"'
expect_exit 0 flyrpc reserve --where board -- true
sed -i '/^b1,/s/,4,8,/,6,8,/' "$file"
expect_exit 0 flyrpc machines apply "$file"
is_served short
release --label three

step "what can never fit fails at once, but a cordoned machine is worth waiting for"
expect_exit 2 flyrpc reserve --where board --count 3 --wait-for-room 1h --json
expect_json '.error.reason == "TOO_LARGE" and (.error.message | test("never fit"))'
expect_exit 2 flyrpc launch --region SIN --device gpu=3 --count 2 --wait-for-room 1h
expect_text "$err" "never fit"
expect_exit 0 flyrpc machines cordon b2
waits pair reserve --where board --count 2 --json
expect_exit 0 flyrpc reserve --where board -- true # it claims nothing that it cannot use yet
expect_exit 0 flyrpc machines uncordon b2
is_served pair

step "an absent peer proves nothing"
cluster_join b
start_member b
wait_for 30 "both peers" members_are alive a b
has_slices() { run flyrpc cluster slice list --json && jq -e 'length == 2' "$out" >/dev/null; }
wait_for 30 "both slices" has_slices
stop_node b
wait_for 30 "the line" line_is
run flyrpc reserve --where board --count 3 --wait-for-room 3s --timeout 3s
[ "$code" != 0 ] || fail "three VMs were reserved on two machines"
expect_text "$err" "position 1 in the line"
refuse_text "$err" "never fit"

step "flynode dev has a line too"
FLY_MACHINES=$file start_node dev
use dev launch,read
expect_exit 2 flyrpc reserve --where board --count 3 --wait-for-room 1h
expect_text "$err" "never fit"
