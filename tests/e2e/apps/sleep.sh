#!/bin/bash
# An idle app sleeps, and wakes for requests, links, cron and exec. The setting survives changes and a host's reboot.
# Labels: slow no-asan cost=200
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/names.sh"
needs node

app=$tmp/shop
mkdir "$app"
cat >"$app/server.js" <<'END'
const fs = require('fs')
fs.appendFileSync('/v/starts', '.')
require('http').createServer((request, response) => {
  response.statusCode = process.env.BROKEN ? 500 : 200
  response.end(String(fs.statSync('/v/starts').size))
}).listen(process.env.PORT).keepAliveTimeout = 0 // only the proxy closes idle connections
END
cat >"$app/flylight.toml" <<'END'
sleep = "1s"
[processes]
web = "node server.js"
[mounts]
source = "v"
destination = "/v"
initial_size = "20MB"
[cron]
tidy = "0 3 1 1 * sleep 2; echo tidied"
END
app_is() { flyrpc apps show shop --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null; }
keeper_sleeps() { jq -es 'any(.sleeping and .pid == null)' "$(vms_of a)"/*/state.json >/dev/null 2>&1; }
sleeps() {
    wait_for 60 "the program to stop" keeper_sleeps # the node may not have heard of the last wake yet
    wait_for 60 "the app to sleep" app_is '.state == "sleeping" and .healthy == 1 and .sleeping == 1'
}
# visit - sets `starts`, which counts the program's starts
visit() {
    answers shop.localhost 200 || fail "the response: $(cat "$out" "$err")"
    starts=$(cat "$out")
}
boot() { start_member a --host --names "$at"; }

cluster_init a --region SIN
boot
use_edges regions,launch,run,read,destroy,exec,admin a

step "invalid settings are refused"
expect_exit 64 flyrpc deploy "$app" --sleep 5
expect_text "$err" "must be 1s to 7d"
expect_exit 0 flyrpc deploy "$app" --sleep 5m --memory shared --plan
expect_text "$out" "(2 MB reserved)"
expect_exit 64 flyrpc deploy "$app" --worker --sleep 5m --plan
expect_exit 64 flyrpc deploy "$app" --worker --sleep 5m
expect_text "$err" "--sleep needs a port"

step "fly.toml's keys take effect, or are named"
mkdir "$tmp/site"
touch "$tmp/site/index.html"
plan() {
    printf '%s\n' '[http_service]' "$@" >"$tmp/site/fly.toml"
    expect_exit 0 flyrpc deploy "$tmp/site" --plan --json
}
plan 'auto_stop_machines = "stop"' 'auto_start_machines = true' 'min_machines_running = 0'
expect_json '.sleep_ms == 300000 and .notes == []'
plan 'auto_stop_machines = true' 'min_machines_running = 2'
expect_json '.sleep_ms == 0 and .count == 2 and (.notes[0] | test("min_machines_running"))'
plan 'auto_stop_machines = true' 'auto_start_machines = false'
expect_json '.sleep_ms == 0 and (.notes[0] | test("auto_start_machines"))'
plan 'auto_stop_machines = "suspend"' 'sleep = "90s"'
expect_json '.sleep_ms == 90000 and (.notes[0] | test("sleep overrides"))'

step "an idle app sleeps, which is not an outage"
expect_exit 0 flyrpc deploy "$app"
sleeps
for command in apps list "ps shop" "status shop"; do
    # shellcheck disable=SC2086
    expect_exit 0 flyrpc $command
    expect_text "$out" sleeping
done
expect_exit 0 flyrpc list --json
expect_json '.[0] | .state == "started" and .health == "healthy" and .reason == "sleeping"'
run flyrpc doctor
grep -v "volume shop-v of admin has no backup" "$out" >"$tmp/other-checks"
expect_text "$tmp/other-checks" "no app is degraded"
refuse_text "$tmp/other-checks" shop

step "200 first requests by name cause one start, and the proxy's idle connections are no use"
visit
sleeps
expect_exit 0 python3 "$root/tests/e2e/lib/sleep.py" crowd "$at" shop.localhost 200
expect_equal "$(cat "$out")" "200 $((starts + 1))" "responses"
sleeps

step "links, cron and exec wake it"
expect_exit 0 flyrpc launch --region SIN --memory 100MB --cores 1 --link shop:8080 --wait --json -- sleep 1000
caller=$(json_get .id)
expect_exit 0 flyrpc exec "$caller" -- curl -sSf http://shop:8080/
expect_equal "$(cat "$out")" $((starts + 2)) "starts"
expect_exit 0 flyrpc destroy "$caller"
sleeps
expect_exit 0 flyrpc work put flylight.cron.admin.shop --data tidy --wait --timeout 60s
wait_for 30 "the output of the cron run" eval 'flyrpc logs shop | grep "out tidied" >/dev/null'
sleeps
expect_exit 0 flyrpc exec shop -- stat -c %s /v/starts
expect_equal "$(cat "$out")" $((starts + 4)) "starts"
sleeps
expect_exit 0 flyrpc run shop -- stat -c %s /v/starts
expect_equal "$(cat "$out")" $((starts + 4)) "starts after a command beside the sleeping replica"

step "after a reboot it is still asleep"
expect_exit 0 flyrpc list --name shop --json
vm=$(json_get '.[0].id')
kill9_node a
keeper=$(cat "$(vms_of a)/$vm/lock")
kill -KILL "$keeper"
boot
resumed() { [ "$(cat "$(vms_of a)/$vm/lock")" != "$keeper" ] && grep -q started "$(vms_of a)/$vm/state.json"; }
wait_for 60 "a new keeper" resumed
sleeps
wait_for 60 "the name" answers shop.localhost 200
expect_equal "$(cat "$out")" $((starts + 5)) "starts"

step "a broken release does not replace a sleeping one"
sleeps
run flyrpc deploy "$app" --env BROKEN=1
[ "$code" -ne 0 ] || fail "the broken release went live"
sleeps
visit

step "the setting survives changes, and can be turned off"
expect_exit 0 flyrpc secrets set shop KEY=1
sleeps
expect_exit 0 flyrpc deploy "$app" --sleep off
expect_exit 0 flyrpc deploy "$app" --plan --json
expect_json '.sleep_ms == 0'
app_is '.state == "running" and .processes[0].sleep_ms == 0' || fail "the app may still sleep"
expect_exit 0 flyrpc rollback shop
sleeps
expect_exit 0 flyrpc restart shop
expect_exit 0 flyrpc stop shop --wait
expect_exit 0 flyrpc start shop --wait
wait_for 60 "the name" answers shop.localhost 200
expect_exit 0 flyrpc apps destroy shop

step "a replica outside a rollout begins asleep"
expect_exit 0 flyrpc deploy "$tmp/site" --name shop
expect_exit 0 flyrpc scale shop 2
app_is '.state == "running" and .healthy == 2 and .sleeping == 1' || fail "the new replica is not sleeping"
wait_for 60 "both replicas to be awake" eval 'answers shop.localhost 200 && app_is ".sleeping == 0"'
expect_exit 0 flyrpc apps destroy shop
