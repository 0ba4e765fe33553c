#!/bin/bash
# History: who did what, newest first, page by page, and the same after a restart.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"

free_port
dash_url=http://127.0.0.1:$port
start_node a --http "127.0.0.1:$port"
use a regions,launch,read,watch

# history [QUERY] - a page into $out
history() {
    dash GET "/v1/history${1:+?$1}"
    http_is 200
}

step "who launched, and who destroyed"
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --json
id=$(json_get .id)
ada=$(flyrpc token create --state "$tmp/a/state" --sub ada --scope destroy,read,admin </dev/null)
FLYRPC_TOKEN=$ada expect_exit 0 flyrpc destroy "$id"
history "vm=$id"
expect_json '[.changes[] | [.type, .by]] == [["vm_destroyed", "ada"], ["vm_started", "admin"]] and .next == null'

step "page by page, each change once"
history "type=machine_added&limit=10"
cp "$out" "$tmp/pages"
while next=$(jq -er .next "$out"); do
    history "type=machine_added&limit=10&before=$next"
    cat "$out" >>"$tmp/pages"
done
jq -es '[.[].changes[]] | length > 50 and (map(.seq) == (map(.seq) | unique | reverse))' "$tmp/pages" >/dev/null ||
    fail "not each machine once: $(jq -s '[.[].changes[]] | length' "$tmp/pages")"

step "after a restart it is the same"
history
cp "$out" "$tmp/before"
stop_node a
start_node a --http "${dash_url#http://}"
use a regions,launch,read,watch
wait_for 10 "the dash" dash_answers
history
diff "$tmp/before" "$out" || fail "history differs after a restart"

step "what makes no sense is refused, and it needs its scope"
dash GET "/v1/history?vm=7"
http_error 400 INVALID_SPEC
dash GET "/v1/history?before=7"
http_error 400 CURSOR_INVALID
use a read
dash GET /v1/history
http_error 403 SCOPE_MISSING
stop_node a
