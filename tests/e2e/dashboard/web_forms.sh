#!/bin/bash
# The pages of apps keep what was typed, act once for each press, refuse in their own words, and name an absent host.
# The script has its own network, with a git server that never answers.
# Labels: slow no-asan browser cost=100
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net --mount true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net --mount bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/run.sh"
[ -n "${FLY_OWN_NET:-}" ] || skip "needs a network of its own"
needs restic

has_host() { flyrpc machines --json 2>/dev/null </dev/null | jq -e 'any(.programs)' >/dev/null; }

ip link set lo up
ip addr add 10.9.0.1/32 dev lo
python3 -c 'import socket, time; server = socket.create_server(("10.9.0.1", 8443)); time.sleep(3600)' &
free_port
export DASH_URL=http://127.0.0.1:$port DASH_HANGS=https://10.9.0.1:8443/shop.git DASH_DIRECTORY=$tmp/shop
cluster_init front --region SIN --roles-for-join peer
start_member front --http "${DASH_URL#http://}"
cluster_join storeroom --roles peer --region SIN
start_member storeroom --host --vm-ports "$vm_ports"
use_edges regions,launch,run,read,destroy,exec,watch,admin front
export DASH_TOKEN=$FLYRPC_TOKEN
wait_for 60 "the host" has_host

step "apps of two users, an entry of the trash, a volume without an app, and jobs"
mkdir "$tmp/shop"
echo 'worker: exec sleep 100000' >"$tmp/shop/Procfile"
expect_exit 0 flyrpc deploy "$tmp/shop" --min-uptime 1s
expect_exit 0 flyrpc apps set shop --schedule 'tidy=@daily true'
expect_exit 0 flyrpc secrets set shop KEY=hunter2-xyzzy
expect_exit 0 flyrpc env set shop URL=pg://ada:hunter2-xyzzy@db MODE=new
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/front/state" --subject bob --scope regions,launch,run,read,destroy) \
    expect_exit 0 flyrpc deploy "$tmp/shop" --name bobs --min-uptime 1s
expect_exit 0 flyrpc deploy "$tmp/shop" --name gone --volume left:/srv:20MB --min-uptime 1s
expect_exit 0 flyrpc apps destroy gone
expect_exit 0 flyrpc work put thumbs --data bad
expect_exit 0 flyrpc work run thumbs --once -- sh -c 'exit 65'
for i in {1..101}; do
    curl -sf -o /dev/null -H "Authorization: Bearer $FLYRPC_TOKEN" -d "$i" "$DASH_URL/v1/work/thumbs" || fail "job $i"
done
expect_exit 0 python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/backups" staple
RESTIC_PASSWORD=staple expect_exit 0 flyrpc backup setup "$tmp/backups"

stop_host() {
    expect_exit 0 flyrpc apps stop shop
    expect_exit 0 flyrpc apps destroy bobs --yes
    stop_node storeroom
}

step "in the browser"
direct app_forms 900
stop_node front
