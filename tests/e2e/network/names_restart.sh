#!/bin/bash
# A connection that outlives a node's restart still reaches its own app. The old HAProxy passes some requests to the
# new one's inner frontend, whose backends have other numbers.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"

began() { [ "$(grep -c "names.serving" "$tmp/a/log")" -eq "$1" ]; }

step "two apps, deployed in reverse alphabetical order"
cluster_init a --region SIN
start_member a --host --names "$at"
use_edges regions,launch,run,read,destroy a
for app in shop blog; do
    mkdir "$tmp/$app"
    echo "$app" >"$tmp/$app/index.html"
    expect_exit 0 flyrpc deploy "$tmp/$app"
    wait_for 30 "$app" comes_to "$app.localhost" "$app"
done

step "one connection has a request before and after the restart"
python3 - "$at" "$tmp/restarted" >"$tmp/answers" 2>&1 <<'PYTHON' &
import gzip, http.client, os, sys, time
connection = http.client.HTTPConnection(sys.argv[1], timeout=60)
def ask(encoding):
    connection.request("GET", "/", headers={"Host": "shop.localhost", "Accept-Encoding": encoding})
    response = connection.getresponse()
    body = response.read()
    print((gzip.decompress(body) if response.getheader("Content-Encoding") else body).decode(), end="", flush=True)
begun = time.monotonic()
ask("identity")
while not os.path.exists(sys.argv[2]):
    time.sleep(0.05)
try:
    ask("gzip")
except ConnectionError:
    if time.monotonic() - begun < 10: # HAProxy closes a connection that was idle for so long
        raise
    sys.exit(77)
PYTHON
visitor=$!
wait_for 60 "the first answer" test -s "$tmp/answers"
stop_node a
start_member a --host --names "$at"
wait_for 30 "another HAProxy" began 2
for app in shop blog; do
    wait_for 30 "$app" comes_to "$app.localhost" "$app"
done
touch "$tmp/restarted"
wait "$visitor"
code=$?
[ "$code" -ne 77 ] || skip "the restart took longer than HAProxy keeps an idle connection"
[ "$code" -eq 0 ] || fail "the visitor failed: $(cat "$tmp/answers")"
expect_equal "$(xargs <"$tmp/answers")" "shop shop" "the answers"

step "the inner frontend finds each app by its name"
cd "$tmp/a/state/names" || fail "no directory of the proxy"
for app in shop blog; do
    expect_exit 0 curl -sSf --unix-socket gzip.sock "http://$app.localhost/"
    expect_equal "$(cat "$out")" "$app"
done
