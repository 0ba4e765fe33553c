#!/bin/bash
# A browser's EventSource goes on by itself when the node is killed and starts again: still signed in, and
# without an event that is missing or comes twice.
# Labels: cost=100 browser no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/dash.sh"

free_port
dash_url=http://127.0.0.1:$port
begin_node() { start_node a --http "${dash_url#http://}"; }
begin_node
use a regions,launch,destroy,watch,read
export DASH_URL=$dash_url DASH_TOKEN=$FLYRPC_TOKEN

shows() {
    kill -0 "$page" 2>/dev/null || fail "the browser's part: $(cat "$tmp/browser.err")"
    grep -qx -- "$1" "$tmp/seen"
}

# change - a VM comes and goes; `seq` is the number of its last event
change() {
    expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --json
    expect_exit 0 flyrpc destroy "$(json_get .id)"
    dash GET '/v1/history?limit=1'
    seq=$(json_get '.changes[0].seq')
}

step "an EventSource"
: >"$tmp/seen"
# Without --foreground a SIGTERM is passed on twice, to the child and to its group, and the second one kills.
timeout --foreground --preserve-status -k 5 1200 node "$root/tests/e2e/lib/web/events.mjs" \
    >"$tmp/seen" 2>"$tmp/browser.err" </dev/null &
page=$!
end_page() {
    local code=$?
    kill -TERM "$page" 2>/dev/null && wait "$page"
    (exit "$code")
    cleanup
}
trap end_page EXIT
wait_for 120 "the browser" shows open
change
wait_for 60 "event $seq" shows "$seq"

step "the node is killed, three times"
for ((life = 0; life < 3; life++)); do
    kill9_node a
    begin_node
    change
    wait_for 60 "event $seq" shows "$seq"
done

step "every event came once"
awk 'NR > 2 && $1 != last + 1 { print "after", last, "came", $0; bad = 1 } { last = $1 } END { exit bad || NR != 9 }' \
    "$tmp/seen" >"$out" || fail "events: $(tr '\n' ' ' <"$tmp/seen")"
kill -TERM "$page"
wait "$page" || fail "the browser's part: $(cat "$tmp/browser.err")"
stop_node a
