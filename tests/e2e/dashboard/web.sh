#!/bin/bash
# The dashboard in Debian's Chromium over a real node, by the keyboard alone: sign in, select a
# region, launch, see cell and card change, see the same event in `flyrpc watch`, destroy; axe.
# dashboard/web.sh [--long]: with it every view in both themes and sizes, and the pictures in build/shots.
# Labels: slow cost=200 browser no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

. "$root/tests/e2e/lib/web.sh"

step "a node with the dashboard"
free_port
http=$port
mkdir "$tmp/release"
(cd "$tmp/release" && umask 022 && echo client >flyrpc-linux-amd64 && sha256sum flyrpc-linux-amd64 >SHA256SUMS)
start_node a --http "127.0.0.1:$http" --launches-per-minute 1000 --release-dir "$tmp/release"
use a regions,launch,read,destroy,watch
export DASH_URL=http://127.0.0.1:$http DASH_TOKEN=$FLYRPC_TOKEN
DASH_READ_TOKEN=$(token_of a regions,read) || fail "no token for read"
export DASH_READ_TOKEN

step "everything by the keyboard"
export DASH_WATCH=$tmp/watch.json
expect_exit 0 flyrpc rpc call --json fly.v1.Edge/Events # the watch may connect after the first launch
cursor=$(json_get .cursor)
flyrpc watch --json --since "$cursor" >"$DASH_WATCH" 2>"$tmp/watch.err" </dev/null &
browse dash 1200

step "every view at 200 %, how a machine is added, and who one is"
use a admin,regions,read,launch,destroy,watch
DASH_INVITE=$(flyrpc invite ada 2>"$err") || fail "no invite"
export DASH_INVITE
browse views 1200

if [ "${1:-}" = --long ]; then
    step "every view, in both themes and sizes"
    export SHOTS=${SHOTS:-$root/build/shots}
    browse shots 1200
fi
