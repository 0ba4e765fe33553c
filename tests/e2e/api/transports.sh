#!/bin/bash
# The client reports each fault of an edge in the same words and with the same exit code over libnng and over plain
# sockets. It falls back to a socket where libnng cannot dial.
if [ "${1:-}" != --inside ]; then
    if ! unshare --net true; then
        echo "${0##*/}: skipped: needs root and network namespaces"
        exit 77
    fi
    exec unshare --net bash "$0" --inside
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

address=192.0.2.1
ip link set lo up
ip address add "$address/32" dev lo
ip route add unreachable 198.51.100.0/24
size=(--region SIN --memory 1 --cores 1)

# expect_same CODE WORDS COMMAND...
expect_same() {
    FLYRPC_TRANSPORT=socket expect_exit "$1" "${@:3}"
    cp "$err" "$tmp/socket.err"
    FLYRPC_TRANSPORT=nng expect_exit "$1" "${@:3}"
    expect_text "$err" "$2"
    expect_equal "$(cat "$err")" "$(cat "$tmp/socket.err")" "the message over libnng"
}

# expect_transport REGEX [OPTION...]
expect_transport() {
    run flyrpc doctor --json --timeout 60s "${@:2}"
    expect_json '.[] | select(.about == "transport") | .what | test("through " + $pattern + "$")' --arg pattern "$1"
}

# start_client COMMAND... - sets `client`
start_client() {
    : >"$tmp/client.out"
    "$@" >"$tmp/client.out" 2>"$tmp/client.err" </dev/null &
    client=$!
}

# expect_interrupted - Ctrl-C ends the client
expect_interrupted() {
    local status=0
    kill -INT "$client"
    wait "$client" || status=$?
    expect_equal "$status" 130 "the exit code after Ctrl-C over $FLYRPC_TRANSPORT"
}

client_is_connected() { [[ $(ss -Htnp state established) == *"pid=$client,"* ]]; }

watch_shows_launch() {
    expect_exit 0 flyrpc launch "${size[@]}" --name "$1" --json
    expect_exit 0 flyrpc destroy "$(json_get .id)"
    grep -q "\"$1\"" "$tmp/client.out"
}

start_edge() {
    start_member edge --roles peer,edge --machines "$root/data/machines.csv" --advertise "$address" \
        --rpc "$FLYRPC_ADDR" --gossip "$address:${node_gossip[edge]}" --pub "$address:${node_pub[edge]}"
    wait_for "$ready_s" "the inventory" adds_up "$root/data/machines.csv"
}

ports_of edge
export FLYRPC_ADDR=$address:${node_port[edge]} FLYRPC_CA=$tmp/edge/state/tls-ca.pem
cluster_init edge --advertise "$address" --rpc "$FLYRPC_ADDR"
FLYRPC_TOKEN=$(token_of edge regions,launch,read,destroy,watch) || fail "no token"
export FLYRPC_TOKEN
start_edge

if [[ $(uname -m) =~ ^(x86_64|aarch64)$ ]]; then
    step "a command loads only the large libraries that it uses"
    large_libraries() { grep -oE 'file=lib(ssl|crypto|nng|ncurses|yaml|archive)' "$err" | cut -c 6- | sort -u | xargs; }
    expect_exit 0 env LD_DEBUG=files flyrpc --help
    expect_equal "$(large_libraries)" "" "the libraries of the help"
    expect_exit 0 env LD_DEBUG=files flyrpc regions
    expect_equal "$(large_libraries)" "libcrypto libnng libssl" "the libraries of a lookup over TLS"
fi

step "libnng is the default, and the variable overrides the file"
expect_transport libnng
FLYRPC_TRANSPORT=socket expect_transport "a plain socket"
mkdir -p "$XDG_CONFIG_HOME/flylight"
echo '{"transport": "socket"}' >"$XDG_CONFIG_HOME/flylight/flyrpc.json"
expect_transport "a plain socket"
FLYRPC_TRANSPORT=nng expect_transport libnng
rm "$XDG_CONFIG_HOME/flylight/flyrpc.json"
FLYRPC_TRANSPORT=tcp expect_exit 64 flyrpc regions
expect_text "$err" "FLYRPC_TRANSPORT: must be nng or socket"

