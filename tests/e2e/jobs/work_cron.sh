#!/bin/bash
# jobs/work_cron.sh - a plan puts a job when its minute comes, and none twice.
. "$(dirname "$0")/../lib/lib.sh"

# seconds until the clock stands four seconds before a minute: nobody wants to wait for one
export FLY_CLOCK_AHEAD_S=$(((116 - 10#$(date +%S)) % 60))
LD_PRELOAD=$FLY_BIN/fly_clock.so flynode version >/dev/null 2>&1 || skip "a sanitizer takes no preload"
export LD_PRELOAD=$FLY_BIN/fly_clock.so
start_node a
use a run,read

step "what is no time is refused, with what to say"
expect_exit 64 flyrpc work cron night often "61 * * * *"
expect_text "$err" "minute, hour, day, month"
expect_exit 64 flyrpc work cron night often
expect_text "$err" "'0 3 * * *'"

step "a plan's job comes in its minute"
expect_exit 0 flyrpc work cron night often "* * * * *" --data hello
plan=$(cat "$out")
expect_exit 0 flyrpc work cron night
expect_text "$out" "often"
expect_exit 0 flyrpc work run night --once -- tr a-z A-Z
expect_exit 0 flyrpc work list night --status worked --json
# The plan was made late in a minute. Its job belongs to the start of the next one, and a busy node may lag.
expect_json 'length == 1 and (.[0].put_at | test(":[0-2][0-9][.][0-9]+Z$"))'
expect_exit 0 flyrpc work result "$(json_get '.[0].id')"
expect_equal "$(cat "$out")" HELLO

step "it ends when it is cancelled"
expect_exit 0 flyrpc work cancel "$plan"
expect_exit 0 flyrpc work cron --json
expect_json 'length == 0'
