#!/bin/bash
# The limit of automatic ports, --public, and what the commands say about them. Root only.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/patched.sh"
[ -n "${FLY_ISOLATED:-}" ] || skip "needs a network namespace of its own"
needs haproxy

host=203.0.113.1 lan=192.168.9.2 named=198.51.100.2 stranger=203.0.113.2
{
    ip netns add visitors && ip link add inner type veth peer name outer netns visitors &&
        ip link set inner up && ip -n visitors link set outer up &&
        for address in $lan $named $stranger; do
            ip address add "${address%.2}.1/24" dev inner && ip -n visitors address add "$address/24" dev outer
        done
} || skip "needs veth devices"

# start NAME ADDRESS [OPTIONS]
start() {
    mkdir -p "$tmp/$1" && : >>"$tmp/$1/log"
    serving_seen[$1]=$(grep -c ' node\.serving ' "$tmp/$1/log") || true
    setsid flynode run --state "$tmp/$1/state" --rpc "$2" --beacon=off --mdns=off --http off --grpc off \
        --names 0.0.0.0:7480 --lan-networks 198.51.100.0/24 "${@:3}" </dev/null >>"$tmp/$1/log" 2>&1 &
    node_pid[$1]=$!
    wait_for "$ready_s" "node $1 to serve" member_serves "$1"
}
# reaches SOURCE PORT
reaches() { ip netns exec visitors curl -sf -m 20 -o /dev/null --interface "$1" "http://$host:$2/"; }
misses() { ! reaches "$@"; }
read_ports() {
    expect_exit 0 flyrpc apps show site --json
    stable=$(json_get .port)
    own=$(json_get '.audiences[] | select(.kind == "host_port").address | split(":")[1]')
}
states() {
    flyrpc apps show site --json >"$out" &&
        jq -e --arg a "$1" '[.audiences[] | select(.kind | test("stable|host")).audience] == [$a, $a]' "$out" >/dev/null
}
# expect_audience lan|everyone - as stated, and as the visitors find it
expect_audience() {
    local each
    wait_for 30 "the audience $1" states "$1"
    read_ports
    for each in "$stable" "$own"; do
        wait_for 30 "port $each to answer the LAN" reaches $lan "$each"
        reaches $named "$each" || fail "port $each refuses a network of --lan-networks"
        if [ "$1" = lan ]; then misses $stranger "$each"; else reaches $stranger "$each"; fi ||
            fail "the audience of port $each is not $1"
    done
}
deploy() { flyrpc deploy "$tmp/site" "$@"; }
has_host() { flyrpc machines --json | grep >/dev/null '"host":{'; }

mkdir "$tmp/one" "$tmp/site"
echo one >"$tmp/site/index.html"
expect_exit 0 flynode init --state "$tmp/one/state" --name one --advertise $host --region SIN
start one $host --host
FLYRPC_TOKEN=$(token_of one regions,launch,run,read,destroy,exec,watch,admin) || fail "no token"
export FLYRPC_TOKEN FLYRPC_EDGE=$host FLYRPC_CA=$tmp/one/state/tls-ca.pem
wait_for 30 "the host" has_host

step "without the limit, deploy and doctor warn"
expect_exit 0 deploy --publish 9000:8080
expect_text "$err" "warning: the automatic ports of site accept everyone at the public address"
expect_audience everyone
run flyrpc doctor --json
expect_json 'any(.[]; .about == "audience" and .level == "warning" and .ok and .warning)'

step "the limit applies to a running app, and not to its published port"
expect_exit 64 flyrpc audience public
expect_exit 0 flyrpc audience lan --json
expect_json '. == {automatic_ports: "lan", apps: ["site"], public_apps: [], warnings: []}'
misses $stranger "$own" || fail "the command returned before the host port was limited"
expect_audience lan
reaches $stranger 9000 || fail "the published port is limited"
expect_exit 0 deploy --name new --plan --json
expect_json '.audiences | map(select(.kind == "stable_port").audience) == ["lan"]'
expect_exit 0 flyrpc apps show site
for line in "lan       name site.local" "lan       stable port $stable/tcp" "everyone  published port 9000/tcp"; do
    expect_text "$out" "$line"
done

step "it holds while the node is down, and if the node loses its settings"
kill9_node one
reaches $lan "$own" && misses $stranger "$own" || fail "the host port changed with the node"
mv "$tmp/one/state/tokens" "$tmp/tokens"
start one $host --host
expect_audience lan

step "--public opens an unchanged app, and later deploys keep it"
expect_exit 0 deploy --public --plan --json
expect_json '.public and all(.audiences[]; (.audience == "lan") == (.kind == "name"))'
expect_exit 0 deploy --public --json
expect_json '.release == 1 and any(.change_summary[]; .name == "public" and .audience == "everyone")'
cat "$tmp"/*/log >"$tmp/events"
expect_text "$tmp/events" "made the app public"
refuse_text "$tmp/events" "started the app"
echo two >"$tmp/site/index.html"
expect_exit 0 deploy
expect_text "$err" "keeping --public"
expect_audience everyone

step "the app's file ends it, and a rollback does not bring it back"
echo 'public = false' >"$tmp/site/flylight.toml"
echo three >"$tmp/site/index.html"
expect_exit 0 deploy
expect_text "$err" "accept only the LAN"
expect_exit 0 flyrpc rollback site
expect_audience lan

step "a replica from an older version is not reported as limited"
stop_node one
mkdir "$tmp/bin"
ln -s "$FLY_BIN"/fly* "$tmp/bin"
patch_program flynode # a node runs the programs that are beside its own file
patch_program flykeeper "$own_release" "" # such a keeper records no release
PATH=$tmp/bin:$PATH start one $host --host
echo four >"$tmp/site/index.html"
expect_exit 0 deploy
expect_audience lan
stop_node one
for file in "$tmp"/one/state/vms/*/vm.json; do
    jq 'del(.app)' "$file" >"$tmp/vm.json" && cat "$tmp/vm.json" >"$file"
done
start one $host --host
wait_for 30 "the stable port" reaches $lan "$stable"
expect_exit 0 flyrpc audience --json
expect_json '.automatic_ports == "lan" and (.warnings[0] | contains("flyrpc restart site"))'
expect_exit 0 flyrpc restart site
expect_audience lan

step "an admin ends the limit"
expect_exit 0 flyrpc audience everyone
expect_audience everyone
expect_exit 0 flyrpc apps destroy site --purge
stop_node one
