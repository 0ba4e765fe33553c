#!/bin/bash
# A day's work in the dashboard, in Chromium at 390 px and by keyboard: paste a Compose file with two nginx services,
# deploy a bad setting, find its errors in the chart and the log, and roll back. The script has its own network.
# Labels: slow cost=100 browser no-asan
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
http=127.0.0.1:$port
start_node a --host --host-cores 12 --region SIN --http "$http" --names "$at"
export DASH_URL=http://$http DASH_IMAGE=$git_host/nginx:1 DASH_NAMES=$at
use a regions,launch,run,read,destroy,watch,exec,admin
DASH_READER=$(flyrpc token create --state "$tmp/a/state" --subject eve --scope regions,read,watch)
export DASH_READER
mkdir "$tmp/path"
# shellcheck disable=SC2016
printf '#!/bin/sh\necho "$1"\n' >"$tmp/path/xdg-open"
chmod +x "$tmp/path/xdg-open"

step "in the browser"
PATH=$tmp/path:$PATH browse compose 1200
expect_exit 0 flyrpc apps destroy shop
stop_node a
