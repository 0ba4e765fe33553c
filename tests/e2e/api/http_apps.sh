#!/bin/bash
# Deploys and manages an app with curl alone, over HTTPS: archives, settings, counts, collaborators and bad input.
# Labels: heavy cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/dash.sh"

scopes=regions,launch,run,read,destroy,exec
dash_s=150

# change STATUS METHOD PATH [CURL ARGUMENTS] - waits for the change to end
change() {
    dash "$2" "$3?wait=2m" "${@:4}"
    http_is "$1"
    refuse_text "$out" hunter2
}
# app_is FILTER - the list says so of its only app
app_is() {
    dash GET /v1/apps
    expect_json "length == 1 and (.[0] | $1)"
}
# serves PATH TEXT
serves() {
    dash GET /v1/apps/shop
    expect_equal "$(curl -s -m 60 "$(json_get .url)/$1")" "$2" "/$1"
}
peak_kb() { awk '/^VmHWM/ { print $2 }' "/proc/${node_pid[a]}/status"; }

step "a node that runs programs and serves HTTPS"
(umask 077 && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=dash \
    -addext subjectAltName=DNS:dash -keyout "$tmp/dash.key" -out "$tmp/dash.crt" 2>/dev/null)
free_port
dash_url=https://dash dash_ca=$tmp/dash.crt dash_to=dash:443:127.0.0.1:$port
start_node a --host --host-cores 12 --region SIN --http "127.0.0.1:$port" --http-cert "$tmp/dash.crt" \
    --http-key "$tmp/dash.key"
use a "$scopes"
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
wait_for 30 "the host" has_host
mkdir "$tmp/shop"
cat >"$tmp/shop/app.py" <<'PYTHON'
import http.server, os
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(os.environ.get(self.path[1:], str(os.path.ismount(self.path))).encode())
http.server.HTTPServer(("", int(os.environ["PORT"])), Handler).serve_forever()
PYTHON
printf 'web: python3 app.py\nclock: sleep 1000\n' >"$tmp/shop/Procfile"
tar -C "$tmp/shop" -czf "$tmp/shop.tgz" .

step "bad input is refused, and creates no app"
call PUT /v1/apps/shop/archive -T "$tmp/shop.tgz"
http_error 401 UNAUTHENTICATED
dash PUT /v1/apps/shop/archive -T - <"$tmp/shop.tgz"
http_error 411 INVALID_ARGUMENT
dash POST /v1/apps --json '{"source":"http://127.0.0.1/shop"}'
http_error 400 INVALID_SPEC
dash GET /v1/changes/0123456789abcdef
http_error 404 NOT_FOUND
change 422 POST /v1/apps/shop/stop
http_error 422 NOT_FOUND
dash POST /v1/apps --json '{"archive_size":10}'
dash DELETE "/v1/changes/$(json_get .change)"
expect_json '.state == "cancelled"'

step "the node never holds a large upload in memory"
truncate -s 64M "$tmp/large"
printf 'not an archive' | dd of="$tmp/large" conv=notrunc status=none
before_kb=$(peak_kb)
change 422 PUT /v1/apps/shop/archive -T "$tmp/large"
expect_json '.exit_code == 64 and (.error.message | test("tar"))'
# AddressSanitizer keeps freed memory in quarantine.
grep -q libasan "/proc/${node_pid[a]}/maps" || [ $(($(peak_kb) - before_kb)) -lt 30000 ] ||
    fail "the node's peak memory grew from $before_kb to $(peak_kb) kB"
dash GET /v1/apps
expect_json '. == []'

step "an archive with a variable, a secret and a volume"
dash POST /v1/apps --json "{\"name\":\"shop\",\"archive_size\":$(wc -c <"$tmp/shop.tgz"),\"memory_mb\":100,
    \"env\":{\"MODE\":\"a b\"},\"secrets\":{\"KEY\":\"hunter2\"},\"volumes\":[\"stock:/stock\"]}"
http_is 202
id=$(json_get .change)
dash PUT "/v1/changes/$id/archive" -T "$tmp/shop.tgz"
http_is 202
change 200 GET "/v1/changes/$id"
expect_json '.ended and .exit_code == 0 and .result.name == "shop" and .result.release == 1'
serves MODE "a b"
serves KEY hunter2
serves stock True
refuse_text "$out" hunter2
expect_json '.may_change and (.replicas | length) == 2 and any(.history[]; .type == "app_deployed")'
app_is '.state == "running" and .desired == 2 and .healthy == 2'

step "counts, stop and start"
change 200 POST /v1/apps/shop/scale --json '{"processes":{"clock":0}}'
expect_json '.result.release == 1 and .result.ended == 1 and .result.desired == 1'
change 422 POST /v1/apps/shop/scale --json '{"processes":{"nothing":1}}'
change 200 POST /v1/apps/shop/scale --json '{"copies":0}'
app_is '.desired == 0 and .copies == 0 and (.stopped | not)'
change 200 POST /v1/apps/shop/scale --json '{"copies":1}'
expect_json '.result.started == 1'
change 200 POST /v1/apps/shop/stop
app_is '.state == "stopped" and .stopped and .healthy == 0'
change 200 POST /v1/apps/shop/start
serves KEY hunter2

step "a collaborator sets a secret and deploys an archive in one request"
owner=$FLYRPC_TOKEN
ci=$(flyrpc token create --state "$tmp/a/state" --subject ci --scope "$scopes")
FLYRPC_TOKEN=$ci change 403 POST /v1/apps/shop/stop
expect_json '.exit_code == 77'
change 200 POST /v1/apps/shop/collaborators --json '{"add":["ci"]}'
change 200 POST /v1/apps/shop/protection --json '{"enabled":true}'
FLYRPC_TOKEN=$ci change 403 POST /v1/apps/shop/protection --json '{"enabled":false}'
expect_json '.exit_code == 77'
change 200 POST /v1/apps/shop/protection --json '{"enabled":false}'
FLYRPC_TOKEN=$ci
change 200 POST /v1/apps/shop/secrets --json '{"set":{"OTHER":"hunter2 again"}}'
sed -i '1a os.environ["CODE"] = "new"' "$tmp/shop/app.py"
tar -C "$tmp/shop" -czf "$tmp/shop.tgz" .
change 200 PUT /v1/apps/shop/archive -T "$tmp/shop.tgz"
serves CODE new
serves OTHER "hunter2 again"
dash GET /v1/apps/shop/releases
expect_json 'map(.release) == [3, 2, 1]'
change 403 DELETE /v1/apps/shop
FLYRPC_TOKEN=$owner

step "a cancelled rollout keeps the previous release"
echo 'import time; time.sleep(1000)' >"$tmp/shop/app.py"
tar -C "$tmp/shop" -czf "$tmp/shop.tgz" .
dash PUT /v1/apps/shop/archive -T "$tmp/shop.tgz"
id=$(json_get .change)
rolls_out() { dash GET /v1/apps/shop && jq -e '.rollout.release == 4' "$out" >/dev/null; }
wait_for 60 "the rollout" rolls_out
change 200 POST /v1/apps/shop/cancel
expect_json '.result.release == 3 and .result.rollout == null'
change 422 GET "/v1/changes/$id"

step "destroy"
change 200 DELETE /v1/apps/shop
expect_json '.result.name == "shop" and .result.destroyed >= 1'
dash GET /v1/apps/shop
http_error 404 NOT_FOUND
refuse_text "$tmp/a/log" hunter2
stop_node a
