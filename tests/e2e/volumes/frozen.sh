#!/bin/bash
# While a volume is frozen, as in a backup's pause, only writes wait: the keeper serves its port, names and commands.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
[ -n "${FLY_ISOLATED:-}" ] || skip "needs tests/runner/isolate, which thaws the volume after a failure"

has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
probe_waits() { [[ $(ps -C flykeeper -o wchan:40=) == *rwsem* ]]; }
serves_order() { [ "$(curl -fsS -m 20 --noproxy '*' "$url/order" 2>"$err")" = 17 ]; }

cluster_init one --region SIN
use_edges regions,launch,run,read,destroy,watch,exec one
start_member one --host
wait_for 60 "the host" has_host
mkdir "$tmp/shop" "$tmp/volume"
# shellcheck disable=SC2016
echo 'web: exec python3 -m http.server -d /uploads $PORT' >"$tmp/shop/Procfile"
expect_exit 0 flyrpc deploy "$tmp/shop" --volume uploads:/uploads
expect_exit 0 flyrpc list --json
url=$(json_get '.[0].url | rtrimstr("/")')
expect_exit 0 mount -t ext4 -o errors=remount-ro "$(losetup -nO NAME -j "$tmp"/one/state/volumes/*/uploads/disk)" "$tmp/volume"
echo "$tmp/volume" >>"$tmp/mounts"

step "a sync makes the keeper probe the journal, and that probe waits for the thaw"
expect_exit 0 flyrpc exec shop -- sh -c 'echo 17 >/uploads/order && sync /uploads/order'
wait_for 60 "the replica's port" serves_order
echo 18 >"$tmp/volume/data/later"
expect_exit 0 fsfreeze --freeze "$tmp/volume"
wait_for 60 "the probe" probe_waits

step "requests, lookups and one-off commands go on"
serves_order || fail "the replica's port does not answer"
expect_exit 0 flyrpc exec shop -- getent hosts shop.internal
flyrpc run shop -- cat /uploads/order >"$tmp/read" 2>&1 </dev/null &
reader=$!
wait_for 60 "a one-off command to read the volume" grep -qx 17 "$tmp/read"

step "writes continue after the thaw"
expect_exit 0 fsfreeze --unfreeze "$tmp/volume"
wait "$reader" || fail "the one-off command failed: $(cat "$tmp/read")"
expect_exit 0 flyrpc exec shop -- sh -c 'echo 19 >/uploads/order && sync /uploads/order'
expect_exit 0 flyrpc logs shop
refuse_text "$out" read-only
