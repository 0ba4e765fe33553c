#!/bin/bash
# Environment variables whose names a shell cannot hold still reach the program of a deployed directory.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

cluster_init one --region SIN
start_member one --host
use_edges regions,launch,run,read,destroy,exec one
mkdir "$tmp/app"
echo 'worker: printenv discovery.type >seen.new && mv seen.new seen; sleep 1000' >"$tmp/app/Procfile"
value=$'it\'s "one" $HOME \\ `id`\nand two'
prints() { flyrpc exec app -- "$@" >"$out" 2>"$err" </dev/null && [ "$(cat "$out")" = "$value" ]; }

step "the program and exec see the value unchanged"
expect_exit 0 flyrpc deploy "$tmp/app" --memory 100MB --disk 20MB --env "discovery.type=$value"
wait_for 60 "the program's variable" prints cat seen
prints printenv discovery.type || fail "exec lacks the variable"

expect_exit 0 flyrpc apps destroy app
wait_for 60 "the VMs to be deleted" nothing_left one
stop_node one
