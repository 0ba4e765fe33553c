#!/bin/bash
# The floating address stays with one edge, and moves when that edge's cable is cut or its node is killed. The edges
# never take it from another device.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/floating.sh"
needs /usr/sbin/dnsmasq dig python3

# held_only_by PATTERN - sets `holder`
held_only_by() {
    holder=$(floating_holders 1 2)
    [[ $holder =~ ^$1$ ]] && [ "$(floating_page shop 2)" = open ]
}
# Each edge has then had time to take the address twice.
has_probed() { [ "$(at "$laptop" nft list counter arp watch probes | awk '$1 == "packets" { print $2 }')" -ge 32 ]; }
# resolves OPTION - at the floating address
resolves() { [ "$(at "$laptop" dig +short +time=1 +tries=1 "$1" "@$floating" nas.test)" = 192.0.2.9 ]; }

app_hosts_up 2
mkdir "$tmp/shop"
echo open >"$tmp/shop/index.html"
expect_exit 0 fly deploy "$tmp/shop" --count 2

step "unusable addresses are refused"
kill -TERM "${node_pid[h2]}"
wait_for 60 "the node to exit" node_stopped h2
while read -r address words; do
    expect_exit 1 at 2 flynode run --floating-address "$address"
    expect_text "$err" "$words"
done <<END
10.74.0.50/24 must be an IPv4 address
10.75.0.50 in the subnet of eth0
10.74.0.255 in the subnet of eth0
10.74.0.2 eth0 already has it
END
expect_exit 1 at 2 flynode run --floating-address "$floating" --names 127.0.0.1
expect_text "$err" "listens on all addresses"
start_host 2

step "another device keeps the address"
ip -n "$(space "$laptop")" address add "$floating/24" dev eth0
use_floating_address 1
use_floating_address 2
expect_exit 0 at "$laptop" nft "add table arp watch; add counter arp watch probes;
    add chain arp watch in { type filter hook input priority 0; };
    add rule arp watch in arp daddr ip $floating counter name probes"
wait_for 60 "the probes of the edges" has_probed
refuse_text "$tmp/h1/log" floating.taken
refuse_text "$tmp/h2/log" floating.taken
ip -n "$(space "$laptop")" address del "$floating/24" dev eth0
wait_for 60 "one holder" held_only_by '[12]'

step "a published port works there beside a local resolver, such as systemd-resolved"
for host in 1 2; do
    for protocol in udp tcp; do
        nsenter --net="/run/netns/$(space "$host")" python3 "$root/tests/e2e/lib/ports_client.py" occupy 127.0.0.53 53 \
            "$protocol" >"$tmp/occupied-$host-$protocol" &
        disown
        wait_for 30 "the local resolver" test -s "$tmp/occupied-$host-$protocol"
    done
done
mkdir "$tmp/dns"
echo 'web: /usr/sbin/dnsmasq --no-daemon --no-resolv --no-hosts --address=/nas.test/192.0.2.9' >"$tmp/dns/Procfile"
expect_exit 0 fly deploy "$tmp/dns" --count 2 --port 53 --publish 53:53/udp --publish 53:53
wait_for 60 "an answer over UDP" resolves +notcp
wait_for 60 "an answer over TCP" resolves +tcp
wait_for 60 "one holder" held_only_by '[12]'

step "a cut cable"
first=$holder
second=$((3 - first))
cut "$first"
wait_for 60 "the address to move" held_only_by "$second"
wait_for 60 "the published port to move" resolves +notcp
mend "$first"

step "a killed node"
kill -KILL "${node_pid[h$second]}"
wait_for 60 "the address to move back" held_only_by "$first"
