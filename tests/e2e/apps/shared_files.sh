#!/bin/bash
# Replicas share the files of their release, and each can still change its working directory as if it had a copy.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

app=$tmp/app
inside() { flyrpc exec "$1" -- sh -c "$2"; }
works() { inside "$@" >"$out" 2>"$err" </dev/null; }

cluster_init one --region SIN
start_member one --host
use_edges regions,launch,run,read,destroy,exec one
mkdir -p "$app/lib/deep"
echo 'worker: echo started >>starts; sleep 1000' >"$app/Procfile"
echo original | tee "$app/text" "$app/doomed" >"$app/lib/deep/module"
head -c 30000000 /dev/zero >"$app/large"

step "a release that is larger than the VM's disk runs"
expect_exit 0 flyrpc deploy "$app" --memory 100MB --disk 20MB --count 2
expect_exit 0 flyrpc list --json
first=$(json_get '.[0].id') second=$(json_get '.[1].id')
expect_exit 0 inside "$first" 'pwd; wc -c <large; stat -c %u text; ls -A /data'
expect_equal "$(xargs <"$out")" "/data/flylight/app 30000000 0 flylight" "what the replica sees"

step "a replica's changes are its own"
expect_exit 0 inside "$first" 'echo changed >>text && rm doomed && mkdir new && chmod 600 text && ln text new/link &&
    python3 -c "import os; os.rename(\"lib\", \"moved\")" && echo home >/data/word'
expect_exit 0 inside "$second" 'cat text doomed lib/deep/module /app/text'
expect_equal "$(xargs <"$out")" "original original original original" "the other replica's files"

step "they survive a full disk and a new keeper"
# shellcheck disable=SC2016
works "$first" 'cat /dev/zero >filler; i=0; while true >"empty$i"; do i=$((i + 1)); done'
keeper=$(cat "$(vms_of one)/$first/lock")
kill "$keeper"
has_new_keeper() { [ "$(cat "$(vms_of one)/$first/lock")" != "$keeper" ] && works "$first" true; }
wait_for 60 "a new keeper" has_new_keeper
expect_exit 0 inside "$first" 'rm filler empty* && cat text moved/deep/module /data/word && ! ls doomed && ! ls lib'
expect_equal "$(xargs <"$out")" "original changed original home" "the replica's files"

step "a start after an unfinished install begins with the release's files"
expect_exit 0 inside "$second" 'echo partial >leftover && rm text /data/flylight/vm'
expect_exit 0 flyrpc restart "$second"
wait_for 60 "the release's files" works "$second" '[ -e text ] && [ ! -e leftover ] && [ -s starts ]'

expect_exit 0 flyrpc apps destroy app
wait_for 60 "the VMs to be deleted" nothing_left one
stop_node one
