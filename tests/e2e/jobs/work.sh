#!/bin/bash
# jobs/work.sh - queues of one node: put, work, fail, retry, cancel, and all of it again after a restart.
. "$(dirname "$0")/../lib/lib.sh"

# put QUEUE DATA [OPTION...] - the job's id, as `id`
put() {
    id=$(printf '%s' "$2" | flyrpc work put "$1" "${@:3}") || fail "put into $1"
}

status_is() { # STATUS
    expect_exit 0 flyrpc work status "$id" --json
    expect_equal "$(json_get .status)" "$1"
}

start_node a
use a run,read

step "a job goes into a queue, a program does it, and its result comes back"
put up hello
status_is pending
expect_exit 75 flyrpc work result "$id"
expect_exit 0 flyrpc work run up --once -- tr a-z A-Z
status_is worked
expect_exit 0 flyrpc work result "$id"
[ "$(cat "$out")" = HELLO ] || fail "another result"

step "a list has no results, and an empty result is a text"
put up ignored
expect_exit 0 flyrpc work run up --once -- true
status_is worked
expect_json '.result == "" and .result_hex == null'
expect_exit 0 flyrpc work list up --status worked --json
expect_json 'length == 2 and all(.[]; .result == null and .result_hex == null)'

step "whoever put it can wait for its end"
flyrpc work run waited --once -- tr a-z A-Z 2>"$tmp/worker" &
expect_exit 0 flyrpc work put waited --data now --wait=2m
[ "$(cat "$out")" = NOW ] || fail "another result"
wait $! || fail "the worker"

step "the first of the highest priority comes first, and a delay is kept"
for word in one two three; do
    put order "$word"
done
put order low --priority low
put order high --priority high
put order later --delay 1h
status_is accepted
for word in high one two three low; do
    expect_exit 0 flyrpc work run order --once -- sh -c "cat >$tmp/took"
    expect_equal "$(cat "$tmp/took")" "$word"
done

step "a key makes one job, other data under it is refused, and equal data is two jobs"
put keyed data --key k1
first=$id
put keyed data --key k1
expect_equal "$id" "$first"
put keyed data
[ "$id" != "$first" ] || fail "equal data gave one job"
expect_exit 1 flyrpc work put keyed --data other --key k1
expect_text "$err" 'already uses this key'

step "exit 65 fails for good, with the last line of the program; a retry lets it wait again"
put bad x
expect_exit 0 flyrpc work run bad --once -- sh -c 'echo no such picture >&2; exit 65'
status_is failed
expect_exit 0 flyrpc work dead bad --json
expect_equal "$(json_get '.[0].error')" 'exit code 65: no such picture'
expect_exit 1 flyrpc work result "$id"
expect_exit 0 flyrpc work retry "$id"
status_is pending

step "exit 75 comes back later"
began=$SECONDS
expect_exit 0 flyrpc work run bad --once -- sh -c 'exit 75'
expect_exit 0 flyrpc work status "$id" --json
# The job is pending again after a backoff of at least 5 s.
expect_json ".status == \"accepted\" or (.status == \"pending\" and $((SECONDS - began)) >= 5)"
expect_equal "$(json_get .attempts)" 1

step "a cancelled job is nobody's"
expect_exit 0 flyrpc work cancel "$id"
status_is failed
expect_exit 1 flyrpc work cancel "$id"

step "bad names and numbers are refused, with what to do"
expect_exit 64 flyrpc work put 'my photos' --data x
expect_text "$err" 'try the name my-photos'
expect_exit 1 flyrpc work status nothing
expect_exit 64 flyrpc work put up --attempts 0 --data x
head -c 1100000 /dev/zero | flyrpc work put up >"$out" 2>"$err" && fail "more than it takes"
expect_text "$err" '1000000 bytes'

step "a megabyte of any bytes goes in and comes out"
head -c 1000000 /dev/urandom >"$tmp/large"
flyrpc work put large <"$tmp/large" >"$tmp/id" || fail "put"
put large small
expect_exit 0 flyrpc work run large --once -- cat
flyrpc work result "$(cat "$tmp/id")" >"$tmp/result" || fail "result"
cmp "$tmp/large" "$tmp/result" || fail "other bytes"

step "a queue that is full says so"
expect_exit 0 flyrpc work set tight --max 1 --attempts 2
put tight one
expect_exit 75 flyrpc work put tight --data two
expect_text "$err" 'the queue is full'

step "the settings that a change omits stay"
FLYRPC_TOKEN=$(token_of a run) expect_exit 77 flyrpc work set tight --dead 90d
FLYRPC_TOKEN=$(token_of a run) expect_exit 0 flyrpc work set other --attempts 2 --max 0 --lease 1m --results 1h --dead 1d
expect_exit 0 flyrpc work set tight --dead 90d
expect_exit 0 flyrpc work stats --json
expect_json '.[] | select(.queue == "tight").settings | [.jobs_max, .attempts, .failed_s] == [1, 2, 90 * 86400]'
expect_exit 0 flyrpc work set tight --max 0
expect_exit 0 flyrpc work stats --json
expect_json '.[] | select(.queue == "tight").settings | [.jobs_max, .attempts, .failed_s] == [0, 2, 90 * 86400]'

step "all of it is there after the node was killed"
put kept bytes
expect_exit 0 flyrpc work stats --json
cp "$out" "$tmp/before"
kill -KILL "${node_pid[a]}"
node_ended a
start_node a
use a run,read
expect_exit 0 flyrpc work stats --json
jq 'map(del(.workers))' "$tmp/before" >"$tmp/1"
jq 'map(del(.workers))' "$out" >"$tmp/2"
cmp "$tmp/1" "$tmp/2" || fail "the queues are others"
expect_exit 0 flyrpc work run kept --once -- cat
status_is worked
flyrpc work result "$(cat "$tmp/id")" | cmp - "$tmp/large" || fail "the large result is gone"
stop_node a
expect_exit 0 flynode check --state "$tmp/a/state"
