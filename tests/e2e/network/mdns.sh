#!/bin/bash
# After the README's install, a laptop with nss-mdns opens apps at NAME.local: through a deploy, beside avahi, and
# after the death of the edge that answered. A name that another device has is left to that device.
# Labels: slow no-asan cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/avahi.sh"

address_of_name() { with_mdns "$laptop" getent ahostsv4 "$1" | awk 'NR == 1 { print $1 }'; }
resolves_to() { [ "$(address_of_name "$1")" = "$2" ]; }
page_is() { [ "$(with_mdns "$laptop" curl -sS -m 30 "$1" 2>"$err")" = "$2" ]; }
printed_address() { awk '$1 == "address" { print $2; exit }' "$out"; }

step "two hosts, of which the first runs avahi"
app_hosts_up 2
start_avahi 1 host1
start_avahi "$laptop" printer

step "the printed name works at once, and after a deploy"
mkdir "$tmp/shop"
for text in first second; do
    echo "$text" >"$tmp/shop/index.html"
    expect_exit 0 with_mdns "$laptop" flyrpc deploy "$tmp/shop" --count 2
    expect_equal "$(printed_address)" http://shop.local/ "the address"
    expect_exit 0 with_mdns "$laptop" curl -sS http://shop.local/
    expect_text "$out" "$text"
done
expect_exit 0 with_mdns 1 curl -sS http://shop.local/
resolves_to host1.local 10.74.0.1 || fail "avahi on the first host does not answer"

step "a one-shot query, as Android sends"
expect_exit 0 at "$laptop" python3 -c '
import socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_IF, socket.inet_aton("10.74.0.3"))
s.sendto(b"ID\0\0\0\1\0\0\0\0\0\0\4shop\5local\0\0\1\0\1", ("224.0.0.251", 5353))
reply = s.recv(1500)
print(reply[:2].decode(), socket.inet_ntoa(reply[-4:]))'
expect_text "$out" "ID 10.74.0."

step "another device keeps its name, and the app gets an address that works"
expect_exit 0 with_mdns "$laptop" flyrpc deploy "$tmp/shop" --name printer
url=$(printed_address)
[[ $url == http://10.74.0.[12]:* ]] || fail "the address of an app whose name is taken is $url"
page_is "$url" second || fail "$url does not answer"
for i in 1 2; do
    wait_for 30 "host $i to log the conflict" grep -q mdns.conflict "$tmp/h$i/log"
done
resolves_to printer.local "10.74.0.$laptop" || fail "the device lost its name"
refuse_text "$tmp/avahi$laptop/log" "conflict"

step "a destroyed app's name goes"
expect_exit 0 with_mdns "$laptop" flyrpc deploy "$tmp/shop" --name gone
page_is http://gone.local/ second || fail "gone.local does not answer"
expect_exit 0 fly apps destroy gone
wait_for 60 "gone.local to be withdrawn" resolves_to gone.local ""

step "the other edge answers when one dies"
answered=$(address_of_name shop.local)
power_off "${answered##*.}"
wait_for 60 "the other edge's address" resolves_to shop.local "10.74.0.$((3 - ${answered##*.}))"
wait_for 60 "the page" page_is http://shop.local/ second
