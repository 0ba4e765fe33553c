#!/bin/bash
# Walks the table of app settings: each row through each entry point, for a program and for a Compose project.
# Labels: slow no-asan cost=120
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

needs skopeo curl buildah
export HOME=$tmp/home
mkdir -p "$HOME"

step "a host with a dashboard, and a registry"
free_port
image=127.0.0.1:$port/small:bare
python3 "$root/tests/e2e/lib/small_images.py" "$tmp/hub/oci" "$FLY_BIN/fly_responder"
python3 "$root/tests/e2e/lib/faulty_registry.py" "$tmp/hub" "$port" >"$tmp/registry.log" 2>&1 </dev/null &
wait_for 60 "the registry" curl -s -o /dev/null "http://127.0.0.1:$port/v2/"
free_port
dash_url=http://127.0.0.1:$port
start_node a --host --host-cores 8 --region SIN --http "127.0.0.1:$port" --launches-per-minute 1000
use a regions,launch,run,read,destroy,exec
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
wait_for 30 "the host" has_host

step "the rows"
expect_exit 0 fly_settings
cp "$out" "$tmp/rows.json"
FLYRPC_TIMEOUT=30s python3 "$root/tests/e2e/lib/walk_settings.py" "$tmp" "$image" "$dash_url" || fail "a row does not hold"

step "a Compose service sleeps, and a connection wakes it"
mkdir "$tmp/nap"
printf 'services:\n  web: {image: "%s", ports: ["80:8080"], x-flylight: {sleep: 1s}}\n  db: {image: "%s"}\n' \
    "$image" "$image" >"$tmp/nap/compose.yaml"
expect_exit 0 flyrpc deploy "$tmp/nap" --json
address=$(json_get .url)
sleeps() { flyrpc ps nap/web --json >"$out" 2>"$err" && jq -e '.[0].state == "sleeping"' "$out" >/dev/null; }
wait_for 60 "the service to sleep" sleeps
expect_exit 0 curl -sS --max-time 60 "$address"
expect_text "$out" ok

step "a service's option restarts only that service, stays, and overrides the file"
expect_exit 64 flyrpc apps set nap/db --sleep 5m
expect_text "$err" "which the service db does not have"
expect_exit 0 flyrpc apps set nap/db --stop-timeout 2s --json
expect_json '.started == 1'
expect_exit 0 flyrpc apps set nap --sleep off
expect_exit 0 flyrpc deploy "$tmp/nap" --json
expect_json '.started == 0'
expect_text "$err" "keeping --stop-timeout 2s for db"
expect_text "$err" "services.web.x-flylight.sleep: has no effect: --sleep overrides it"
expect_exit 0 flyrpc apps set nap/db --count 2
expect_exit 0 flyrpc apps set nap --link other
expect_exit 0 flyrpc apps set nap --unlink other
expect_exit 0 fly_release nap
expect_json '.processes | map([.record.count, .workload.links]) == [[1, null], [2, null]]'

step "a deploy keeps the volume and the port that apps set has added to a service, until apps set removes them"
expect_exit 0 flyrpc apps set nap/db --volume added:/srv --publish 18092:8080
expect_exit 0 flyrpc deploy "$tmp/nap" --json
expect_json '.started == 0'
expect_text "$err" "keeping --volume added:/srv for db"
expect_exit 0 fly_release nap
expect_json '.processes[1].workload | [.volumes[].name, .publish[].port] == ["added", 18092]'
expect_exit 0 flyrpc apps set nap/db --unmount added --unpublish 18092
expect_exit 0 flyrpc deploy "$tmp/nap"
expect_exit 0 fly_release nap
expect_json '.processes[1].workload | .volumes == null and .publish == null'

step "--private closes the ports of every process, and an error in a file is reported with its line"
mkdir "$tmp/shop"
printf '[build]\nimage = "%s"\n[processes]\nweb = "/bin/app"\nside = { image = "%s" }
[[services]]\nprocesses = ["side"]\ninternal_port = 8080\nports = [{ port = 18090 }]\n' "$image" "$image" \
    >"$tmp/shop/flylight.toml"
sed -i '1i publish = ["18091:8080"]\ndisk = "huge"' "$tmp/shop/flylight.toml"
printf '[http_service]\nprocesses = ["web"]\ninternal_port = 8080\n' >>"$tmp/shop/flylight.toml"
expect_exit 0 flyrpc deploy "$tmp/shop" --plan
expect_text "$err" "flylight.toml:2: disk is ignored: --disk: 'huge' is not a size"
sed -i 's/huge/30MB/' "$tmp/shop/flylight.toml"
expect_exit 0 flyrpc deploy "$tmp/shop" --disk 20MB
expect_text "$err" "flylight.toml:2: disk is ignored: an option overrides it"
expect_exit 0 fly_release shop
expect_json '[.processes[].record.publish[].port] == [18091, 18090]'
expect_exit 0 flyrpc apps set shop --private
expect_exit 0 fly_release shop
expect_json 'all(.processes[]; .record.publish == null and .workload.publish == null)'

step "apps set changes the command of an image, and the entry point of each process that runs it"
mkdir "$tmp/full"
printf 'entrypoint = "/bin/sh"\n[build]\nimage = "%s"\n[processes]\nweb = "one"\njobs = "two"\n' "${image%bare}full" \
    >"$tmp/full/flylight.toml"
runs() { expect_exit 0 fly_release "$1" && expect_json "[.processes[].workload.command] == $2"; }
expect_exit 0 flyrpc deploy "$tmp/full" --port 8080 --health tcp
expect_exit 0 flyrpc apps set full --entrypoint /bin/app
runs full '[["/bin/app", "one"], ["/bin/app", "two"]]'
expect_exit 0 flyrpc apps set full --unset entrypoint -- three
runs full '[["/bin/sh", "three"], ["/bin/sh", "two"]]'
expect_exit 0 flyrpc apps set full --unset command
expect_text "$err" "the change of command is recorded, but takes effect only with the next deploy of full"
runs full '[["/bin/sh", "three"], ["/bin/sh", "two"]]'
expect_exit 64 flyrpc apps set full --arch amd64 --process jobs
expect_exit 0 flyrpc apps set full --arch other
expect_text "$err" "the change of arch is recorded"

step "a flylight.toml with keys that mean nothing for its program still deploys, and apps set changes its command"
mkdir "$tmp/script"
printf 'runtime = "nodejs18"\nnetwork = "host"\nentrypoint = "run"\nfailover = 1\nworker = true\nhealth_retries = 3\n' \
    >"$tmp/script/flylight.toml"
expect_exit 0 flyrpc deploy "$tmp/script" --stop-timeout 1s -- sh -c 'echo first; exec sleep 1000'
for place in 1:\ runtime 2:\ network 3:\ entrypoint 4:\ failover 6:\ health_retries; do
    expect_text "$err" "flylight.toml:$place is ignored: "
done
expect_exit 64 flyrpc apps set script --build-target one
expect_exit 0 flyrpc apps set script -- sh -c 'echo second; exec sleep 1000'
has_printed() { flyrpc logs script >"$out" 2>"$err" && grep -q second "$out"; }
wait_for 60 "the new command" has_printed
