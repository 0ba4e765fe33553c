#!/bin/bash
# A health path is checked at the port that Flylight has found, unless the user has chosen one. A failure names the
# program's port.
# Labels: slow no-asan
# shellcheck disable=SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

quick=(--min-uptime 1s --stop-timeout 1s)
cluster_init one --region SIN
start_member one --host --host-cores 8
use_edges regions,launch,run,read,destroy,exec,watch one
cd "$tmp" || exit
mkdir shop
echo 'web: sh serve' >shop/Procfile
echo up >shop/up
cat >shop/serve <<'SH'
mkdir /tmp/metrics && echo other | tee /tmp/metrics/up >/tmp/metrics/missing
(sleep 3 && exec python3 -m http.server -d /tmp/metrics 9090) &
exec python3 -m http.server 3000
SH

# page_is APP TEXT
page_is() {
    expect_exit 0 flyrpc list --name "$1" --json
    [ "$(curl -fsS "$(json_get 'max_by(.created_at).url')/up" 2>"$err")" = "$2" ]
}
answers_up() { page_is "$1" up || fail "the page of $1 is not the program's"; }
searches() {
    expect_exit 0 fly_release "$1"
    expect_json "(.processes[0].workload | has(\"finds_port\")) == $2"
}

step "a path keeps the port of a live app, also through later changes"
expect_exit 0 flyrpc deploy shop "${quick[@]}"
expect_exit 0 flyrpc apps set shop --health /up
expect_exit 0 flyrpc env set shop COLOR=teal
answers_up shop

step "another server of the program does not answer for it"
expect_exit 1 flyrpc apps set shop --health /missing --timeout 12s
expect_text "$err" 'health check on port 3000/missing returned'

step "a first deploy finds the port too"
expect_exit 0 flyrpc deploy shop --name first --health /up "${quick[@]}"
answers_up first

step "a chosen port holds, and the failure advises the program's"
expect_exit 1 flyrpc deploy shop --name chosen --health /up --port 8080 --timeout 12s "${quick[@]}"
expect_text "$err" "listens on port 3000, not on 8080: deploy it with --port 3000"

step "requests move to \$PORT when a slow program gets there after its server for metrics"
cat >shop/serve <<'SH'
mkdir /tmp/metrics && echo other >/tmp/metrics/up
python3 -m http.server -d /tmp/metrics 9090 &
until [ -n "$READY" ] || [ -e /tmp/ready ]; do sleep 0.1; done
exec python3 -m http.server "$PORT"
SH
expect_exit 0 flyrpc deploy shop --name slow --health /up --health-interval 1s "${quick[@]}"
searches slow true
expect_exit 0 flyrpc exec slow -- touch /tmp/ready
wait_for 30 "the program's page" page_is slow up

step "an app whose path has passed at its port gets no search, as after an upgrade"
expect_exit 0 flyrpc deploy shop --name old --health /up --port 8080 --env READY=1 "${quick[@]}"
expect_exit 0 flyrpc deploy shop --name old --unset port --env READY=1
searches old false
stop_node one
