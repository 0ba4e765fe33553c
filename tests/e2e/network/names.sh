#!/bin/bash
# VMs by name, through an edge that is not their host: whose a name is, and that no request fails while
# copies come and go, HAProxy is told of it, and the edge is restarted under load.
# Labels: slow cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/names.sh"

# The host's programs, with a keeper that fails while $tmp/broken exists.
mkdir "$tmp/bin"
ln -s "$FLY_BIN"/* "$tmp/bin"
rm "$tmp/bin"/{flynode,flykeeper}
cp "$FLY_BIN/flynode" "$tmp/bin"
cat >"$tmp/bin/flykeeper" <<TEXT
#!/bin/sh
[ ! -e "$tmp/broken" ] || exit 1
exec "$FLY_BIN/flykeeper" "\$@"
TEXT
chmod +x "$tmp/bin/flykeeper"

step "an edge serves VMs of another node by name; a second one on this machine leaves it to the first"
cluster_init host --region SIN --roles-for-join peer,edge
PATH=$tmp/bin:$PATH start_member host --host --host-cores 3 --names-hosts "127.0.0.1:$hosts"
cluster_join edge --roles edge
start_member edge --names "$at" --domain Example.LAN
use_edges regions,launch,run,read,destroy edge
wait_for 30 "HAProxy" answers shop.localhost 404
expect_text "$out" "App not found"
launch shop # with --wait, which waits for the name too
first=$vm
comes_to shop.localhost "$first" || fail "the name: $(cat "$out")"
expect_exit 0 flyrpc status "$first"
expect_text "$out" "http://shop.example.lan:$names/"
cluster_join other --roles edge
start_member other --names "$at"
wait_for 30 "the word about the port" grep -q "names.serving.*another node" "$tmp/other/log"
stop_node other # or it would take the port when that is free for a moment
start_member other --names "127.0.0.1:${node_port[host]}"
wait_for 30 "the word about the port" grep -q "names.refused.*another process is using this address" "$tmp/other/log"
expect_exit 0 env -u DISPLAY -u WAYLAND_DISPLAY flyrpc open "$first" --addr "127.0.0.1:${node_port[other]}"
expect_text "$out" "http://127.0.0.2:"
expect_text "$err" "on other another process is using 127.0.0.1:${node_port[host]}"
stop_node other

step "requests travel over TLS, by way of the host's HAProxy"
by_tls() {
    [ "$(ask shop.localhost headers)" = 200 ] &&
        [ "$(tell host "show stat" | awk -F, '$1 == "hosts" && $2 == "FRONTEND" { print $8 }')" -gt 0 ]
}
wait_for 30 "TLS" by_tls
expect_text "$out" "x-forwarded-for: 127.0.0.1"
expect_exit 0 curl -sf -m 20 -H "Host: shop.localhost" -H "X-Real-IP: 10.9.9.9" \
    -H "Cookie: a=$(printf '%020000d' 0)" "http://$at/headers"
expect_text "$out" "x-real-ip: 127.0.0.1"
! curl -sk -m 5 "https://127.0.0.1:$hosts/" >"$out" 2>"$err" || fail "it took somebody without a certificate"

step "names as people and browsers write them"
for name in SHOP.LocalHost "shop.localhost:$names" shop.localhost. shop.example.lan; do
    comes_to "$name" "$first" || fail "$name: $(cat "$out")"
done
for name in shop localhost a.shop.localhost shop.example.com xn--mller-kva.localhost 'müller.localhost' '<b>.localhost'; do
    # HAProxy 3 refuses a Host with such characters by itself
    answers "$name" 404 || { [[ $name = *[^a-z.-]* ]] && answers "$name" 400; } || fail "$name was answered"
    refuse_text "$out" "<b>.localhost"
done
# flyrpc takes them as well
expect_exit 0 env -u DISPLAY -u WAYLAND_DISPLAY flyrpc open "http://Shop.localhost:$names/cart"
expect_text "$out" "http://shop.example.lan:$names/"
expect_exit 64 flyrpc launch "${small[@]}" --name "My Shöp" -- python3 -c "$program"
expect_text "$err" "did you mean my-shop?"

step "a name belongs to one user, and some to nobody"
# refused NAME WHO - no VM is launched with it
refused() {
    expect_exit 64 flyrpc launch "${small[@]}" --name "$1" -- python3 -c "$program"
    expect_text "$err" "the name $1 belongs to $2"
    expect_text "$err" "another --name"
}
refused edge "a node"
refused flylight "Flylight"
admin=$FLYRPC_TOKEN
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/host/state" --sub ben --scope launch,run,read,destroy)
refused shop admin
# A VM that could not start has no port, so its name is free. Once it runs, a younger VM with that name gets no requests.
touch "$tmp/broken"
FLYRPC_TOKEN=$admin expect_exit 0 flyrpc launch --region SIN --memory 100MB --cores 1 --port 8080 --json \
    --name race -- python3 -c "$program"
older=$(json_get .id)
has_failed() { FLYRPC_TOKEN=$admin flyrpc status "$older" --json | jq -e '.state == "failed"' >/dev/null; }
wait_for 30 "the older VM to fail" has_failed
rm "$tmp/broken"
key=(--key ben-1 --name race -- python3 -c "$program")
is_admitted() { run flyrpc launch "${small[@]}" "${key[@]}" && [ "$code" -ne 64 ]; }
wait_for 30 "the edge to hear of the failure" is_admitted
vm=$(json_get .id)
FLYRPC_TOKEN=$admin expect_exit 0 flyrpc start "$older"
wait_for 30 "the older VM to take its name back" comes_to race.localhost "$older"
expect_exit 0 flyrpc launch "${small[@]}" "${key[@]}"
expect_json '.id == $vm and .replayed' --arg vm "$vm"
expect_exit 0 env -u DISPLAY -u WAYLAND_DISPLAY flyrpc open "$vm"
expect_text "$err" "the name race belongs to admin"
! comes_to race.localhost "$vm" || fail "ben's VM answered"
expect_exit 0 flyrpc destroy "$vm"
FLYRPC_TOKEN=$admin
expect_exit 0 flyrpc destroy "$older"

step "copies come and go under load, and a long answer goes on"
curl -sSN -H "Host: shop.localhost" "http://$at/slow" >"$tmp/slow" 2>/dev/null &
reader=$!
wait_for 30 "the long answer" grep -q . "$tmp/slow"
load
launch shop
second=$vm
wait_for 30 "the second copy" comes_to shop.localhost "$second"
expect_exit 0 flyrpc stop "$second"
expect_exit 0 flyrpc destroy "$second"
launch shop
wait_for 30 "the third copy" comes_to shop.localhost "$vm"
expect_exit 0 flyrpc destroy "$vm"
none_failed
size=$(stat -c %s "$tmp/slow")
longer() { [ "$(stat -c %s "$tmp/slow")" -gt "$size" ]; }
wait_for 10 "more of the long answer" longer

step "the edge is restarted, and killed: the next one takes HAProxy over"
# began TIMES - so often a HAProxy of this edge began to serve
began() { [ "$(grep -c "names.serving" "$tmp/edge/log")" -eq "$1" ]; }
load
stop_node edge
start_member edge --names "$at"
wait_for 30 "another HAProxy" began 2
kill9_node edge
start_member edge --names "$at"
wait_for 30 "another HAProxy" began 3
none_failed
size=$(stat -c %s "$tmp/slow")
wait_for 10 "more of the long answer" longer
kill "$reader"

step "HAProxy is killed, and comes again with all names"
proxies edge | xargs kill -KILL
wait_for 30 "the name" comes_to shop.localhost "$first"

step "a VM that is stopped keeps its name, and one that is gone does not"
expect_exit 0 flyrpc stop "$first"
wait_for 30 "the page" answers shop.localhost 503
expect_text "$out" "The app is not responding"
expect_exit 0 flyrpc start "$first"
wait_for 60 "the name" comes_to shop.localhost "$first"
expect_exit 0 flyrpc destroy "$first"
wait_for 30 "the name's end" answers shop.localhost 404

step "no stranger answers where a VM was, though the edge has not heard that it is gone"
wait_for 30 "the last VM's end" nothing_left host # or the next two could not get the same port anyway
launch shop
freeze edge # HAProxy goes on with what it knows
(
    export FLYRPC_ADDR=127.0.0.1:${node_port[host]}
    expect_exit 0 flyrpc destroy "$vm"
    wait_for 30 "the VM's end" nothing_left host
    launch other
    ! answers shop.localhost 200 || fail "somebody answered: $(cat "$out")"
    expect_text "$out" "The app is not responding"
)
thaw edge
wait_for 30 "the name's end" answers shop.localhost 404

step "who ends the edge by hand ends HAProxy"
kill -INT "${node_pid[edge]}"
wait_for 30 "the edge to end" node_stopped edge
node_ended edge
expect_equal "$(proxies edge)" "" "HAProxy"
stop_node host
