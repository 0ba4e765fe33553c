#!/bin/bash
# `apps settings` and the HTTP API show the value and the source of each setting, and no secret.
# Labels: slow
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

needs skopeo curl
export HOME=$tmp/home
mkdir -p "$HOME" "$tmp/shop" "$tmp/stack"

has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
# shows APP/PROCESS 'NAME SOURCE VALUE'... - the command and the API have the same rows, which include these
shows() {
    local target=$1 row
    shift
    expect_exit 0 curl -sf -H "Authorization: Bearer $FLYRPC_TOKEN" "$dash_url/v1/apps/${target%/*}/config"
    jq --arg name "${target#*/}" '.processes[] | select(.name == $name).settings' "$out" >"$tmp/api.json"
    expect_exit 0 flyrpc apps settings "$target" --json
    expect_json '. == $api[0]' --slurpfile api "$tmp/api.json"
    for row; do
        expect_json 'any("\(.name) \(.source) \(.value)" | startswith($row))' --arg row "$row"
    done
}

free_port
image=127.0.0.1:$port/small:bare
python3 "$root/tests/e2e/lib/small_images.py" "$tmp/hub/oci" "$FLY_BIN/fly_responder"
python3 "$root/tests/e2e/lib/faulty_registry.py" "$tmp/hub" "$port" >"$tmp/registry.log" 2>&1 </dev/null &
wait_for 60 "the registry" curl -s -o /dev/null "http://127.0.0.1:$port/v2/"
free_port
dash_url=http://127.0.0.1:$port
start_node a --host --host-cores 8 --region SIN --http "127.0.0.1:$port"
use a regions,launch,run,read,destroy,exec
wait_for 60 "the host" has_host

step "a program with options and a file"
printf 'worker: sleep 100000\nmailer: sleep 7654321\n' >"$tmp/shop/Procfile"
cat >"$tmp/shop/flylight.toml" <<'TOML'
kill_timeout = "2s"
primary_region = "sin"
min_uptime = "1s"
failover = "off"
[[vm]]
memory = "96mb"
TOML
expect_exit 0 flyrpc deploy "$tmp/shop" --health-cmd 'test -d /' --cores 0.25 --secret PIN=7654321 \
    --volume uploads:/srv --publish 18053:53/udp --public
shows shop/worker 'volume option uploads:/srv' 'publish option 18053:53/udp' 'public option on' 'secret option PIN' \
    'protect default off'
shows shop/worker 'command file sleep 100000' 'stop-timeout file 2s' 'region file SIN' 'min-uptime file 1s' \
    'failover file off' 'memory file 96' 'cores option 0.25' 'health-cmd option test -d /' 'count default 1' \
    'health-timeout default 30s' 'stop-signal default SIGTERM' 'runtime default host'
shows shop/mailer 'command file null' 'health-cmd default none'
expect_exit 0 flyrpc apps settings shop
grep -qE '^stop-timeout +file +2s$' "$out" || fail "the table lacks the row"

step "options override the file"
expect_exit 0 flyrpc apps set shop --stop-timeout 3s --memory 80MB
shows shop/worker 'stop-timeout option 3s' 'memory option 80' 'region file SIN'

step "a Compose project"
cat >"$tmp/stack/compose.yaml" <<YAML
services:
  web: {image: "$image", ports: ["80:8080"], mem_limit: 100000000, stop_grace_period: 1s}
  db: {image: "$image", scale: 1, profiles: [extra], stop_grace_period: 1s}
YAML
expect_exit 0 flyrpc deploy "$tmp/stack" --min-uptime 1s --profile extra
shows stack/web 'profile option extra' 'compose file on' 'volume default none'
shows stack/web 'port file 8080' 'memory file shared, up to 100' 'stop-timeout file 1s' 'pid1 default on' \
    'health-interval default 30s' 'min-uptime option 1s'
shows stack/db 'count file 1' 'memory default shared'
expect_exit 0 flyrpc scale stack/db 2
shows stack/db 'count option 2'

step "an app without a release has no settings"
expect_exit 0 flyrpc apps create later
expect_exit 1 flyrpc apps settings later
for app in shop stack; do expect_exit 0 flyrpc apps destroy "$app"; done
stop_node a