if ! grep -qaE '__[at]san_init' "$FLY_BIN/flyrpc"; then # a sanitizer needs more address space
    step "a client that cannot start libnng's threads uses a socket"
    limited=(prlimit --stack=$((256 << 20)) --as=$((2560 << 20)))
    expect_exit 0 "${limited[@]}" flyrpc regions
    run "${limited[@]}" flyrpc doctor --timeout 60s
    expect_text "$out" "a plain socket (this process may not start enough threads for libnng)"

    step "a client that cannot start any thread says so"
    run prlimit --stack=$((4 << 30)) --as=$((2560 << 20)) flyrpc regions
    [ "$code" -gt 0 ] && [ "$code" -lt 128 ] || fail "exit code $code"
    expect_text "$err" thread
fi

step "a dead edge"
for command in regions "candidates ${size[*]}" "launch ${size[*]}" watch; do
    read -ra words <<<"$command"
    expect_same 69 "Connection refused" flyrpc "${words[@]}" --addr "$address:1"
done
expect_same 69 "No route to host" flyrpc regions --addr 198.51.100.1
expect_same 69 "Network is unreachable" flyrpc regions --addr 203.0.113.1
for transport in nng socket; do
    FLYRPC_TRANSPORT=$transport expect_exit 0 flyrpc regions --addr "$address:1,$FLYRPC_ADDR"
done

step "TLS errors, and a refused token"
expect_exit 0 flynode init --state "$tmp/other" --name other --advertise "$address"
expect_same 69 "TLS: " flyrpc regions --ca "$tmp/other/tls-ca.pem" --timeout 60s
expect_same 69 "closed the connection" flyrpc regions --addr "tcp://$FLYRPC_ADDR" --timeout 60s
expect_same 77 token flyrpc regions --token nonsense --timeout 60s

step "a silent edge"
freeze edge
expect_same 124 "did not answer" flyrpc regions --timeout 1s
thaw edge

for FLYRPC_TRANSPORT in nng socket; do
    export FLYRPC_TRANSPORT
    step "Ctrl-C ends a command that waits for a silent edge, over $FLYRPC_TRANSPORT"
    freeze edge
    start_client flyrpc launch "${size[@]}" --timeout 10m
    wait_for 30 "the connection" client_is_connected
    expect_interrupted
    thaw edge

    step "a watch outlives its edge, and Ctrl-C ends it, over $FLYRPC_TRANSPORT"
    start_client flyrpc watch --json
    wait_for 30 "an event" watch_shows_launch before
    kill9_node edge
    start_edge
    wait_for 60 "an event after the restart" watch_shows_launch after
    expect_interrupted
done
unset FLYRPC_TRANSPORT
stop_node edge

step "libnng does not resolve ::1 on a host with only IPv4 addresses, so the client uses a socket"
if [[ $(ip -6 address show dev lo) != *::1* ]]; then
    skip_part "the fallback: needs IPv6"
    exit 0
fi
free_port
setsid flynode dev --state "$tmp/six/state" --machines "$root/data/machines.csv" --rpc "tcp://[::1]:$port" --http off \
    --regions-file "$root/data/regions.csv" </dev/null >"$tmp/six.log" 2>&1 &
node_pid[six]=$!
wait_for "$ready_s" "the node to serve" grep -q ' node\.serving ' "$tmp/six.log"
FLYRPC_ADDR="[::1]:$port"
FLYRPC_TOKEN=$(token_of six regions,read) || fail "no token"
expect_exit 0 flyrpc regions
expect_transport 'a plain socket \(.*: libnng cannot dial: Address .*\)'
