#!/bin/bash
# A WebSocket by name is held, and no request fails, while VMs come and go, copies of the same name among them, and
# the HAProxies of edge and host are replaced. With --long for 10 minutes and 200 VMs.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/names.sh"
vms=8 seconds=0
[ "${1:-}" != --long ] || { vms=200 seconds=600; }

# hold - sends numbers through a WebSocket of shop and expects them back, until $tmp/enough is there
hold() {
    python3 - "$at" "$tmp/enough" >"$tmp/held" 2>&1 <<'PYTHON' &
import base64, hashlib, os, socket, sys, time
host, port = sys.argv[1].split(":")
s = socket.create_connection((host, int(port)), timeout=60)
key = base64.b64encode(os.urandom(16))
s.sendall(b"GET /socket HTTP/1.1\r\nHost: shop.localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
          b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: " + key + b"\r\n\r\n")
stream = s.makefile("rb")
status = stream.readline()
assert b" 101 " in status, status
while stream.readline().strip():
    pass
begun, count = time.monotonic(), 0
while not os.path.exists(sys.argv[2]):
    text = b"%d" % count
    mask = os.urandom(4)
    s.sendall(bytes([0x81, 0x80 | len(text)]) + mask + bytes(c ^ mask[i % 4] for i, c in enumerate(text)))
    back = stream.read(2 + len(text))
    assert back == bytes([0x81, len(text)]) + text, (count, back)
    count += 1
    time.sleep(0.05)
print("unbroken for", round(time.monotonic() - begun), "s:", count, "messages")
PYTHON
    holder=$!
}

cluster_init host --region SIN --roles-for-join peer,edge
start_host() { start_member host --host --host-reserve 0/0 --names-hosts "127.0.0.1:$hosts"; } # two VMs at a time
start_edge() { start_member edge --names "$at"; }
start_host
cluster_join edge --roles edge
start_edge
use_edges regions,launch,run,read,destroy edge
launch shop
echo "$vm" >"$tmp/shops"
is_held() { kill -0 "$holder" && [ "$(tell host "show stat" | awk -F, '$1 == "here" && $2 == "vm" { print $5 }')" -gt 0 ]; }
wait_for 30 "TLS to the host" grep -q "names.serving" "$tmp/host/log"
hold
wait_for 30 "the WebSocket" is_held
load

# after each quarter of the VMs one of these, and again
replacements=("stop_node edge; start_edge" "stop_node host; start_host" "kill9_node edge; start_edge"
    "kill9_node host; start_host")
begin=$SECONDS
for ((turn = 1; turn <= vms || SECONDS - begin < seconds; turn++)); do
    if ((turn % 2 == 0)); then
        launch "other-$turn"
    else
        launch shop
        echo "$vm" >>"$tmp/shops"
    fi
    expect_exit 0 flyrpc destroy "$vm"
    if ((turn % (vms / 4) == 0)); then
        what=${replacements[turn / (vms / 4) % 4]}
        step "$turn VMs came and went; now: $what"
        eval "$what"
    fi
done

none_failed
wait "$holder" || fail "the WebSocket broke: $(tail -n 1 "$tmp/held")"
cat "$tmp/held"
strangers=$(sort -u "$tmp/answered" | grep -vxFf "$tmp/shops")
expect_equal "$strangers" "" "VMs of other names that answered"
stop_node edge
stop_node host
