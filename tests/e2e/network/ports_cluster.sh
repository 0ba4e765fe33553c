#!/bin/bash
# After the README's install, a laptop without mDNS reaches apps through every edge: at port 80, at their stable ports,
# and at published ports, where mosquitto and dnsmasq serve it before and after a deploy.
# Labels: slow no-asan cost=100
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/unpacked.sh"
needs /usr/bin/node /usr/sbin/dnsmasq /usr/bin/dig python3:grpc
unpacked mosquitto_pub mosquitto-clients mosquitto libmosquitto1 libcjson1 libdlt2 libwrap0
mqtt=${program%/bin/*}

client() { at "$laptop" python3 "$root/tests/e2e/lib/ports_client.py" "$@"; }
mqtt() { at "$laptop" env LD_LIBRARY_PATH="${LD_LIBRARY_PATH:-}" "$mqtt/bin/mosquitto_$1" -t test "${@:2}"; }
page_has() { at "$laptop" curl -sSf -m 30 "${@:2}" 2>"$err" | grep >/dev/null "$1"; }
sees() { client "${@:2}" 2>"$err" | grep >/dev/null "$1"; }
# occupy HOST ADDRESS PORT PROTOCOL - sets `occupier`
occupy() {
    : >"$tmp/occupied"
    nsenter --net="/run/netns/$(space "$1")" python3 "$root/tests/e2e/lib/ports_client.py" occupy "${@:2}" >"$tmp/occupied" &
    occupier=$!
    disown
    wait_for 30 "the other program" test -s "$tmp/occupied"
}
restart_node() {
    kill "${node_pid[h$1]}"
    wait_for 60 "node $1 to exit" test ! -e "/proc/${node_pid[h$1]}/exe"
    "${@:2}"
    start_host "$1"
}

app_hosts_up 2
edges=(10.74.0.1 10.74.0.2)
mkdir "$tmp/shop" "$tmp/mqtt" "$tmp/dns" "$tmp/grpc"
cp "$root/tests/e2e/lib/ports_app.js" "$tmp/shop/server.js"

step "every edge serves the name at port 80, the stable port and the published ports, before and after a deploy"
options=(--port 8080 --publish 7070:7000 --publish 7070:7000/udp)
for text in v1 v2; do
    expect_exit 0 fly deploy "$tmp/shop" --env "TEXT=$text" --json "${options[@]}"
    options=()
    url=${url:-$(json_get .url)}
    stable=${stable:-$(json_get .port)}
    [[ $(json_get .url) == http://10.74.0.[12]:$stable/ ]] || fail "the address is $(json_get .url)"
    page_has "$text" "$url" || fail "$url does not serve $text"
    for edge in "${edges[@]}"; do
        wait_for 30 "the stable port of $edge" page_has "$text" "http://$edge:$stable/"
        for name in shop.local shop.localhost; do
            wait_for 30 "$name at $edge" page_has "$text" -H "Host: $name" "http://$edge/"
        done
        for protocol in tcp udp; do
            wait_for 30 "the laptop's address by $protocol through $edge" \
                sees "^10.74.0.$laptop $text" "$protocol" "$edge" 7070
        done
        expect_exit 0 client stream "$edge" 80 shop.local
    done
done
expect_exit 0 at 1 curl -sSf http://shop.localhost:7480/
for command in "status shop" "open shop" apps; do
    # shellcheck disable=SC2086
    expect_exit 0 fly $command
    expect_text "$out" ":$stable/"
done

step "a UDP reply comes from the address that was asked"
ip -n "$(space 1)" addr add 10.74.0.101/24 dev eth0
expect_exit 0 client udp 10.74.0.101 7070

step "a program on another edge is a conflict, unless it has only an unrelated address"
printf 'web: /usr/sbin/dnsmasq --no-daemon --no-resolv --no-hosts --address="/nas.test/$ANSWER"\n' >"$tmp/dns/Procfile"
printf 'publish = ["53:53/udp", "53:53"]\n' >"$tmp/dns/flylight.toml"
occupy 2 0.0.0.0 53 udp
expect_exit 64 fly deploy "$tmp/dns" --port 53
expect_text "$err" "port 53/udp: another program on node host2"
kill "$occupier"
wait_for 30 "the other program to exit" test ! -e "/proc/$occupier/exe"
occupy 2 127.0.0.53 53 udp
expect_exit 64 fly deploy "$tmp/dns" --port 53 --publish 80:53
expect_text "$err" "port 80/tcp: Flylight on node"
expect_exit 64 fly deploy "$tmp/dns" --port 53 --publish 5353:53/udp
expect_exit 64 fly deploy "$tmp/dns" --port 53 --publish 7400:53/udp
expect_text "$err" "port 7400/udp: Flylight on node"

step "dnsmasq and mosquitto serve the laptop at their standard ports, before and after a deploy"
if [ "$mqtt" != /usr ]; then cp -a "$mqtt/sbin/mosquitto" "$mqtt"/lib/*/lib{dlt,wrap}.so* "$tmp/mqtt"; fi
printf 'listener 1883\nallow_anonymous true\nuser root\n' >"$tmp/mqtt/mosquitto.conf"
cat >"$tmp/mqtt/fly.toml" <<'TOML'
[processes]
broker = "env PATH=.:/usr/sbin LD_LIBRARY_PATH=. mosquitto -c mosquitto.conf"
[[services]]
protocol = "tcp"
internal_port = 1883
[[services.ports]]
port = 1883
TOML
for round in 1 2; do
    expect_exit 0 fly deploy "$tmp/dns" --env "ANSWER=192.0.2.$round"
    expect_exit 0 fly deploy "$tmp/mqtt" --env "ROUND=$round" --json
    expect_json '.url | test("^tcp://10.74.0.[12]:1883$")'
    for edge in "${edges[@]}"; do
        wait_for 30 "MQTT through $edge" mqtt pub -h "$edge" -q 1 -m ready
    done
    expect_exit 0 mqtt pub -h "${edges[0]}" -q 1 --retain -m "message $round"
    for edge in "${edges[@]}"; do
        expect_exit 0 mqtt sub -h "$edge" -C 1 -W 20
        expect_equal "$(cat "$out")" "message $round"
        for protocol in +notcp +tcp; do
            expect_exit 0 at "$laptop" dig +short +time=20 "$protocol" "@$edge" nas.test
            expect_equal "$(cat "$out")" "192.0.2.$round"
        done
    done
done

step "gRPC streams and trailers pass the proxy, on one host and between two"
cp "$root/tests/e2e/lib/ports_client.py" "$tmp/grpc"
expect_exit 0 fly deploy "$tmp/grpc" --http2 --port 8080 -- python3 ports_client.py grpc_serve 0.0.0.0 8080
for edge in "${edges[@]}"; do
    wait_for 30 "gRPC through $edge" sees "OUT_OF_RANGE no more" grpc_call "$edge" 80 grpc.local
done

step "a connection on one host outlives its node"
expect_exit 0 fly ps shop --json
own=$(json_get '.. | .machine? // empty | .[4:5]')
client hold "10.74.0.$own" 7070 "$tmp/restarted" >"$tmp/held" 2>&1 </dev/null &
holder=$!
wait_for 30 "the connection" test -s "$tmp/held"
restart_node "$own" true
touch "$tmp/restarted"
wait "$holder"
expect_text "$tmp/held" "still here"
wait_for 30 "the published port" sees v2 tcp "10.74.0.$own" 7070
wait_for 30 "port 80 after the restart" page_has v2 -H "Host: shop.local" "http://10.74.0.$own/"
refuse_text "$tmp/h$own/log" names.port_80_refused

step "--names moves a running proxy back to loopback"
printf '{"state": "%s", "names": "127.0.0.1:7480"}\n' "$tmp/home2/state" >"$tmp/home2/.config/flylight/flynode.json"
restart_node 2 true
wait_for 60 "the proxy's new addresses" eval \
    '[ "$(at 2 ss -Hltnp | awk "/haproxy/ { print \$4 }" | sort | xargs)" = "10.74.0.2:7406 127.0.0.1:7480" ]'

step "an edge whose port 80 is taken falls back, and says so"
# shellcheck disable=SC2317
take_port_80() {
    local pid
    for pid in $(ip netns pids "$(space 1)"); do
        [ "$(cat "/proc/$pid/comm" 2>/dev/null)" != haproxy ] || kill -KILL "$pid"
    done
    wait_for 30 "port 80 to be free" eval '[ -z "$(at 1 ss -Hltn "sport = :80")" ]'
    occupy 1 0.0.0.0 80 tcp
}
restart_node 1 take_port_80
wait_for 60 "the fallback port" page_has v2 -H "Host: shop.local" http://10.74.0.1:7480/
wait_for 60 "the warning" eval 'at 1 flyrpc apps show shop | grep >/dev/null "port 7480, because another program is using port 80"'
