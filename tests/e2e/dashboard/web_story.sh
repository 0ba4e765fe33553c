#!/bin/bash
# The dashboard tells of apps in their users' terms, and shows allocations in colour. With SHOTS, pictures go there.
# Labels: slow browser no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/run.sh"

call_s=$((10 * call_s))
has_host() { flyrpc machines --json 2>/dev/null </dev/null | jq -e 'any(.programs)' >/dev/null; }

step "an app with a rollback and a failed release"
{ head -n 1 "$root/data/machines.csv"; grep -m 2 '^sin-' "$root/data/machines.csv"; } >"$tmp/machines.csv"
free_port
export DASH_URL=http://127.0.0.1:$port
FLY_MACHINES=$tmp/machines.csv start_node a --host --host-cores 8 --region SIN --http "${DASH_URL#http://}"
use a regions,launch,run,read,destroy,watch,exec
export DASH_TOKEN=$FLYRPC_TOKEN
wait_for 60 "the host" has_host
mkdir "$tmp/shop"
printf 'worker: sh work.sh\nmailer: sleep 100000\n' >"$tmp/shop/Procfile"
cat >"$tmp/shop/work.sh" <<'SH'
[ -z "$BROKEN" ] && exec sleep 100000
echo "Cannot find module 'cart'"
seq -f '    at frame %g' 20
exit 1
SH
expect_exit 0 flyrpc deploy "$tmp/shop" --memory 64MB --stop-signal KILL
echo '# a change' >>"$tmp/shop/work.sh"
expect_exit 0 flyrpc deploy "$tmp/shop"
expect_exit 0 flyrpc rollback shop
expect_exit 1 flyrpc env set shop BROKEN=1

step "in the browser"
browse story 1200
expect_exit 0 flyrpc apps destroy shop
stop_node a
