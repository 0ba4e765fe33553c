#!/bin/bash
# Outbound traffic through the kernel's NAT: firewall reloads, other machines, and tables that drop it. Root only.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
[ -n "${FLY_ISOLATED:-}" ] || skip "needs a network namespace of its own"
needs nft

host=192.0.2.1 lan=192.0.2.2 far=198.51.100.2 router=169.254.255.2
# machine NAME ADDRESS - another machine, whose gateway is this host
machine() {
    ip netns add "$1" && ip link add "$1" up type veth peer name wire netns "$1" &&
        ip address add "${2%.2}.1/24" dev "$1" && ip -n "$1" address add "$2/24" dev wire &&
        ip -n "$1" link set wire up && ip -n "$1" route add default via "${2%.2}.1"
}
{ machine lan $lan && machine far $far; } || skip "needs veth devices"
echo 0 >/proc/sys/net/ipv4/ip_forward

# Answers each line with the caller's address and the segment size.
cat >"$tmp/server.py" <<'PY'
import socket, sys, threading
def serve(c, peer):
    for _ in c.makefile():
        c.sendall(f"{peer[0]} {c.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG)}\n".encode())
s = socket.create_server((sys.argv[1], 9000), family=socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET)
while True:
    threading.Thread(target=serve, args=s.accept()).start()
PY
ip netns exec lan python3 "$tmp/server.py" $lan 2>/dev/null &
ip netns exec far python3 "$tmp/server.py" $far 2>/dev/null &
python3 "$tmp/server.py" 0.0.0.0 2>/dev/null &

inside() { nsenter --net --target "$(cat "$tmp"/one/state/vms/*/bundle/pid)" "$@"; }
# ask ADDRESS WRAPPER... - the server's answer is $out
# shellcheck disable=SC2016
ask() { "${@:2}" timeout 2 bash -c 'exec 3<>"/dev/tcp/$0/9000" && echo >&3 && head -n 1 <&3' "$1" >"$out" 2>"$err"; }
leaves_by() { inside ip route get $lan 2>"$err" | grep >/dev/null " dev $1 " && ask $lan inside; }
has_table() { nft list chain ip flylight0 sources 2>/dev/null | grep >/dev/null masquerade; }
has_slirp() { inside ip link show tap0 >/dev/null 2>&1; }
not() { ! "$@"; }
doctor_says() { flyrpc doctor </dev/null >"$out" 2>"$err"; grep -qF -- "$1" "$out"; }
# hold - opens a connection from the replica; `answers` uses it
hold() {
    rm -f "$tmp/questions" "$tmp/answers" && mkfifo "$tmp/questions" "$tmp/answers"
    # shellcheck disable=SC2016
    inside bash -c 'exec 3<>"/dev/tcp/$0/9000"; while read -r; do echo >&3; head -n 1 <&3; done' $lan \
        <"$tmp/questions" >"$tmp/answers" &
    exec 7>"$tmp/questions" 8<"$tmp/answers"
    answers
}
answers() { echo >&7 && read -r -t 120 _ <&8 || fail "the open connection is broken"; }
release() { exec 7>&- 8<&-; }
expect_no_routing() {
    ! ask $far ip netns exec lan || fail "the host routes for other machines"
    ! ip route get $far from $lan iif lan >/dev/null 2>&1 || fail "the host forwards packets from the LAN"
}
# expect_nothing_passes MATCH COMMAND... - the command fails, and no such packet leaves the host
expect_nothing_passes() {
    nft "table ip watch { chain out { type filter hook postrouting priority 0; $1 counter; }; }"
    ! "${@:2}" || fail "$2 succeeded"
    nft list table ip watch | grep >/dev/null 'packets 0 ' || fail "a packet with $1 left the host"
    nft delete table ip watch
}
start() { start_member one --host --host-cores 8 "$@" 7>&- 8<&-; }

step "a replica reaches the LAN and the host through NAT"
nft 'table inet own { chain forward { type filter hook forward priority 0; }; }'
own_rules=$(nft list ruleset)
cluster_init one --region SIN
start --outbound nat
use_edges regions,launch,run,read,destroy,exec,watch one
wait_for 60 "doctor to report NAT" doctor_says "hosts that use the kernel's NAT: 1"
mkdir "$tmp/app"
echo 'worker: sleep 100000' >"$tmp/app/Procfile"
expect_exit 0 flyrpc deploy "$tmp/app" --memory 64MB --disk 10MB
wait_for 30 "NAT" leaves_by eth0
expect_text "$out" "$host "
wait_for 30 "no slirp4netns" not has_slirp
wait_for 30 "the host's own address" ask $host inside
expect_equal "$(ip -o address show flylight0)" "" "the addresses of the uplink"
wait_for 30 "the other machine" ask $far inside
expect_no_routing

step "a replica reaches a port that another table translates"
cat >"$tmp/datagram.py" <<'PY'
import socket, sys
s = socket.socket(type=socket.SOCK_DGRAM)
if len(sys.argv) > 1:
    s.settimeout(2)
    s.connect((sys.argv[1], 9000))
    s.send(b"hello")
    sys.exit(s.recv(9) != b"hello")
s.bind(("", 9001))
while True:
    s.sendto(*s.recvfrom(9))
