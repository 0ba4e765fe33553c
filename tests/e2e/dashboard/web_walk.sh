#!/bin/bash
# A seeded random walk over an app's page in Chromium: tabs, history, reloads, edits and deploys. DASH_SEED and DASH_STEPS
# choose another walk. The script has its own network.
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
. "$root/tests/e2e/lib/nginx_image.sh"

step "a node with the dashboard"
free_port
export DASH_URL=http://127.0.0.1:$port
start_node a --host --region SIN --http "${DASH_URL#http://}" --names "$at" --launches-per-minute 1000
use a regions,launch,run,read,destroy,watch,exec
export DASH_TOKEN=$FLYRPC_TOKEN
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.programs)' >/dev/null; }
wait_for 30 "the host" has_host

export DASH_SEED=${DASH_SEED:-$default_seed} DASH_STEPS=${DASH_STEPS:-24}
step "a random walk of $DASH_STEPS steps, with the seed $DASH_SEED"
mkdir "$tmp/walk"
cat >"$tmp/walk/compose.yaml" <<YAML
name: walk
services:
  web:
    image: $git_host/nginx:1
    command: [/nginx, -e, stderr, -c, /walk.conf]
    volumes: ["./walk.conf:/walk.conf:ro"]
    environment:
      WORD: first
YAML
echo 'daemon off; pid /tmp/pid; events {}' >"$tmp/walk/walk.conf"
expect_exit 0 flyrpc deploy "$tmp/walk" --min-uptime 1s
browse walk 1200
expect_exit 0 flyrpc apps destroy walk
stop_node a
