#!/bin/bash
# Nodes use host names and translated addresses, and `flynode join` names what keeps the cluster from reaching a machine.
# Labels: cost=30
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/hosts.sh"
. "$root/tests/e2e/lib/routers.sh"
needs /usr/sbin/dnsmasq script

declare -A starts
start() {
    service "$@"
    starts[$1]=$((${starts[$1]:-0} + 1))
    wait_for "$ready_s" "host $1 to serve" serves "$1" "${starts[$1]}"
}
# is_at NUMBER ADDRESS - as the laptop sees it
is_at() {
    at 5 flyrpc members --json >"$out" 2>"$err" &&
        jq -e "any(.[]; .name == \"host$1\" and .state == \"alive\" and .rpc == \"tls+tcp://$2:7401\")" "$out" >/dev/null
}
address() { ip -n "$(space "$1")" addr "$2" "$3/24" dev eth0; }
refused_join() {
    expect_exit 1 at "$1" flynode join "${@:2}" "$token"
    expect_text "$err" "node host1 cannot connect back"
    [ ! -e "$tmp/home$1/state/cluster.json" ] || fail "host $1 has joined"
}

hosts_up 5
behind_nat 1 forwards
behind_nat 2 forwards
behind_nat 3 masquerades
set_hosts_file "10.74.0.1 alpha.test" "10.74.0.201 many.test" "10.74.0.202 many.test" "127.0.1.1 host4"
replace_file /etc/host.conf "multi on"

step "the first node advertises a name whose address is on no interface"
expect_exit 64 at 1 flynode init --advertise many.test
expect_text "$err" "many.test has several addresses"
expect_exit 0 at 1 flynode init --advertise alpha.test --uses 3 --json
expect_json '.advertise == "10.74.0.1" and .rpc == "tls+tcp://10.74.0.1:7401"'
expect_text "$err" "10.74.0.1 is on no interface"
token=$(json_get .join_token)
invite=$(json_get .invite)
start 1
expect_exit 0 at 5 flyrpc login "$invite"
expect_exit 0 at 5 flyrpc members --addr alpha.test
expect_exit 0 at 1 flyrpc members

step "a machine behind a router is refused"
refused_join 3
expect_text "$err" "behind NAT: its address is 172.31.3.5, but host1 sees 10.74.0.3"
expect_text "$err" VPN

step "at a terminal, a machine behind a firewall is refused, and told which port is closed"
firewall 4 "udp dport 7400 reject"
expect_exit 1 at 4 script -eqc "flynode join $token" /dev/null
expect_text "$out" "node host1 cannot connect back to this machine at 10.74.0.4: 7400/udp (refused)"
expect_text "$out" "cause: a firewall"
refuse_text "$out" 7401/tcp
[ ! -e "$tmp/home4/state/cluster.json" ] || fail "host 4 has joined"

step "a machine that advertises the address of another is refused"
refused_join 4 --advertise 10.74.0.5
expect_text "$err" "--advertise 10.74.0.4"

step "a second cloud machine finds its own translated address"
expect_exit 0 at 2 flynode join --via alpha.test --json "$token"
expect_json '.advertise == "10.74.0.2"'
start 2
wait_for 60 "host 2" is_at 2 10.74.0.2

step "a machine's own name stands for its address, although /etc/hosts says 127.0.1.1"
expect_exit 0 at 4 flynode join --advertise host4 "$token"
expect_text "$err" "this machine's address 10.74.0.4"

step "that script was only warned, and opens its firewall afterwards"
expect_text "$err" "warning: node host1 cannot connect back"
firewall 4
start 4 --join alpha.test --join unknown.test
expect_text "$tmp/h4/log" "cannot resolve unknown.test"
wait_for 60 "host 4" is_at 4 10.74.0.4

step "the refusals have not used the token, and --no-start only warns"
expect_exit 0 at 3 flynode join --no-start --advertise 10.74.0.3 "$token"
expect_text "$err" "behind NAT"
expect_exit 77 at 5 flynode join "$token"

step "after a restart the node follows its name, for which DNS counts more than 127.0.1.1"
stop_node h4
address 4 add 10.74.0.44
nsenter --net="/run/netns/$(space 4)" dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts \
    --listen-address=127.0.0.1 --bind-interfaces --address=/host4/10.74.0.44 >"$tmp/dns.log" 2>&1 </dev/null &
dns=$!
wait_for 30 "the name server" grep -q started "$tmp/dns.log"
start 4
wait_for 60 "host 4 at its new address" is_at 4 10.74.0.44
kill "$dns"
wait "$dns"

step "a name that does not resolve keeps its last address"
stop_node h4
start 4
expect_text "$tmp/h4/log" "the address that the name had last"
wait_for 60 "host 4 at the same address" is_at 4 10.74.0.44

step "a name that has never resolved fails the start in a way that systemd repeats"
stop_node h4
expect_exit 1 at 4 flynode run --advertise unknown.test
expect_text "$err" "cannot resolve unknown.test"

step "a cloud machine gets a new public address, and its clients follow the name"
stop_node h2
stop_node h1
address "${router_of[1]}" del 10.74.0.1
address "${router_of[1]}" add 10.74.0.11
set_hosts_file "10.74.0.11 alpha.test"
start 1
wait_for 60 "host 1 at its new address" is_at 1 10.74.0.11
stop_node h1
