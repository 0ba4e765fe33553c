#!/bin/bash
# The proxy reaches a service that listens on IPv6 alone, although the router carries only IPv4.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"
[ -e /proc/net/if_inet6 ] || skip "needs IPv6"

mkdir "$tmp/app"
stack_hosts_up 1
image_begin box
cp "$FLY_BIN/fly_responder" "$tree/usr/bin/responder"
image_push example/box:1 --config.cmd responder
cat >"$tmp/app/compose.yaml" <<YAML
services:
  web:
    image: example/box:1
    environment: {IPV6_ONLY: "1"}
    ports: ["80:8080"]
  other:
    image: example/box:1
YAML
answers() { [ "$(stack_get app / 2>"$err")" = ok ]; }
sent_to_router() { at 1 ip -j -s link show flyproxy0 | jq '.[0].stats64.tx.packets'; }
# A probe of the agent takes fewer packets than ten requests.
answers_through_router() {
    local before
    before=$(sent_to_router)
    for _ in {1..10}; do answers || return; done
    [ "$(sent_to_router)" -ge $((before + 30)) ]
}
count_firewalls() {
    local pid
    for pid in $(jq .pid "$tmp"/home1/state/vms/*/state.json); do
        nsenter --target "$pid" --net nft list tables
    done | wc -l
}

step "requests arrive, and only that service gets firewall rules"
stack_deploy "$tmp/app"
wait_for 60 "answers through the router" answers_through_router
expect_equal "$(count_firewalls)" 1 "the number of services with rules"
