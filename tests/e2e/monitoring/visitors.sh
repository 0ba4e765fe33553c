#!/bin/bash
# Apps whose replicas pass as healthy while visitors fail: one answers 500, one hangs, and one flaps. The webhook hears
# of each once, and of a recovery. An app that answers 404 is no problem. One node; about three minutes.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/names.sh"
needs python3 curl

app_is() { flyrpc apps show "$1" --json >"$out" 2>"$err" </dev/null && jq -e "$2" "$out" >/dev/null; }
heard() { [ "$(jq -rs 'map(.key + " " + .status) | sort | join(",")' "$tmp/events")" = "$1" ]; }

step "a host, a webhook and four apps"
cluster_init a --region SIN
start_member a --host --names "$at"
use_edges regions,launch,run,read,destroy,exec,admin a
free_port
: >"$tmp/events"
python3 -c 'import http.server, sys
class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        with open(sys.argv[1], "ab") as file:
            file.write(self.rfile.read(int(self.headers["Content-Length"])) + b"\n")
        self.send_response(204)
        self.end_headers()
http.server.HTTPServer(("127.0.0.1", int(sys.argv[2])), Hook).serve_forever()' "$tmp/events" "$port" \
    >"$tmp/hook.log" 2>&1 </dev/null &
expect_exit 0 flyrpc notify set "http://127.0.0.1:$port/"
mkdir "$tmp/app"
cat >"$tmp/app/app.py" <<'PYTHON'
import http.server, os, time
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        fault = os.environ["FLY_NAME"] if os.path.exists("/data/broken") else ""
        if fault == "hangs":
            time.sleep(5)
        fails = fault == "errors" or (fault == "flaps" and time.time() % 12 < 4)
        self.send_response(500 if fails else 404 if fault == "rejects" else 200)
        self.send_header("Content-Length", "0")
        self.end_headers()
http.server.ThreadingHTTPServer(("127.0.0.1", 8080), Handler).serve_forever()
PYTHON
wait_for 60 "the host" sh -c 'flyrpc machines --json | jq -e "any(.programs)" >/dev/null'
for name in errors hangs rejects; do
    expect_exit 0 flyrpc deploy "$tmp/app" --name "$name"
done
expect_exit 0 flyrpc deploy "$tmp/app" --name flaps --health / --health-interval 1s --health-retries 1
for name in errors hangs rejects flaps; do
    expect_exit 0 flyrpc exec "$name" -- touch /data/broken
done
python3 -c 'import http.client, sys, time
while True:
    for name, timeout in ("errors", 60), ("rejects", 60), ("hangs", 1):
        connection = http.client.HTTPConnection(sys.argv[1], timeout=timeout)
        try:
            connection.request("GET", "/", headers={"Host": name + ".localhost"})
            connection.getresponse()
        except OSError:
            pass
        connection.close()
    time.sleep(1)' "$at" >"$tmp/visitors.log" 2>&1 </dev/null &

step "each problem is reported"
firing="app:admin/flaps firing,app:admin/hangs firing"
wait_for 240 "three alerts" heard "app:admin/errors firing,$firing"
for name in errors hangs; do
    app_is "$name" '.state == "degraded" and .healthy == 1 and (.problems | map(.kind)) == ["requests"]' ||
        fail "$name hides its failing requests"
done
wait_for 60 "the flapping replica" app_is flaps '.state == "degraded" and .problems[0].kind == "flapping"'
app_is rejects '.health == "healthy"' || fail "404 counts as a failure"
expect_exit 1 flyrpc doctor
expect_text "$out" "got a 5xx status or no response"
expect_text "$out" "flaps: web keeps failing its health check"

step "one app recovers"
expect_exit 0 flyrpc exec errors -- rm /data/broken
wait_for 180 "the recovery" heard "app:admin/errors firing,app:admin/errors resolved,$firing"
app_is errors '.state == "running" and .health == "healthy"' || fail "the app has not recovered"
