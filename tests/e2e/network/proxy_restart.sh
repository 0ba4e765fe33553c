#!/bin/bash
# While a host's node restarts, another edge keeps using that host's proxy, and a sticky visitor keeps its replica.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/proxy_app.sh"

visit() { at "$laptop" curl -sSf -m 30 --connect-to ::10.74.0.2: "http://example.org/$1"; }
is_direct() { visit side | jq -e '.["x-flylight-copy"] | contains(".9000")' >/dev/null; }
has_visits() { [ "$(grep -o '"vm"' "$tmp/visits" | wc -l)" -ge "$1" ]; }
has_proxy_again() { [ "$(grep -c names.serving "$tmp/h1/log")" -ge 2 ]; }

make_proxy_app shop example.org
app_hosts_up 2
expect_exit 0 fly deploy "$tmp/shop" --disk 20MB --machine host1 --count 2 --sticky
expect_exit 0 fly domains add shop example.org --no-https
expect_exit 0 fly domains add shop:9000 example.org/side
wait_for 60 "the route to use the host's proxy" is_direct

stop_node h1
: >"$tmp/visits"
while [ ! -e "$tmp/enough" ]; do visit '{web,side}' || exit; done >>"$tmp/visits" &
visitor=$!
wait_for 30 "the first visits" has_visits 2
start_host 1
wait_for 60 "the new proxy" has_proxy_again
touch "$tmp/enough"
wait "$visitor" || fail "a request has failed"
# Another way to a replica, such as its unencrypted host port, is another server of the edge.
expect_exit 0 jq -sc 'map([.url, .vm, .["x-flylight-copy"]]) | unique' "$tmp/visits"
expect_json 'length == 2'
