#!/bin/bash
# Health checks gate a deploy, restart a failing replica, and decide what `flyrpc apps` says.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/database_images.sh"

app=$tmp/shop
deploy() { expect_exit "$1" flyrpc deploy "$app" --disk 10MB --memory 100MB "${@:2}"; }
select_vm() { vm=$(flyrpc list --name "$1" --json | jq -r '.[] | select(.state != "destroyed") | .id'); }
app_is() { flyrpc apps --json | jq -e --arg state "$1" '.[0].state == $state' >/dev/null; }
inside() { expect_exit 0 flyrpc exec "$vm" -- "$@"; }

cluster_init a --region SIN
start_member a --host --host-cores 8
use_edges regions,launch,run,read,destroy,exec a
mkdir "$app"
cat >"$app/main.py" <<'PYTHON'
import http.server, os, signal
signal.signal(signal.SIGTERM, lambda *_: (os.write(1, b"stopped gracefully\n"), os._exit(0)))
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/up":
            known = self.headers.get_all("Host") == ["shop.test"] and self.headers.get_all("X-Key") == ["a b"]
            status = 200 if known and not os.path.exists("/tmp/sick") else 400
        else:
            status = int(os.environ.get("STATUS", 200)) or os._exit(3)
        self.send_response(status)
        self.end_headers()
http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()
PYTHON
cat >"$app/fly.toml" <<'TOML'
[http_service]
internal_port = 8080
[checks.up]
path = "/up"
interval = "200ms"
timeout = 30000
headers = {host = "shop.test", X-Key = "overridden"}
TOML

step "invalid settings are refused"
for option in --health-{interval=1ms,timeout=soon,start-period=25h,retries=0,cmd=,header=Name} $'--health-header=A: b\r\nC: d'; do
    deploy 64 "$option"
done
deploy 64 --health-header 'Authorization: Bearer hush'
expect_text "$err" "would be stored unencrypted"
deploy 64 --no-healthcheck --health-cmd true
deploy 64 --health tcp --health-header 'A: b'

step "a replica that keeps failing is restarted gracefully"
deploy 0 --health-header 'X-Key: a b' --health-restart-after 5s
select_vm shop
inside touch /tmp/sick
settles '.restarts > 0 and .healthy'
log_has "stopped gracefully" || fail "the program did not get its stop signal"

step "a redeploy keeps the options, and replaces an unhealthy replica of the same release"
deploy 0 --health-restart-after off
select_vm shop
inside touch /tmp/sick
wait_for 60 "the app to be unhealthy" app_is unhealthy
expect_exit 1 flyrpc doctor
expect_text "$out" "replica $vm of shop"
deploy 0 --json
expect_json '.release == 2 and .started == 1 and .ended == 1'

step "a release that answers 500, or crashes after it became healthy, is rolled back"
deploy 1 --env STATUS=500
expect_text "$err" "with 500, but the previous release answered 200"
deploy 1 --env STATUS=0
expect_text "$err" "release 2 has 1 healthy replica"
deploy 0 --volume v:/v:10MB --health-cmd 'test -e main.py' --health-interval 5s
deploy 1 --env STATUS=500
expect_text "$err" "has 1 healthy replica"
app_is running || fail "the previous release does not run"

step "a stopped app is called stopped"
expect_exit 0 flyrpc stop shop
wait_for 60 "the app to be stopped" app_is stopped

step "an image's HEALTHCHECK runs as its user, and is ended at its timeout"
image=$tmp/image
base_tree "$image.root" /bin/sleep /usr/bin/id
mkdir "$image"
tar -C "$image.root" -cf "$image/layer.tar" .
jq -n --arg arch "$(dpkg --print-architecture)" --arg layer "$(sha256sum "$image/layer.tar" | cut -c1-64)" '{
    architecture: $arch, os: "linux", rootfs: {type: "layers", diff_ids: ["sha256:" + $layer]},
    config: {User: "service", Cmd: ["/bin/sleep", "1000"], Healthcheck: {Interval: 300000000, Timeout: 3000000000, Retries: 1,
        Test: ["CMD-SHELL", "[ ! -e /tmp/hang ] || [ -e /tmp/well ] || sleep 1000; [ $(id -u) = 999 ]"]}}}' >"$image/config.json"
echo '[{"Config": "config.json", "RepoTags": ["checked:1"], "Layers": ["layer.tar"]}]' >"$image/manifest.json"
tar -C "$image" -cf "$image.tar" manifest.json config.json layer.tar
expect_exit 0 flyrpc launch --region SIN --cores 1 --memory 64MB --disk 10MB --name checked --image "$image.tar" --wait --timeout 60s
select_vm checked
inside sh -c ': >/tmp/hang'
settles '.reason == "VM_REASON_UNHEALTHY"'
log_has "health check command timed out" || fail "the log does not give the cause"
inside sh -c ': >/tmp/well'
settles .healthy

step "a process may have an image of its own, or share the app's image"
mkdir "$tmp/mixed"
printf '[processes]\nweb = "python3 -m http.server 8080"\nside = {image = "%s"}\n' "$image.tar" >"$tmp/mixed/flylight.toml"
expect_exit 0 flyrpc deploy "$tmp/mixed" --disk 10MB --memory 100MB --secret KEY=1
expect_exit 0 flyrpc exec mixed --process side -- sh -c '[ "$(id -u) $KEY $PORT" = "999 1 " ]'
printf 'build.image = "%s"\n[processes]\nfirst = "/bin/sleep 1001"\nside = "/bin/sleep 1002"\n' "$image.tar" \
    >"$tmp/mixed/fly.toml"
rm "$tmp/mixed/flylight.toml"
expect_exit 0 flyrpc deploy "$tmp/mixed" --json
expect_json '.started == 2 and .ended == 2'
stop_node a
