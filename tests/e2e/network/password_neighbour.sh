#!/bin/bash
# A node that runs as root does not mistake another user's VM, whose slirp4netns is root too, for its proxy.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"

# gets STATUS - from the neighbour, at the app's host port
gets() {
    FLYRPC_TOKEN=$eve run flyrpc exec neighbour -- curl -qs -m 10 -o /dev/null -w '%{http_code}' "http://$address/"
    [ "$(cat "$out")" = "$1" ]
}
is_closed() { flyrpc apps show shop --json | jq -e '.audiences[] | select(.kind == "host_port").audience == "nobody"' >/dev/null; }
serves() { curl -qsf -m 20 --noproxy '*' -o /dev/null --connect-to ":80:$at" -u admin:open-sesame http://shop.example.org/; }

ip address add 10.77.0.1/32 dev lo
cluster_init one --region SIN --advertise 10.77.0.1 --rpc 0.0.0.0:7401
start_member one --host --names "$at" --rpc "0.0.0.0:${node_port[one]}" --gossip "0.0.0.0:${node_gossip[one]}" \
    --pub "0.0.0.0:${node_pub[one]}"
use_edges regions,launch,run,exec,read,destroy,watch,admin one
export FLYRPC_ADDR=tls+tcp://10.77.0.1:${node_port[one]} FLYRPC_CA=$tmp/one/state/tls-ca.pem
eve=$(flyrpc token create --sub eve --scope regions,launch,run,exec,read)
mkdir "$tmp/site"
echo one >"$tmp/site/index.html"
expect_exit 0 flyrpc deploy "$tmp/site" --disk 20MB --name shop --network relayed
FLYRPC_TOKEN=$eve expect_exit 0 flyrpc launch --region SIN --cores 0.1 --memory 100MB --name neighbour --wait -- sleep 1000
expect_exit 0 flyrpc apps show shop --json
address=$(json_get '.audiences[] | select(.kind == "host_port").address')
[[ $address == 10.77.0.1:* ]] || fail "the host port is at $address"
wait_for 30 "the open host port" gets 200

echo open-sesame | flyrpc domains add shop shop.example.org --no-https --password >"$out" 2>"$err" || fail "no password"
wait_for 30 "the host port to close" is_closed
gets 000 || fail "the neighbour got the status $(cat "$out") without the password"
wait_for 30 "the domain" serves
