#!/bin/bash
# A VM resolves names as its host does, and reaches the host's networks. The name servers are dnsmasq, in this script's
# own network and mount namespaces.
# shellcheck disable=SC2016
! unshare --mount true 2>/dev/null || [ -n "${OWN_NAMESPACES:-}" ] ||
    OWN_NAMESPACES=1 exec unshare --net --mount bash "$0"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/keeper.sh"
needs slirp4netns /usr/sbin/dnsmasq dig

ip link set lo up
for address in 10.0.2.3/24 192.0.2.53/32; do expect_exit 0 ip address add "$address" dev lo; done
expect_exit 0 ip address add 2001:db8::53/128 dev lo nodad # a tentative address cannot be bound
echo 'nameserver 127.0.0.53
search home.test' >"$tmp/resolv.conf"
echo '127.0.0.1 localhost
192.0.2.20 printer Printer.office.test # old
2001:db8::20 printer' >"$tmp/hosts"
expect_exit 0 mount --bind "$tmp/resolv.conf" /etc/resolv.conf
expect_exit 0 mount --bind "$tmp/hosts" /etc/hosts

servers=()
# shellcheck disable=SC2317
end_servers() {
    local code=$?
    kill "${servers[@]}"
    (exit "$code")
    cleanup_vm
}
trap end_servers EXIT
dnsmasq=(/usr/sbin/dnsmasq --keep-in-foreground --conf-file=/dev/null --no-resolv --no-hosts --pid-file= --bind-interfaces)
long=$(printf 'x%.0s' {1..250})
"${dnsmasq[@]}" --listen-address=127.0.0.53,2001:db8::53 --local=/test/ --host-record=nas.home.test,192.0.2.9 \
    --host-record=git.internal,192.0.2.10 --txt-record="big.test,$long,$long,$long" &
servers+=($!)
"${dnsmasq[@]}" --listen-address=192.0.2.53 & # refuses everything
servers+=($!)
python3 -c 'import socket, time
silent = socket.socket(type=socket.SOCK_DGRAM)
silent.bind(("127.0.0.54", 53))
web = socket.create_server(("::", 8000), family=socket.AF_INET6, dualstack_ipv6=True)
while True:
    web.accept()[0].sendall(b"reached\n")' &
servers+=($!)
wait_for 30 "the name server" getent hosts nas
wait_for 30 "the TCP server" eval '(: <>/dev/tcp/127.0.0.1/8000) 2>/dev/null'

# prints TEXT COMMAND... - in the VM, the first word of the output is TEXT
prints() {
    in_vm "${@:2}" </dev/null
    expect_equal "$(awk '{ print $1; exit }' "$out")" "$1" "the output of ${*:2}"
}
fetch='head -n 1 <"/dev/tcp/$0/8000"'

step "the program reaches IPv6 addresses from its start, and a LAN in 10.0.2.0/24, but not the host's localhost"
start_vm "{out: true, command: [\"bash\", \"-c\", $(jq -n --arg s "$fetch; exec sleep 1000" '$s'), \"2001:db8::53\"]}"
expect_log "out reached"
prints reached bash -c "$fetch" 10.0.2.3
prints "" bash -c "$fetch" fd00::2

step "search domains, a loopback name server and /etc/hosts"
prints 192.0.2.9 getent hosts nas
prints 192.0.2.10 getent hosts git.internal
prints 192.0.2.20 getent ahostsv4 printer
prints 2001:db8::20 dig +short printer AAAA
prints 192.0.2.20 dig +short +tcp printer.OFFICE.test
prints printer. dig +short -x 192.0.2.20
in_vm dig missing.home.test </dev/null
expect_text "$out" NXDOMAIN

step "a truncated answer is repeated over TCP"
in_vm dig +noedns big.test TXT </dev/null
expect_text "$out" "retrying in TCP mode"
expect_text "$out" "\"$long\" \"$long\" \"$long\""

step "a running VM follows resolv.conf, past servers that are down, refuse or stay silent, to an IPv6 server"
printf 'nameserver %s\n' 127.0.0.55 192.0.2.53 127.0.0.54 2001:db8::53 >"$tmp/resolv.conf"
prints 192.0.2.9 dig +short +time=30 nas.home.test
prints 192.0.2.9 dig +short +time=30 +tcp nas.home.test
echo 'nameserver 127.0.0.55' >"$tmp/resolv.conf"
in_vm dig +time=30 nas.home.test </dev/null
expect_text "$out" SERVFAIL

step "a restart takes the host's new search domains"
printf 'nameserver 127.0.0.53\nsearch test\n' >"$tmp/resolv.conf"
ctl '{"do":"restart","turn":2}'
settles '.state == "started" and .turn == 2'
prints 192.0.2.9 getent hosts nas.home
end_keeper

step "a container's own servers, search domains and options replace the host's, and its localhost is its own"
echo 'nameserver 192.0.2.53' >"$tmp/resolv.conf"
. "$root/tests/e2e/lib/container_image.sh"
runtime=${RUNTIME:-crun}
make_layer
add_programs dig getent /usr/sbin/dnsmasq
start_container '{dns: ["127.0.0.11", "127.0.0.53", "2001:db8::53"], dns_search: ["home.test"], dns_options: ["ndots:2"]}' \
    'exec sleep 1000' '{out: true}'
started
says $'nameserver 127.0.0.11\nsearch flylight.internal home.test\noptions ndots:2' 'cat /etc/resolv.conf'
prints 192.0.2.9 dig +short +time=30 +search nas
prints 192.0.2.9 dig +short +time=30 +tcp nas.home.test
prints "" dig +short +time=30 printer.office.test
prints 127.0.0.1 dig +short +time=30 localhost
end_keeper

step "without a route out, a container reaches only its own server"
start_container '{dns: ["2001:db8::53", "127.0.0.53"]}' "exec ${dnsmasq[*]##*/sbin/} --no-daemon --user=root \
    --listen-address=127.0.0.53 --local=/test/ --host-record=nas.home.test,192.0.2.77"
expect_log "dnsmasq: started"
prints 192.0.2.77 dig +short +time=30 nas.home.test
end_keeper

step "the log explains a lost ping only where the host forbids pings"
ping='import socket
ping = socket.socket(type=socket.SOCK_DGRAM, proto=socket.IPPROTO_ICMP)
ping.sendto(bytes([8, 0, 0, 0, 0, 0, 0, 0]), ("198.51.100.1", 0))'
# explains RANGE PROGRAM - whether the log of a VM that has run the Python program names the setting
explains() {
    echo "$1" >/proc/sys/net/ipv4/ping_group_range
    start_vm "{out: true, restart: \"no\", command: [\"python3\", \"-c\", $(jq -n --arg p "$2" '$p')]}"
    settles '.exit_code == 0'
    end_keeper
    log_has ping_group_range
}
explains "1 0" "$ping" || fail "the log does not explain the lost ping"
! explains "1 0" pass || fail "the log of a VM that never pinged names the setting"
! explains "0 0" "$ping" || fail "the log blames a setting that allows pings"
