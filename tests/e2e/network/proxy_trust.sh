#!/bin/bash
# A host's proxy serves an edge until that edge is revoked, and no edge does without TLS while that proxy starts.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/proxy_app.sh"
[ -n "${FLY_ISOLATED:-}" ] || skip "it needs a mount namespace of its own"

# visit EDGE PATH
visit() { at "$laptop" curl -sSf -m 30 --connect-to "::10.74.0.$1:" "http://example.org/$2" >"$out" 2>"$err"; }
is_direct() { visit 2 side && jq -e '.["x-flylight-copy"] | contains(".9000")' "$out" >/dev/null; }
is_refused() { ! visit 2 "$1" && grep -q 'error: \(425\|503\)' "$err"; }
has_logged() { [ "$(grep -c "$2" "$tmp/h$1/log")" -ge "$3" ]; }
proxies() { pgrep -x haproxy | grep -xFf <(ip netns pids "$(space 1)"); }
has_no_proxy() { ! proxies >/dev/null; }

make_proxy_app shop example.org
app_hosts_up 2
expect_exit 0 fly deploy "$tmp/shop" --disk 20MB --machine host1
expect_exit 0 fly domains add shop example.org --no-https
expect_exit 0 fly domains add shop:9000 example.org/side
wait_for 60 "the route to use the host's proxy" is_direct

step "an edge waits for a proxy that starts slowly, as after a boot"
mkdir "$tmp/sbin"
cat >"$tmp/sbin/haproxy" <<EOF
#!/bin/sh
touch "$tmp/starting"
until [ -e "$tmp/start" ]; do sleep 0.1; done
exec /usr/sbin/haproxy "\$@"
EOF
chmod +x "$tmp/sbin/haproxy"
stop_node h1
proxies | xargs kill -KILL
wait_for 30 "the proxy to exit" has_no_proxy
expect_exit 0 mount --bind "$tmp/sbin" /usr/local/sbin
start_host 1
wait_for 60 "the proxy to begin" test -e "$tmp/starting"
wait_for 60 "the edge to see the host" has_logged 2 "member node=host1 state=alive" 2
for _ in 1 2 3; do
    ! visit 2 web || fail "the edge has reached the replica without the host's proxy"
    sleep 0.5
done
touch "$tmp/start"
wait_for 60 "the route to use the host's proxy" is_direct
wait_for 60 "the web port" visit 2 web

step "a restarted host still serves an edge whose node is down"
edge_id=$(sed -n 's/.* member node=host2 .* id=//p' "$tmp/h1/log" | tail -n 1)
stop_node h2
stop_node h1
touch "$tmp/restarted"
start_host 1
wait_for 60 "the host's new map" test "$tmp/home1/state/names/replicas.map" -nt "$tmp/restarted"
wait_for 60 "the new proxy" has_logged 1 names.serving 3
expect_exit 0 visit 2 '{web,side}'

step "but no longer once that edge is revoked"
expect_exit 0 at 1 flyrpc members revoke "$edge_id" --force
wait_for 60 "the refusal" is_refused side
is_refused web || fail "the revoked edge still reaches the web port"
wait_for 60 "the host's own edge" visit 1 side
