#!/bin/bash
# The history of an app's metrics adds up two hosts and two edges, marks deploys and restarts, and survives a restart.
# Labels: slow cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
needs node

series() { fly rpc call --json fly.v1.AppMetrics/Read '{"apps": [{"name": "shop"}], "points": 400}'; }
# has FILTER - `total(F)` adds a field over all points
has() {
    series >"$out" && jq -e "def total(f): [.apps[0].points[]? | f // 0 | tonumber] | add // 0; $1" "$out"
} >/dev/null
get() { at "$laptop" curl -so /dev/null -H 'Host: shop.local' "http://10.74.0.$1$2"; }
serves_shop() { at "$laptop" curl -fso /dev/null -H 'Host: shop.local' "http://10.74.0.$1/"; }

app_hosts_up 2
mkdir "$tmp/shop"
echo 'web: node server.js' >"$tmp/shop/Procfile"
cat >"$tmp/shop/server.js" <<'JS'
const held = Buffer.alloc(100e6, 1);
require("http").createServer((request, response) => {
  if (request.url == "/exit") process.exit(1);
  for (const end = process.cpuUsage().user + 1e6; request.url == "/busy" && process.cpuUsage().user < end;);
  response.statusCode = request.url == "/error" ? 500 : 200;
  response.end(String(held.length));
}).listen(process.env.PORT);
JS

step "two replicas, and requests through both edges"
expect_exit 0 fly deploy "$tmp/shop" --count 2 --health tcp --json # so that the deploy itself visits no page
stable=$(json_get .port)
for edge in 1 2; do
    wait_for 30 "the name on edge $edge" serves_shop "$edge"
    for _ in 1 2 3; do get "$edge" /error; done
done
get 1 /busy
get 2 ":$stable/"
wait_for 60 "the requests" has 'total(.errors) >= 6 and total(.requests) >= 9 and total(.connections) == 1'
wait_for 60 "the resources" has 'total(.cores) * 10 >= 0.9 and total(.diskBytes) > 0 and
    any(.apps[0].points[]; .memoryBytes // 0 | tonumber | . > 200e6 and . < 400e6)'
wait_for 60 "the latency" has 'total(.latencyMaxMs) >= 900 and total(.latencySumMs) >= 450'
has '[.apps[0].deploys[].release] == [1]' || fail "deploys: $(cat "$out")"

step "a restart is counted"
get 1 /exit
wait_for 60 "the restart" has 'total(.restarts) == 1'

step "a node's part is reported as missing while it is down, and is back afterwards"
kill -KILL "${node_pid[h2]}"
wait_for 60 "the missing part" has '.unreachable == ["host2"]'
start_host 2
wait_for 60 "the stored part" has 'total(.errors) >= 7 and total(.connections) == 1 and (.unreachable // []) == []'

step "the HTTP API has one array for each series"
token=$(at 1 flyrpc token create --scope read)
api() { at 1 curl -sk -H "Authorization: Bearer $token" "https://10.74.0.1:7403$1"; }
expect_exit 0 api '/v1/apps/shop/metrics?range=7d&points=100'
expect_json '.points as $n | .step_s % 300 == 0 and (.apps[0] | (.cpu | length) == $n and .cpu[0] == null and
    (.errors | map(. // 0) | add) > 0 and (.marks | map(.kind) | sort) == ["deploy", "restart"])'
expect_exit 0 api '/v1/metrics?apps=ada/shop,nothing&points=30'
expect_json '[.apps[].name] == ["shop"]'
expect_exit 0 api '/v1/metrics?apps=shop&from=5&to=4'
expect_json '.error.code == "INVALID_ARGUMENT"'

step "Prometheus gets the same series"
printf '{"state": "%s", "status": "127.0.0.1:7407"}\n' "$tmp/home1/state" >"$tmp/home1/.config/flylight/flynode.json"
kill "${node_pid[h1]}"
wait_for 60 "node 1 to exit" test ! -e "/proc/${node_pid[h1]}/exe"
start_host 1
exports() {
    get 1 /error
    at 1 curl -sS http://127.0.0.1:7407/metrics 2>&1 | grep -e ^flynode_app -e ^curl >"$out"
    grep -q "^$1{app=\"shop\",owner=\"ada\"} [1-9]" "$out"
}
wait_for 60 "the errors" exports flynode_app_errors_total
wait_for 60 "the memory" exports flynode_app_memory_bytes