PY
ip netns exec far python3 "$tmp/datagram.py" &
nft "table ip ports { chain in { type nat hook prerouting priority -100;
    ip daddr ${far%.2}.1 tcp dport 9000 dnat to $lan; ip daddr $host udp dport 9000 dnat to $far:9001; }; }"
wait_for 30 "an answer by TCP" ask ${far%.2}.1 inside
wait_for 30 "an answer by UDP" inside python3 "$tmp/datagram.py" $host
nft delete table ip ports

step "the segment size follows a route with a small MTU"
ip route add $far dev far mtu 1280
wait_for 30 "the other machine" ask $far inside
[ "$(cut -d' ' -f2 "$out")" -le 1240 ] || fail "the segment size was not lowered"

step "the host does not answer a segment outside a connection's window with a reset"
cat >"$tmp/stray.py" <<'PY'
import socket, struct, sys
source, target, port = sys.argv[1:]
segment = struct.pack("!HHIIHHHH", 9000, int(port), 1 << 31, 1 << 31, 0x5010, 500, 0, 0)
pseudo = socket.inet_aton(source) + socket.inet_aton(target) + struct.pack("!HH", 6, len(segment))
checksum = -sum(struct.unpack("!16H", pseudo + segment)) % 0xffff
socket.socket(type=socket.SOCK_RAW, proto=6).sendto(segment[:16] + struct.pack("!HH", checksum, 0), (target, 0))
PY
survives_stray() {
    local port
    port=$(ip netns exec lan ss -Htn state established 'sport = :9000' | sed -n '1s/.*:\([0-9]*\) *$/\1/p')
    ip netns exec lan python3 "$tmp/stray.py" $lan $host "$port" || fail "cannot send the segment"
    answers
}
hold
expect_nothing_passes 'oifname lan tcp flags rst' not survives_stray
release

step "the table returns after a reload"
nft "flush ruleset; $own_rules"
wait_for 30 "the table" has_table
nft list table ip flylight0 >"$tmp/saved"
expect_exit 0 unshare --net nft -f "$tmp/saved"
nft flush table ip flylight0
wait_for 30 "the table's rules" has_table
wait_for 30 "NAT" leaves_by eth0

step "forwarding that the user turns on works, but not into the uplink"
echo 1 >/proc/sys/net/ipv4/ip_forward
wait_for 30 "forwarding" ask $far ip netns exec lan
expect_nothing_passes 'iifname lan oifname flylight0' ask $router ip netns exec lan
echo 0 >/proc/sys/net/ipv4/ip_forward
wait_for 30 "NAT" leaves_by eth0

step "a table that drops forwarded traffic comes and goes"
nft chain inet own forward '{ policy drop; }'
wait_for 30 "slirp4netns" leaves_by tap0
wait_for 60 "doctor's advice" doctor_says "iifname flylight0 accept"
addresses=$(inside ip -4 -j address show scope global | jq -r '.[].addr_info[].local // empty')
expect_equal "$(inside ip -j route get $lan | jq -r '.[0].prefsrc')" "$addresses" "the replica's only address"
hold
nft add rule inet own forward iifname flylight0 accept
wait_for 30 "NAT" leaves_by eth0
answers
release
wait_for 60 "slirp4netns to exit" not has_slirp

step "a table that closes the host to replicas comes and goes"
nft 'table inet closed { chain input { type filter hook input priority 0; policy drop; iifname { lo, lan } accept; }; }'
wait_for 30 "slirp4netns" leaves_by tap0
wait_for 30 "the host's own address" ask $host inside
nft delete table inet closed
wait_for 30 "NAT" leaves_by eth0

if iptables-legacy -P FORWARD DROP 2>/dev/null; then
    step "legacy iptables drops forwarded traffic"
    wait_for 30 "slirp4netns" leaves_by tap0
    iptables-legacy -I FORWARD -i flylight0 -j ACCEPT
    wait_for 60 "NAT" leaves_by eth0
else
    skip_part "needs iptables-legacy"
fi

step "NAT outlasts the node, and a reload without the node opens nothing"
hold
stop_node one
answers
release
nft "flush ruleset; $own_rules"
expect_no_routing
expect_nothing_passes 'iifname flylight0' ask $lan inside
ip route add 172.23.5.0/24 dev far
start --outbound nat
wait_for 60 "NAT" leaves_by eth0
wait_for 60 "doctor's warning" doctor_says "(172.23.5.0/24) inside 172.23.0.0/16"

if ip address add 2001:db8::1/64 dev lan nodad && ip -n lan address add 2001:db8::2/64 dev wire nodad; then
    step "a replica keeps IPv6"
    ip netns exec lan python3 "$tmp/server.py" 2001:db8::2 2>/dev/null &
    expect_exit 0 flyrpc restart app
    wait_for 60 "IPv6" ask 2001:db8::2 inside
    wait_for 30 "NAT" leaves_by eth0
else
    skip_part "needs IPv6"
fi

step "turning the setting off removes the uplink and the table"
stop_node one
start
wait_for 60 "slirp4netns" leaves_by tap0
wait_for 30 "the table to go" not has_table
expect_equal "$(nft list ruleset)" "$own_rules" "the host's rules"
! ip link show flylight0 2>/dev/null || fail "the uplink is left"
