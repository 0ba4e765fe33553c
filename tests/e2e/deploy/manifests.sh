#!/bin/bash
# Every setting of a manifest changes the plan, or is named with its file and line.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

export FLYRPC_ADDR=ipc://$tmp/no-cluster
own=$root/tests/vectors/manifests
public=${FLY_MANIFESTS:-$root/../shared/data/manifests}
plan() { expect_exit 0 flyrpc deploy --plan --json "$@"; }
noted() { expect_json "any(.notes[]; contains(\"$1\"))"; }

step "each setting is changed in turn"
changes=0
for app in "$own"/* "$public"/*; do
    [ -d "$app" ] || continue
    call_s=300 expect_exit 0 python3 "$root/tests/e2e/lib/manifest_changes.py" "$app"
    changes=$((changes + $(cat "$out")))
done
echo "$script: $changes changes"
[ "$changes" -gt 400 ] || fail "too few settings were found"

step "values arrive as they are written"
cp -r "$own/full" "$own/own" "$tmp"
echo 'FROM scratch' >"$tmp/full/Dockerfile"
plan "$tmp/full"
expect_json '.file_settings.env == {"API_VERSION": "3.10", "DEBUG": "false"}'
expect_json '.build_args == {"NODE_VERSION": "20.10"}'
expect_json '.file_settings.cron.archive == "0 0 1 1 *\n./archive"'
expect_json '.cores == 2 and .memory_bytes == 4000000000 and .health == "/up" and .count == 2'
expect_json '.processes[0] | .memory_bytes == 256000000 and .mounts == ["scratch:/scratch:3gb"]'

step "a setting that takes effect is not reported"
expect_json '[.notes[] | capture("^fly.toml:(?<line>[0-9]+):").line | tonumber] | sort ==
    [5, 6, 17, 21, 27, 36, 42, 55, 56, 60, 61, 69, 75, 81, 90]'

step "[env] supplies the port, and holds long values"
printf 'LONG = "%05000d"\n' 0 >>"$tmp/own/flylight.toml"
plan "$tmp/own"
expect_json '.port == 5000 and (.file_settings.env.LONG | length) == 5000'

step "an option that overrides a setting names it"
plan "$tmp/full" --port 81 --count 3 --memory 1GB --stop-signal TERM
noted "fly.toml:3: kill_signal is ignored: --stop-signal overrides it"
noted "fly.toml:34: internal_port is ignored: --port overrides it"
noted "fly.toml:39: min_machines_running is ignored: --count overrides it"
noted "fly.toml:64: size is ignored: --memory overrides it"
