#!/bin/bash
# A home machine behind NAT and a server form a cluster over WireGuard, as docs/reference/INSTALL.md describes.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/isolated.sh"
run_isolated vpn "" "$@"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/routers.sh"
. "$root/tests/unpacked.sh"
[ -c /dev/net/tun ] || skip "needs /dev/net/tun"
unpack_into "$tmp/vpn" wireguard-go wireguard-tools
PATH=$PATH:$tmp/vpn/usr/bin
wireguard=$(command -v wireguard-go || command -v wireguard)

# vpn_up I PEER [OPTION...] - what wg-quick does, with an MTU as low as Tailscale's
vpn_up() {
    local device=wg$1 # the control sockets of all hosts are in one directory
    WG_I_PREFER_BUGGY_USERSPACE_TO_POLISHED_KMOD=1 nsenter --net="/run/netns/$(space "$1")" \
        "$wireguard" --foreground "$device" >>"$tmp/wg$1.log" 2>&1 </dev/null &
    disown
    wait_for 30 "$device" at "$1" wg show "$device"
    expect_exit 0 at "$1" wg set "$device" private-key "$tmp/key$1" listen-port 51820 \
        peer "$(wg pubkey <"$tmp/key$2")" allowed-ips "10.8.0.$2/32" "${@:3}"
    ip -n "$(space "$1")" link set "$device" mtu 1280 up
    ip -n "$(space "$1")" addr add "10.8.0.$1/24" dev "$device"
}
home_vpn_up() { vpn_up 2 1 endpoint 10.74.0.1:51820 persistent-keepalive 25; }
fly() { at 1 flyrpc "$@"; } # the laptop is outside the VPN, and only visits the app
replicas() { fly ps "$1" --json </dev/null | jq -r '.[].id'; }
enter() { nsenter --target "$(jq .pid "$tmp"/home[12]/state/vms/"$1"/state.json)" --net --mount "${@:2}"; }
on_home() { for vm in $(replicas "$1"); do [ ! -d "$tmp/home2/state/vms/$vm" ] || echo "$vm"; done; }
downloads() { "$@" 2>"$err" | cmp -s - "$tmp/files/large"; }
datagram_returns() { enter "$1" python3 /app/echo.py ask files 7000 "$2" >"$out" 2>"$err"; }
all_reach_files() {
    local vm size
    for vm in $(replicas client); do
        wait_for 60 "a download in $vm" downloads enter "$vm" curl -sSf -m 60 http://files:8080/large
        for size in 100 1400 8000; do
            wait_for 30 "a datagram of $size bytes from $vm" datagram_returns "$vm" "$size"
        done
    done
    wait_for 60 "a download through the server" \
        downloads at "$laptop" curl -sSf -m 60 -H "Host: client.local" http://10.74.0.1/large
}

laptop=3
hosts_up "$laptop"
trap app_hosts_end EXIT
behind_nat 2 masquerades
for i in 1 2; do (umask 077 && wg genkey >"$tmp/key$i"); done
vpn_up 1 2
home_vpn_up

step "the cluster forms at the VPN's addresses"
expect_exit 0 at 1 flynode init --host --advertise 10.8.0.1 --json
join_token=$(json_get .join_token)
invite=$(json_get .invite)
start_host 1
expect_exit 0 at 2 flynode join --host --json "$join_token"
expect_json '.advertise == "10.8.0.2"'
start_host 2
expect_exit 0 fly login "$invite"
wait_for 60 "two hosts" has_hosts 2

step "replicas on both hosts exchange large streams and datagrams over the private network"
mkdir "$tmp/files"
head -c 3000000 /dev/urandom >"$tmp/files/large"
cat >"$tmp/files/echo.py" <<'END'
import http.server, os, socket, sys, threading
udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
if sys.argv[1] == "ask":
    data = os.urandom(int(sys.argv[4]))
    udp.settimeout(3)
    udp.sendto(data, (sys.argv[2], int(sys.argv[3])))
    sys.exit(udp.recv(65535) != data)
udp.bind(("", 7000))
threading.Thread(target=http.server.ThreadingHTTPServer(("", 8080), http.server.SimpleHTTPRequestHandler).serve_forever).start()
while True:
    udp.sendto(*udp.recvfrom(65535))
END
echo "web: python3 echo.py serve" >"$tmp/files/Procfile"
expect_exit 0 fly deploy "$tmp/files" --port 8080 --private
expect_exit 0 fly deploy "$tmp/files" --name client --port 8080 --count 2 --link files
expect_equal "$(on_home client | wc -l)" 1 "replicas on the home machine"
all_reach_files

step "after a boot, the node waits for the VPN's interface"
kept=$(on_home client)
stop_node h2
ip -n "$(space 2)" link del wg2
launch_host 2
wait_for "$ready_s" "the node to wait" grep -q "node.waits_for_address address=10.8.0.2" "$tmp/h2/log"
wait_for 30 "the previous wireguard-go to exit" test ! -e /run/wireguard/wg2.sock
home_vpn_up
wait_for 60 "the node to serve" serves 2 2
wait_for 60 "two hosts" has_hosts 2
wait_for 60 "the replica on the home machine" downloads enter "$kept" curl -sSf -m 60 http://files:8080/large
all_reach_files
