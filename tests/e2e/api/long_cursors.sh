#!/bin/bash
# A cursor of 64, 65 or 256 slices resumes through flyrpc, nng and HTTP, and comes back whole. One node is enough,
# because an edge keeps the entries of slices that it does not know.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"

free_port
nng=127.0.0.1:$port
free_port
dash_url=http://127.0.0.1:$port
FLYNODE_NNG=$nng start_node a --http "127.0.0.1:$port"
use a regions,launch,read,destroy,watch

launch() {
    expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --json
    json_get .id
}
# unknown_slices COUNT - the longest entries that there are, each with its comma
unknown_slices() { for ((i = 1; i <= $1; i++)); do printf '%06x:084e8fd64fe52562:18446744073709551000,' "$i"; done; }
entries() { tr ',' '\n' | grep -c '^[0-9a-f]\{6\}:[0-9a-f]\{16\}:[0-9]\+$'; }
has_text() { grep -qs "$2" "$1"; }
has_cursor() { flyrpc watch --timeout 1s 2>&1 </dev/null | sed -n 's/.*to resume: --since //p' >"$tmp/own" && [ -s "$tmp/own" ]; }

seen=$(launch)
wait_for 20 "a cursor" has_cursor
missed=$(launch)

for count in 64 65 256; do
    cursor=$(unknown_slices $((count - 1)))$(cat "$tmp/own")
    for address in "$FLYRPC_ADDR" "nng+tcp://$nng"; do
        step "$count slices through $address"
        rm -f "$tmp/events"
        flyrpc watch --addr "$address" --json --since "$cursor" >"$tmp/events" 2>"$tmp/said" </dev/null &
        watcher=$!
        wait_for 20 "the missed event" has_text "$tmp/events" "$missed"
        kill -INT "$watcher"
        wait "$watcher"
        refuse_text "$tmp/events" "$seen"
        expect_equal "$(head -n 1 "$tmp/events" | jq -r .cursor | entries)" "$count" "the slices of the event's cursor"
        expect_equal "$(sed -n 's/.*to resume: --since //p' "$tmp/said" | entries)" "$count" "the slices to resume from"
    done

    step "$count slices through HTTP, in the query and in the header at once"
    rm -f "$tmp/events"
    curl -sSN -G -H "Authorization: Bearer $FLYRPC_TOKEN" -H "Last-Event-ID: $cursor" --data-urlencode "since=$cursor" \
        "$dash_url/v1/events" >"$tmp/events" 2>/dev/null &
    reader=$!
    wait_for 20 "the missed event" has_text "$tmp/events" "$missed"
    kill "$reader"
    refuse_text "$tmp/events" "$seen"
    expect_equal "$(sed -n 's/^id: //p' "$tmp/events" | head -n 1 | entries)" "$count" "the slices of the event's id"
    dash GET "/v1/history?before=$cursor"
    http_is 200
    expect_text "$out" "$seen"
    refuse_text "$out" "$missed"
done

step "a cursor beyond the limit is refused"
cursor=$(unknown_slices 320)$(cat "$tmp/own")
run flyrpc watch --since "$cursor" --timeout 5s
expect_text "$err" "more than 320 slices"
expect_equal "$(curl -s -o /dev/null -w '%{http_code}' "$dash_url/v1/events?since=$cursor$cursor")" 414 "the status"
