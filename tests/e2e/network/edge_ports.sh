#!/bin/bash
# An app is degraded while its edge cannot listen on a published port. An edge without the role peer serves the stable
# and published ports of a replica on another host.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"
needs /usr/bin/node curl

client() { timeout 20 python3 "$root/tests/e2e/lib/ports_client.py" "$@"; }
sees() { client "$1" 127.0.0.1 "$published" 2>"$err" | grep >/dev/null v1; }
app_is() { flyrpc apps show shop --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null; }

mkdir "$tmp/shop"
cp "$root/tests/e2e/lib/ports_app.js" "$tmp/shop/server.js"
cluster_init a --region SIN
start_member a --host
use_edges regions,launch,run,read,admin a
wait_for 60 "the host" sh -c 'flyrpc machines --json | jq -e "any(.programs)" >/dev/null'
free_port
published=$port
expect_exit 0 flyrpc deploy "$tmp/shop" --disk 20MB --port 8080 --env TEXT=v1 \
    --publish "$published:7000" --publish "$published:7000/udp"

step "another program takes the port while the node is down"
stop_node a
python3 "$root/tests/e2e/lib/ports_client.py" occupy 127.0.0.1 "$published" tcp >"$tmp/occupied" &
occupier=$!
wait_for 30 "the other program" test -s "$tmp/occupied"
start_member a --host
wait_for 60 "the finding" app_is '.state == "degraded" and .health == "degraded" and .problems[0].kind == "path"'
expect_exit 1 flyrpc doctor
expect_text "$out" "shop: edge a cannot serve port $published: another program"
kill "$occupier"
wait_for 60 "the recovery" app_is '.health == "healthy"'

step "the only edge is not a peer"
cluster_join e --roles edge
stop_node a
start_member a --host --roles peer
start_member e --roles edge --names "$at"
use_edges regions,launch,run,read,admin e
for protocol in tcp udp; do
    wait_for 60 "the published $protocol port" sees "$protocol"
done
wait_for 60 "a healthy app" app_is '.health == "healthy"'
expect_exit 0 curl -sSf -m 20 "$(json_get .port_url)"
expect_text "$out" v1
