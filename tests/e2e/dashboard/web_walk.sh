#!/bin/bash
# A seeded random walk over an app's page in Chromium: tabs, history, reloads, edits, good and failed deploys, sharing,
# and its database. DASH_SEED and DASH_STEPS choose another walk. The script has its own network.
# Labels: long
# shellcheck disable=SC2154
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net --mount true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net --mount bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"
. "$root/tests/e2e/lib/git_server.sh"
[ -n "${FLY_OWN_NET:-}" ] || skip "needs a network of its own"
. "$root/tests/e2e/lib/database_images.sh"
needs redis-cli redis-check-rdb
base_tree "$tmp/image" /usr/bin/{printenv,redis-cli,redis-check-rdb}
mv "$tmp"/image/usr/bin/redis-{check-rdb,server}
DASH_REDIS_VERSION=$(redis-cli --version | cut -d' ' -f2)
export DASH_REDIS_VERSION image_config="\"WorkingDir\":\"/data\",\"Env\":[\"REDIS_VERSION=$DASH_REDIS_VERSION\"]"
. "$root/tests/e2e/lib/nginx_image.sh"

step "a node with the dashboard"
free_port
export DASH_URL=http://127.0.0.1:$port
start_node a --host --region SIN --http "${DASH_URL#http://}" --names "$at" --launches-per-minute 1000
use a regions,launch,run,read,destroy,watch,exec
export DASH_TOKEN=$FLYRPC_TOKEN
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.programs)' >/dev/null; }
wait_for 30 "the host" has_host
DASH_BOB=$(flyrpc token create --state "$tmp/a/state" --subject bob --scope regions,launch,run,read,destroy,watch --ttl 48h)
DASH_ADMIN=$(token_of a regions,read,run,watch,admin)
export DASH_BOB DASH_ADMIN
FLYRPC_TOKEN=$DASH_BOB expect_exit 0 flyrpc apps

export DASH_SEED=${DASH_SEED:-$default_seed} DASH_STEPS=${DASH_STEPS:-34}
step "a random walk of $DASH_STEPS steps, with the seed $DASH_SEED"
mkdir "$tmp/walk"
cat >"$tmp/walk/compose.yaml" <<YAML
name: walk
services:
  web:
    image: $git_host/nginx:1
    command: [/bin/sh, /start]
    restart: always
    volumes: ["./walk.conf:/walk.conf:ro", "./start:/start:ro"]
    environment:
      WORD: first
YAML
echo 'daemon off; pid /tmp/pid; events {}' >"$tmp/walk/walk.conf"
cat >"$tmp/walk/start" <<'SH'
[ -n "$BROKEN" ] || exec /nginx -e stderr -c /walk.conf
printf 'Traceback of process %s:\n  in /start\nError: %s\n' $$ "$BROKEN" >&2
exit 1
SH
expect_exit 0 flyrpc deploy "$tmp/walk" --min-uptime 1s
expect_exit 0 flyrpc add redis --to walk --image "$git_host/nginx:1"
browse walk 1200
expect_exit 0 flyrpc apps destroy walk --with-databases
stop_node a
