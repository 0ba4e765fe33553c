#!/bin/bash
# Owners are told of a turn, of a near end, and of an end by somebody else: by the API, a held command and the webhook.
# Labels: slow cost=50
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/dash.sh"

free_port
dash_url=http://127.0.0.1:$port
free_port
hook=$port
write_rows 3
cluster_init p
start_member p --machines "$file" --http "${dash_url#*//}"
cluster_join e --roles edge
start_member e --roles edge
use_edges regions,launch,read,destroy,watch,admin p
wait_for 30 "all nodes" members_are alive p e
settles 3
for name in p e; do
    FLYRPC_ADDR=127.0.0.1:${node_port[$name]} wait_for 30 "the line at $name" flyrpc list --waiting
done
ana=$(user_token ana) ben=$(user_token ben)

: >"$tmp/events"
python3 -c 'import http.server, sys
class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        with open(sys.argv[1], "ab") as file:
            file.write(self.rfile.read(int(self.headers["Content-Length"])) + b"\n")
        self.send_response(204)
        self.end_headers()
http.server.HTTPServer(("127.0.0.1", int(sys.argv[2])), Hook).serve_forever()' "$tmp/events" "$hook" >"$tmp/hook.log" 2>&1 </dev/null &
listener=$!

# told TOKEN KIND... - these are the user's notices at the edge that has no slice
told() {
    FLYRPC_TOKEN=$1 FLYRPC_ADDR=127.0.0.1:${node_port[e]} run flyrpc notices --json
    [ "$code" = 0 ] && [ "$(jq -r '.notices | map(.kind) | sort | join(" ")' "$out")" = "${*:2}" ]
}
posted() { [ "$(jq -rs 'map(select(.key | startswith("reservation:")).event) | sort | join(" ")' "$tmp/events")" = "$*" ]; }

step "the webhook gets no notices until an admin asks for them"
run flyrpc notify notices on
expect_text "$err" "no webhook"
expect_exit 0 flyrpc notify set "http://127.0.0.1:$hook/"
FLYRPC_TOKEN=$ben expect_exit 0 flyrpc reserve m3 --json
expect_exit 0 flyrpc destroy "$(json_get .id)" --yes
FLYRPC_TOKEN=$ana expect_exit 77 flyrpc notify notices on
expect_exit 0 flyrpc notify notices on
dash GET /v1/webhook
expect_json .notices

step "a turn, and an end by somebody else"
FLYRPC_TOKEN=$ben expect_exit 0 flyrpc reserve m1 --json
vm=$(json_get .id)
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc reserve m1 --ttl 40s --wait-for-room 1h --detach
FLYRPC_TOKEN=$ana dash GET /v1/notices
expect_json '.notices == []'
cursor=$(json_get .cursor)
FLYRPC_TOKEN=$ana dash GET "/v1/notices?since=$cursor" # which also gives the waiter a wait
expect_json '.notices == []'
FLYRPC_TOKEN=$ben flyrpc reserve m2 --ttl 30s -- sleep 600 2>"$tmp/held.err" </dev/null &
held=$!
expect_exit 0 flyrpc destroy "$vm" --yes --reason 'new <kernel> @all'
has_news() { FLYRPC_TOKEN=$ana dash GET "/v1/notices?since=$cursor" && [ "$(json_get '.notices | length')" != 0 ]; }
wait_for 30 "the notice of the turn" has_news
expect_json '.notices[0] | .kind == "turn" and .owner == "ana" and .machine == "m1"'
vm=$(json_get '.notices[0].vm')
wait_for 30 "ben's notices" told "$ben" ended ended
expect_json '.notices[1] | .by == "admin" and .reason == "new <kernel> @all"'

step "a near end, also at an edge that has restarted since the launch"
stop_node e
start_member e --roles edge
is_warned() { told "$ana" ending turn || told "$ana" ending; }
wait_for 60 "the notice of the end" is_warned
wait_for 30 "the webhook" posted reservation_ended reservation_ending turn_began
expect_equal "$(jq -rs 'map(select(.event == "reservation_ended").text | test("<|@a")) | any' "$tmp/events")" false
err=$tmp/held.err expect_end "$held" 124
expect_equal "$(grep -c 'warning: the reservation .* on m2 ends in' "$tmp/held.err")" 1

step "an owner's own release is no news, and a notice of a near end goes with its reservation"
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc destroy "$vm" --yes
is_quiet() { told "$ana" turn || told "$ana"; }
wait_for 30 "the notice to go" is_quiet
dash GET '/v1/notices?all=true'
expect_json '.notices | map(.owner + ":" + .kind) | sort == ["ana:turn", "ben:ended", "ben:ended"]'
dash DELETE /v1/webhook/notices
expect_json '.notices == false'
kill "$listener"
stop_node e
stop_node p
