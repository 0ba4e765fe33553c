#!/bin/bash
# A laptop, its edge and the host are 100 ms apart, with jitter and loss. Transfers with many parts in flight arrive
# whole, also side by side, and when their edge dies. Other calls get through meanwhile.
# Labels: slow no-asan cost=90
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/delay.sh"

edges=tls+tcp://10.74.0.1:7401
far() { fly "$1" --addr "$edges" "${@:2}"; }
volume() { fly volume "$@" --addr "$edges"; }
declare -A job=()
begin() {
    "${@:2}" >"$tmp/$1.log" 2>&1 </dev/null &
    job[$1]=$!
}
finish() {
    local name
    for name in "${!job[@]}"; do wait "${job[$name]}" || fail "$name failed: $(cat "$tmp/$name.log")"; done
    job=()
}
expect_data() { expect_exit 0 cmp "$1" "$tmp/site/data"; }
expect_archive() {
    tar -xOf "$1" ./data >"$tmp/unpacked" || fail "$1 is damaged"
    expect_data "$tmp/unpacked"
}
# The edge's link carries the transfers in both directions.
carried() { on_segment awk '$1 == "p1:" { print $2 + $10 }' /proc/self/net/dev; }
has_carried() { [ "$(carried)" -gt "$1" ]; }
new_data() {
    head -c 8000000 /dev/urandom >"$tmp/site/data"
    tar -C "$tmp/site" -cf "$tmp/data.tar" data
}

app_hosts_up 2
expect_exit 0 far launch --candidates host2 --cores 1 --memory 100MB --volume scratch:/data --wait --json -- sleep 1000
vm=$(json_get .id)
mkdir "$tmp/site"
echo hello >"$tmp/site/index.html"
new_data
delay 2 50+2 0.05
delay "$laptop" 50+2 0.05

step "a deploy, cp and an import run side by side, and another call shares their link"
before=$(carried)
begin deploy far deploy "$tmp/site" --name site --machine host2 --memory 64MB
begin cp far cp "$tmp/site/data" "$vm:/data/data"
begin import volume import one "$tmp/data.tar" --machine host2 --size 40MB
wait_for 60 "the transfers to be under way" has_carried $((before + 8000000))
expect_exit 0 far exec "$vm" -- true
finish

step "all three come back the same"
begin deployed far cp site:/app/data "$tmp/deployed"
begin copied far cp "$vm:/data/data" "$tmp/copied"
begin export volume export one "$tmp/one.tar"
finish
expect_data "$tmp/deployed"
expect_data "$tmp/copied"
expect_archive "$tmp/one.tar"

step "many exports and copies at once overfill no buffer"
for i in {1..6}; do
    begin "export$i" volume export one "$tmp/one$i.tar"
    begin "copy$i" far cp "$vm:/data/data" "$tmp/copy$i"
done
finish
for i in {1..6}; do
    expect_archive "$tmp/one$i.tar"
    expect_data "$tmp/copy$i"
done

step "transfers continue through another edge when theirs dies"
edges+=,tls+tcp://10.74.0.2:7401
cp "$tmp/site/data" "$tmp/first"
new_data
before=$(carried)
begin import volume import two "$tmp/data.tar" --machine host2 --size 40MB
begin export volume export one "$tmp/one.tar"
wait_for 60 "the transfers to be under way" has_carried $((before + 8000000))
kill -KILL "${node_pid[h1]}"
finish
tar -xOf "$tmp/one.tar" ./data | cmp - "$tmp/first" || fail "the export differs"
start_host 1
expect_exit 0 volume export two "$tmp/two.tar"
expect_archive "$tmp/two.tar"

step "a machines file of many parts reaches both peers"
expect_exit 0 at 1 flyrpc invite root --scope regions,read,admin
expect_exit 0 fly login "$(cat "$out")"
awk 'BEGIN { print "name,region,address,cores,memory_gb,note"
    for (i = 1; i <= 6000; i++) printf "m-%d,NRT,h%d.%050d.%050d:1,8,32,%0400d\n", i, i, i, i, i }' >"$tmp/rows.csv"
expect_exit 0 fly machines apply "$tmp/rows.csv" --detach --timeout 30s
for i in 1 2; do
    expect_exit 0 at "$i" flyrpc machines export --timeout 30s
    expect_equal "$(grep -c '^m-' "$out")" 6000 "the rows on peer $i"
done
