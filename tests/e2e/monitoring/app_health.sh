#!/bin/bash
# A Compose project's web service goes live only if it listens and keeps running. A memory kill in a running service
# and a stopped service are reported, and a heartbeat is sent. One node.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/database_images.sh"

needs skopeo umoci perl python3 curl
shop=$tmp/shop

# project WEB-COMMAND [SERVICE]
project() {
    cat >"$shop/compose.yaml" <<YAML
services:
  web: {image: "$registry/tools:1", init: true, ports: ["80:8000"], command: $1}
  pool: {image: "$registry/tools:1", init: true, mem_limit: 40m, command: [sleep, "1000"]}
  ${2:-}
YAML
}
app_is() { flyrpc apps show shop --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null; }

step "a host, a registry and an image"
cluster_init a --region SIN
free_port
http=127.0.0.1:$port
start_member a --host --http "$http"
use_edges regions,launch,run,read,destroy,exec,admin a
free_port
registry=127.0.0.1:$port
unpacked docker-registry docker-registry
unset LD_LIBRARY_PATH
printf 'version: 0.1\nstorage: {filesystem: {rootdirectory: %s/blobs}}\nhttp: {addr: "%s"}\n' "$tmp" "$registry" \
    >"$tmp/registry.yml"
"$program" serve "$tmp/registry.yml" >"$tmp/registry.log" 2>&1 </dev/null &
export HOME=$tmp/home
mkdir -p "$HOME/.config/containers" "$shop"
printf '[[registry]]\nlocation = "%s"\ninsecure = true\n' "$registry" >"$HOME/.config/containers/registries.conf"
base_tree "$tmp/tools.tar.root" /usr/bin/{sleep,perl}
cat >"$tmp/tools.tar.root/listen" <<'PERL'
socket(S, 2, 1, 0) && bind(S, pack("Snx12", 2, $ARGV[0])) && listen(S, 16) or die $!;
close C while accept(C, S);
PERL
pack_image "$tmp/tools.tar"
wait_for 60 "the registry" curl -sf -o /dev/null "http://$registry/v2/"
expect_exit 0 skopeo copy -q --dest-tls-verify=false "oci:$tmp/tools.tar.oci:latest" "docker://$registry/tools:1"
wait_for 60 "the host" sh -c 'flyrpc machines --json | jq -e "any(.programs)" >/dev/null'

step "a web service must listen on its port, and keep running"
project '[perl, /listen, "8000"]'
expect_exit 0 flyrpc deploy "$shop"
app_is '.health == "healthy" and .problems == []' || fail "the app is not healthy"
replicas=$(json_get '.replicas | map(.id) | sort | join(" ")')
project '[perl, /listen, "3000"]'
expect_exit 1 flyrpc deploy "$shop" --timeout 3s
project '[sh, -c, "exit 0"]'
expect_exit 1 flyrpc deploy "$shop"
expect_text "$err" "exited with code 0"
wait_for 60 "the first release's replicas" app_is \
    ".health == \"healthy\" and (.replicas | map(.id) | sort | join(\" \")) == \"$replicas\""

step "a command over the memory limit dies alone, and is reported"
# shellcheck disable=SC2016
expect_exit 0 flyrpc exec shop/pool -- sh -c 'perl -e "$0"; echo $?' '$n = 2e8; $x = "x" x $n'
expect_equal "$(cat "$out")" 137 "the command's exit code"
wait_for 60 "the warning" app_is '.health == "warning" and .problems[0].kind == "memory"'
expect_json '.state == "running" and (.replicas | all(.state == "started" and .restarts == 0))'
expect_exit 1 flyrpc doctor
expect_text "$out" "shop: a process of pool was killed for lack of memory"

step "a stopped service is reported"
expect_exit 0 flyrpc stop shop/pool --wait
app_is '.cause == "the service pool is stopped"' || fail "the status hides the stopped service"

step "a server that exits with 0 is reported, unless it is declared a one-off"
free_port
mail="mail: {image: '$registry/tools:1', ports: ['$port:25'], command: [sleep, '0']"
project '[perl, /listen, "8000"]' "$mail}"
expect_exit 0 flyrpc deploy "$shop"
wait_for 60 "the finding" app_is '.health == "down" and (.cause | test("^mail: .*exited with code 0; set restart"))'
project '[perl, /listen, "8000"]' "$mail, restart: 'no'}"
expect_exit 0 flyrpc deploy "$shop"
has_completed() { app_is '.health == "healthy" and any(.replicas[]; .state == "stopped")'; }
wait_for 60 "the one-off to complete" has_completed
expect_exit 0 flyrpc secrets set shop/mail KEY=1
wait_for 60 "the declaration to outlast a release without the file" has_completed

step "a heartbeat"
free_port
mkdir "$tmp/www"
touch "$tmp/www/beat"
python3 -m http.server -b 127.0.0.1 -d "$tmp/www" "$port" >"$tmp/beats" 2>&1 </dev/null &
wait_for 60 "the heartbeat's server" curl -sf -o /dev/null "http://127.0.0.1:$port/"
expect_exit 64 flyrpc notify heartbeat "file://$tmp/www/beat"
expect_exit 1 flyrpc notify heartbeat "http://127.0.0.1:$port/absent"
expect_exit 1 flyrpc doctor
expect_text "$out" "HTTP status 404"
expect_exit 0 flyrpc notify heartbeat "http://127.0.0.1:$port/beat" --json
expect_json ".heartbeat_origin == \"http://127.0.0.1:$port\" and .heartbeat.error == null and .origin == null"
expect_text "$tmp/beats" "GET /beat"
expect_exit 0 flyrpc notify heartbeat off --json
expect_json '.heartbeat_origin == null and .heartbeat == null'
beat() { curl -sS -m 60 -H "Authorization: Bearer $FLYRPC_TOKEN" -H "Content-Type: application/json" -X "$@" "http://$http/v1/heartbeat"; }
expect_exit 22 beat PUT -f -d '{"url": "file:///beat"}'
expect_exit 0 beat PUT -f -d "{\"url\": \"http://127.0.0.1:$port/beat\"}"
expect_json ".heartbeat_origin == \"http://127.0.0.1:$port\" and .heartbeat != null and .heartbeat.error == null"
expect_exit 0 beat DELETE -f
expect_json '.heartbeat_origin == null'
