#!/bin/bash
# The pages of apps and queues follow the command's rules, and state only what they have observed.
# Labels: slow browser no-asan cost=60
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/dash.sh"

free_port
export DASH_URL=http://127.0.0.1:$port DASH_DIRECTORY=$tmp/notes
dash_url=$DASH_URL
NODE_SECRET=hidden start_node a --host --region SIN --http "127.0.0.1:$port"
use a regions,launch,run,read,destroy,watch,exec
export DASH_TOKEN=$FLYRPC_TOKEN
BOB_TOKEN=$(flyrpc token create --state "$tmp/a/state" --subject bob --scope regions,launch,run,read,destroy,watch,exec)
export BOB_TOKEN
mkdir "$DASH_DIRECTORY"
echo 'worker: exec sleep 100000' >"$DASH_DIRECTORY/Procfile"
expect_exit 0 flyrpc deploy "$DASH_DIRECTORY"

step "pasted lines read none of the node's variables, and an error repeats no value"
# shellcheck disable=SC2016
for text in NODE_SECRET 'A=${NODE_SECRET}' 'A=\"hunter2'; do
    dash POST /v1/variables/parse --json "{\"text\": \"$text\"}"
    http_error 400 INVALID_ARGUMENT
    expect_json '.error.message | startswith("text: line 1: ") and (test("hidden|hunter2") | not)'
done

step "a worker that dies with a job is gone once its lease has ended"
expect_exit 0 flyrpc work put lost --data 1
expect_exit 0 flyrpc rpc call --json fly.v1.Work/Change '{"kind": "WORK_KIND_LEASE", "queue": "lost", "worker": "ghost", "lease_ms": 1000}'
expect_json '.jobs[0].worker == "ghost"'
has_no_worker() { run flyrpc work workers --json && jq -e 'length == 0' "$out" >/dev/null; }
wait_for 30 "the worker to be gone" has_no_worker

step "in the browser"
expect_exit 0 flyrpc work put thumbs --data first
expect_exit 0 flyrpc work run thumbs --once -- true
expect_exit 0 flyrpc work cron thumbs nightly '0 3 * * *' --data x
for i in {1..101}; do
    dash POST /v1/work/many --data-binary "$i"
done
browse changes 400
expect_exit 0 flyrpc apps destroy notes
stop_node a
