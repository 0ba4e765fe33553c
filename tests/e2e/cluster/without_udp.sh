#!/bin/bash
# A firewall on one host stops gossip's UDP in either direction, while TCP works. Every node stays alive, also through a
# restart, no replica moves, and `doctor` names the port. An edge that joins answers no request with 404.
# Labels: slow cost=80
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"

# firewall HOOK VERDICT - on host 3
firewall() {
    expect_exit 0 at 3 nft "add table inet wall; add chain inet wall $1 { type filter hook $1 priority 0; }
        add rule inet wall $1 udp dport 7400 $2"
}
doctor() { at 1 flyrpc doctor >"$out" 2>"$err" </dev/null; }
# udp_is_lost FROM TO
udp_is_lost() { ! doctor && grep -qF "TCP works from host$1 to host$2, but UDP to port 7400 does not" "$out"; }
udp_works() {
    doctor
    grep -q "all nodes are reachable" "$out" && ! grep -q "but UDP" "$out"
}
all_are_alive() {
    local i
    for i in 1 2 3; do
        fly members --addr "10.74.0.$i:7401" --json >"$out" 2>"$err" </dev/null &&
            jq -e 'map(select(.state == "alive")) | length == 3' "$out" >/dev/null || return
    done
}
replicas() { fly ps site --json | jq -c 'map(.id) | sort'; }
is_served() {
    local status
    status=$(at "$laptop" curl -s -m 5 -o /dev/null -w '%{http_code}' -H 'Host: site.example.org' http://10.74.0.4:7480/)
    [ "$status" != 404 ] || fail "the new edge does not know the app"
    [ "$status" = 200 ]
}

with_etcd
app_hosts_up 3
mkdir "$tmp/site"
echo hello >"$tmp/site/index.html"
expect_exit 0 fly deploy "$tmp/site"
expect_exit 0 fly scale site 3
expect_exit 0 at 1 flyrpc domains add site site.example.org --no-https
before=$(replicas)

step "host3 drops incoming UDP"
firewall input drop
wait_for 60 "doctor's finding" udp_is_lost 1 3
refuse_text "$out" "from host3 to host1"
wait_for 60 "all nodes to be alive" all_are_alive

step "it also drops outgoing UDP, and its node restarts"
firewall output drop
wait_for 60 "doctor's finding" udp_is_lost 3 1
kill -KILL "${node_pid[h3]}"
start_host 3
wait_for 60 "all nodes to be alive" all_are_alive

step "all nodes restart"
for i in 1 2 3; do
    kill -KILL "${node_pid[h$i]}"
    wait_for 60 "the node of host $i to exit" node_stopped "h$i"
done
for i in 3 1 2; do
    launch_host "$i"
done
wait_for 90 "all nodes to be alive" all_are_alive
wait_for 60 "doctor's finding" udp_is_lost 3 1

step "it rejects incoming UDP"
expect_exit 0 at 3 nft delete table inet wall
wait_for 60 "the end of the finding" udp_works
firewall input reject
wait_for 60 "doctor's finding" udp_is_lost 1 3
wait_for 60 "all nodes to be alive" all_are_alive
expect_equal "$(replicas)" "$before" "the replicas"
expect_exit 0 fly restart site --addr 10.74.0.3:7401
expect_exit 0 at 3 nft delete table inet wall

step "an edge joins"
expect_exit 0 at "$laptop" flynode join --host --region SIN "$join_token"
launch_host "$laptop"
wait_for 60 "the new edge to serve the app" is_served
