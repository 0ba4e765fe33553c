#!/bin/bash
# Three cloud machines whose public addresses are on no interface, and which cannot reach their own public addresses,
# serve apps, the dashboard, etcd and a standby volume with only --advertise.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/routers.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"

page_has() { at "$laptop" curl -sSfk -m 30 "${@:2}" 2>"$err" | grep >/dev/null "$1"; }
healthy_on() { at "$1" flyrpc doctor >"$out" 2>"$err"; grep -q '^ok  *ports' "$out"; }
edges=(10.74.0.1 10.74.0.2 10.74.0.3)
laptop=4
volumes=(data)

with_etcd
hosts_up "$laptop"
trap app_hosts_end EXIT
for i in 1 2 3; do behind_nat "$i" forwards; done

step "the cluster forms, and moves its slices into etcd"
expect_exit 0 at 1 flynode init --host --advertise 10.74.0.1 --json
join_token=$(json_get .join_token)
start_host 1
for i in 2 3; do
    expect_exit 0 at "$i" flynode join --host --advertise "10.74.0.$i" "$join_token"
    start_host "$i"
done
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,run,exec,read,destroy,watch,admin
expect_exit 0 fly login "$(cat "$out")"
await_quorum

step "every edge serves an app by name, at its stable port and at a published port"
mkdir "$tmp/shop" "$tmp/db"
cp "$root/tests/e2e/lib/private/routed.py" "$tmp/db"
echo "web: python3 routed.py serve 0.0.0.0:7000" >"$tmp/db/Procfile"
echo hello >"$tmp/shop/index.html"
expect_exit 0 fly deploy "$tmp/shop" --count 3 --json
expect_json '.url | test("^http://10.74.0.[123]:")'
stable=$(json_get .port)
expect_mounts
expect_exit 0 fly deploy "$tmp/db" --port 7000 --publish 7070:7000 --publish 7070:7000/udp --volume data:/data
for edge in "${edges[@]}"; do
    wait_for 30 "the name at $edge" page_has hello -H "Host: shop.local" "http://$edge/"
    wait_for 30 "the stable port of $edge" page_has hello "http://$edge:$stable/"
    for way in tcp udp; do
        wait_for 30 "$way port 7070 of $edge" at "$laptop" python3 "$tmp/db/routed.py" "$way" "$edge" 7070 >/dev/null
    done
done
for i in 1 2 3; do
    port=$(jq 'select(.name == "shop") | .host_port' "$tmp/home$i"/state/vms/*/vm.json)
    page_has hello "http://10.74.0.$i:$port/" || fail "the host port of the replica on host $i does not answer"
done

step "a host with one replica serves it by itself"
expect_exit 0 fly scale shop 1
for edge in "${edges[@]}"; do
    wait_for 30 "the name at $edge" page_has hello -H "Host: shop.local" "http://$edge/"
done

step "the dashboard has the public address, and its edge deploys through itself"
expect_exit 0 fly members --json
expect_json 'all(.[]; .http | test("^https://10.74.0.[123]:7403"))'
expect_text "$tmp/h1/log" "url=https://10.74.0.1:7403"
expect_exit 0 fly token create --subject ada --scope launch,run,exec,read,destroy
bearer="Authorization: Bearer $(cat "$out")"
page_has shop -H "$bearer" https://10.74.0.1:7403/v1/apps || fail "the dashboard does not list the app"
echo uploaded >"$tmp/shop/index.html"
tar -czf "$tmp/shop.tar.gz" -C "$tmp/shop" .
page_has change -H "$bearer" -T "$tmp/shop.tar.gz" https://10.74.0.1:7403/v1/apps/shop/archive || fail "no upload"
wait_for 120 "the uploaded release" page_has uploaded "http://10.74.0.1:$stable/"

step "commands on a host print the public address, and doctor finds no closed port"
expect_exit 0 at 1 flyrpc deploy "$tmp/shop" --name local --json
expect_json '.port_url | test("^http://10.74.0.1:")'
wait_for 60 "doctor" healthy_on 1

step "a standby follows the volume"
wait_for 120 "the protection" fly protect db
