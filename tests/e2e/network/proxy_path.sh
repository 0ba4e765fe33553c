#!/bin/bash
# The proxy reaches a routed replica's ports through the router, and nobody else does. Without that path, it falls back
# to the keeper and the node. Root only.
# Labels: slow no-asan cost=30
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"
[ -n "${FLY_ISOLATED:-}" ] || skip "needs a network namespace of its own"
needs nft setpriv

# It answers with its port and its caller's address. Port 9001 listens only on localhost.
mkdir "$tmp/shop"
cat >"$tmp/shop/serve.py" <<'PY'
import http.server, threading, time
class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_): pass
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"{self.server.server_port} {self.client_address[0]}".encode())
        if self.path == "/slow":
            time.sleep(3)
            self.wfile.write(b" the end")
for at in ("", 9000), ("127.0.0.1", 9001), ("", 50051), ("", 8080):
    threading.Thread(target=http.server.ThreadingHTTPServer(at, Handler).serve_forever).start()
PY
echo 'web: python3 serve.py' >"$tmp/shop/Procfile"

start() { start_member one --host --host-cores 8 --names "$at"; }
deploy() { expect_exit 0 flyrpc deploy "$tmp/shop" --memory 100MB --disk 10MB --port 8080 "$@"; }
# servers - the addresses to which HAProxy sends requests for apps
servers() { tell one "show servers state" | awk '$2 ~ /^b[0-9]+$/ && $6 != 0 { print $5 }' | sort -u; }
uses_router() { [[ $(servers) =~ ^247\.0\.[0-9.]+$ ]]; }
avoids_router() { [[ $(servers) == *127.0.0.2* && $(servers) != *247.* ]]; }
# expect_ports HIGH-PORT-CALLER - each route answers at once
expect_ports() {
    comes_to shop.localhost "8080 10.0.3.2" || fail "the web port does not answer"
    comes_to p9000.example.org "9000 10.0.3.2" || fail "the second port does not answer"
    comes_to p9001.example.org "9001 10.0.3.2" || fail "the port on localhost does not answer"
    comes_to p50051.example.org "50051 $1" || fail "the high port does not answer"
}
# knock WRAPPER... - at port 9000 of the replica, with the options in `more`
knock() { "$@" curl -sf --noproxy '*' -m 2 "${more[@]}" "http://$replica:9000/" >"$out" 2>"$err"; }

step "routes lead to any port through the router"
cluster_init one --region SIN
start
use_edges regions,launch,run,read,destroy,exec,watch one
deploy
for number in 9000 9001 50051; do
    expect_exit 0 flyrpc domains add "shop/web:$number" "p$number.example.org" --no-https
done
wait_for 60 "the last route" answers p50051.example.org 200
wait_for 60 "the router's path" uses_router
expect_ports 172.23.255.254
expect_equal "$(ip -o address show flyproxy0)" "" "the addresses of the device"

step "other users and replicas cannot take that path"
replica=$(servers) more=(--interface 247.255.0.2)
knock env || fail "the proxy's user cannot connect"
! knock setpriv --reuid 65534 --regid 65534 --clear-groups || fail "another user has connected"
more=()
ip address add 192.0.2.1/32 dev lo
! knock env || fail "another source has connected"
! knock nsenter --net --target "$(cat "$tmp"/one/state/vms/*/bundle/pid)" || fail "a replica has connected"

step "requests do not need the node"
kill -KILL "${node_pid[one]}"
wait_for 60 "the node to end" node_stopped one
expect_ports 172.23.255.254
start
wait_for 60 "another HAProxy" eval '[ "$(grep -c names.serving "$tmp/one/log")" -eq 2 ]'
wait_for 60 "the router's path" uses_router

step "a restart waits for a response that pauses, while another replica serves"
expect_exit 0 flyrpc scale shop 2
has_two_servers() { [ "$(servers | grep -c '^247')" = 2 ]; }
wait_for 60 "both replicas in the proxy" has_two_servers
requests=()
for n in 1 2 3 4; do
    curl -sSN -m 60 -H "Host: shop.localhost" "http://$at/slow" >"$tmp/slow$n" &
    requests[n]=$!
    wait_for 30 "the slow response to begin" test -s "$tmp/slow$n"
done
expect_exit 0 flyrpc restart shop
for n in 1 2 3 4; do
    wait "${requests[n]}" || fail "the restart broke a request"
    expect_text "$tmp/slow$n" "the end"
done
expect_exit 0 flyrpc scale shop 1

step "a stop without a successor waits for a response that pauses"
curl -sSN -m 60 -H "Host: shop.localhost" "http://$at/slow" >"$tmp/slow" &
request=$!
wait_for 30 "the slow response to begin" test -s "$tmp/slow"
expect_exit 0 flyrpc stop shop --wait
wait "$request" || fail "the stop broke a request"
expect_text "$tmp/slow" "the end"
expect_exit 0 flyrpc start shop

step "a request wakes the replica"
deploy --sleep 1s
is_asleep() { flyrpc apps show shop --json >"$out" </dev/null && jq -e '.sleeping == 1' "$out" >/dev/null; }
wait_for 60 "the replica to sleep" is_asleep
wait_for 60 "the router's path" uses_router
expect_ports 172.23.255.254

step "behind a firewall that blocks the path, requests take the keeper and wait for the node"
nft 'table inet own { chain output { type filter hook output priority 0; policy drop; oifname lo accept; }; }'
wait_for 60 "the other path" avoids_router
expect_text "$tmp/one/log" network.proxy_relayed
doctor_names_it() { [[ $(flyrpc doctor 2>&1 </dev/null) == *"take a slower path: a firewall"* ]]; }
wait_for 60 "doctor's warning" doctor_names_it
expect_ports 10.0.3.2
kill -KILL "${node_pid[one]}"
wait_for 60 "the node to end" node_stopped one
curl -sSf -m 120 -H "Host: p9000.example.org" "http://$at/" >"$tmp/waited" &
request=$!
is_waiting() { tell one "show stat node 1 -1" | awk -F, '$1 == "node" && $5 > 0 { found = 1 } END { exit !found }'; }
wait_for 30 "the request to wait" is_waiting
start
wait "$request" || fail "the restart of the node broke a request"
expect_text "$tmp/waited" "9000 10.0.3.2"
nft delete table inet own
wait_for 60 "the router's path" uses_router
expect_ports 172.23.255.254
stop_node one
