#!/bin/bash
# History at a node that owns nothing: what happened elsewhere before it started is there, in order.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"

{
    echo name,region,address,cores,memory_bytes,status
    for ((i = 0; i < 595; i++)); do
        echo "sin-$i,SIN,10.0.$((i / 250)).$((i % 250)):1,32,128000000000,available"
    done
} >"$tmp/machines.csv"
cluster_init p --region SIN --roles-for-join edge,dash
start_member p --roles peer,edge --machines "$tmp/machines.csv"
cluster_join d --roles edge,dash
free_port
dash_url=http://127.0.0.1:$port
start_member d --http "${dash_url#http://}"

step "more happens than one question to an owner brings"
use_edges regions,launch,destroy,watch,read p
for ((i = 0; i < 3; i++)); do
    expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --json
    expect_exit 0 flyrpc destroy "$(json_get .id)"
done

# all_told - the dash tells all 601 events, each once, the newest first
all_told() {
    dash GET "/v1/history?limit=500" && [ "$http" = 200 ] && cp "$out" "$tmp/pages" &&
        dash GET "/v1/history?limit=500&before=$(jq -r .next "$out")" && [ "$http" = 200 ] &&
        cat "$out" >>"$tmp/pages" &&
        jq -es '[.[].changes[].seq] == [range(601; 0; -1)]' "$tmp/pages" >/dev/null
}

step "the dash was there"
wait_for 20 "the whole history" all_told

step "it comes anew, and knows what was before"
stop_node d
start_member d --http "${dash_url#http://}"
wait_for 20 "the whole history" all_told
jq -es 'all(.[].changes[] | select(.vm != null); .by == "admin")' "$tmp/pages" >/dev/null || fail "somebody is not named"
stop_node d
stop_node p
