#!/bin/bash
# Services with `network_mode: service:` run in one network namespace, on the machine that one of them names.
# Labels: slow no-asan
# shellcheck disable=SC2016,SC2317
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"

mkdir "$tmp/app"
stack_hosts_up 2
image_begin box
image_add /usr/bin/{bash,readlink}
cp "$FLY_BIN/fly_responder" "$tree/usr/bin/responder"
image_push example/box:1 --config.cmd responder
expect_exit 0 fly machines --json
first=$(json_get '.[].name | select(startswith("host1"))')
second=$(json_get '.[].name | select(startswith("host2"))')

# describe MACHINE VERSION - `web` serves the port of `vpn`, and waits for its health
describe() {
    cat >"$tmp/app/compose.yaml" <<YAML
services:
  vpn:
    image: example/box:1
    environment: {PORT: 9000, VERSION: "$2"}
    ports: ["80:8080"]
    healthcheck: {test: "true", interval: 1s}
    restart: always
    x-flylight: {machine: $1}
  web:
    image: example/box:1
    network_mode: service:vpn
    depends_on: {vpn: {condition: service_healthy}}
  other:
    image: example/box:1
    networks: {default: {ipv4_address: 172.30.0.5}}
YAML
}
inside() { fly exec "app/$1" -- bash -c "$2" 2>"$err" </dev/null; }
shares() {
    local own
    own=$(inside web 'readlink /proc/self/ns/{net,user}') &&
        [ "$own" = "$(inside vpn 'readlink /proc/self/ns/{net,user}')" ] &&
        [ "$(stack_get app / 2>"$err")" = ok ]
}
connects() { inside "$1" "exec 3<>/dev/tcp/$2/$3"; }

step "a machine that does not exist is refused"
describe nowhere 1
run fly deploy "$tmp/app"
[ "$code" -ne 0 ] || fail "the deploy ignored the machine"
expect_text "$err" "vpn must run on machine nowhere, which is not an available host"

step "both services have one localhost, and the names and ports of the owner"
describe "$second" 1
stack_deploy "$tmp/app"
expect_text "$err" "nothing else in the project mentions 172.30.0.5"
stack_runs_on app web 2
wait_for 60 "the shared network" shares
wait_for 60 "web to reach vpn" connects web 127.0.0.1 9000
wait_for 60 "web to reach other" connects web other 8080
wait_for 60 "other to reach web" connects other vpn 8080
expect_exit 0 fly run app/web -- bash -c 'exec 3<>/dev/tcp/127.0.0.1/9000 && echo "$FLY_MACHINE"'
expect_text "$out" "$second"
expect_exit 64 fly scale app vpn=2

step "the other service follows a crash of the owner into its new network"
before=$(inside web 'echo $$ >/dev/shm/mark; cat /dev/shm/mark')
[ -n "$before" ] || fail "cannot mark the program's run"
run inside vpn 'kill 1'
has_restarted() { inside web '[ ! -e /dev/shm/mark ]' && shares; }
wait_for 60 "web to restart" has_restarted

step "a drain leaves both, and says why"
expect_exit 0 fly apps show app
expect_text "$out" "vpn runs only on $second"
expect_exit 2 at 1 flyrpc drain "$second"
expect_text "$out" "vpn must run on machine $second"
expect_text "$out" "web shares its network"

step "another machine moves both"
describe "$first" 2
stack_deploy "$tmp/app"
stack_runs_on app web 1
wait_for 60 "the shared network" shares
