#!/bin/bash
# Routed replicas on two hosts: each has an address that means the same everywhere, and that only its own network
# reaches. Connections survive deploys and a node's restart, wake a sleeping app, and end when their host is lost.
# Labels: slow cost=80
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
needs nft

tool=(python3 /app/routed.py)
replicas() { fly ps "$1" --json </dev/null | jq -r '.[].id'; }
directory_of() { echo "$tmp"/home[12]/state/vms/"$1"; }
address_of() { jq -r .address "$(directory_of "$1")/vm.json"; }
host_of() { [ -d "$tmp/home1/state/vms/$1" ] && echo 1 || echo 2; }
# enter VM COMMAND... - runs it in the VM's network and file system, without a node
enter() { nsenter --target "$(jq .pid "$(directory_of "$1")/state.json")" --net --mount "${@:2}"; }
# says VM TEXT ARGUMENT... - the tool prints the text in that VM
says() { enter "$1" "${tool[@]}" "${@:3}" >"$out" 2>"$err" </dev/null && [ "$(cat "$out")" = "$2" ]; }
expect_says() { says "$@" || fail "'${*:3}' in $1 did not print '$2'"; }
lookup() { enter "$1" getent hosts "$2" | awk "{ print \$${3:-1} }"; }
# app NAME PLACE... - makes a directory whose program listens at these places
app() {
    mkdir "$tmp/$1"
    cp "$root/tests/e2e/lib/private/routed.py" "$tmp/$1"
    echo "web: python3 routed.py serve ${*:2}" >"$tmp/$1/Procfile"
}

app_hosts_up 2
app shop 0.0.0.0:7000
app db 127.0.0.1:7001 ::1:7002 own:7003 0.0.0.0:7000
for name in other eves nap; do app "$name" 0.0.0.0:7000; done
expect_exit 0 fly deploy "$tmp/db" --port 7000 --private
expect_exit 0 fly deploy "$tmp/nap" --port 7000 --private --sleep 1s
expect_exit 0 fly deploy "$tmp/other" --port 7000 --private --count 2
expect_exit 0 fly deploy "$tmp/shop" --port 7000 --private --count 2 --link db --link nap
expect_exit 0 at 1 flyrpc invite eve
expect_exit 0 at 2 flyrpc login "$(cat "$out")"
expect_exit 0 at 2 flyrpc deploy "$tmp/eves" --port 7000 --private
mapfile -t webs < <(replicas shop)
db=$(replicas db) eves=$(at 2 flyrpc ps eves --json | jq -r '.[].id')
[ "$(host_of "${webs[0]}")" != "$(host_of "${webs[1]}")" ] || fail "both replicas are on one host"
near=${webs[0]} far=${webs[1]}
[ "$(host_of "$near")" = "$(host_of "$db")" ] || near=${webs[1]} far=${webs[0]}

step "a server sees its caller's address, within a host and between hosts"
for vm in "${webs[@]}"; do
    own=$(address_of "$vm")
    [[ $own == 172.23.* ]] || fail "$vm has the address $own"
    for target in db db.internal "$db" "$(address_of "$db")"; do
        expect_says "$vm" "$db $own" tcp "$target" 7000
        expect_says "$vm" "$db $own" udp "$target" 7000
    done
    expect_says "$db" "$vm $(address_of "$db")" tcp "$own" 7000
    expect_equal "$(lookup "$db" "$own" 2)" "$vm" "the name of $own"
done
expect_equal "$(lookup "$near" db)" "$(lookup "$far" db)" "the address of db on the other host"

step "listeners on localhost and on the replica's own address are reachable"
for vm in "${webs[@]}"; do
    for port in 7001 7003; do
        expect_says "$vm" "$db $(address_of "$vm")" tcp db "$port"
        expect_says "$vm" "$db $(address_of "$vm")" udp db "$port"
    done
    expect_says "$vm" "$db fd66:6c79::2" tcp db 7002
done
expect_exit 0 fly run shop -- "${tool[@]}" tcp db 7003
expect_text "$out" "$db 172.23.0.1"

step "a connection waits for a program that is starting"
app late 0.0.0.0:7000
fly deploy "$tmp/late" --port 7000 --private --link shop --env DELAY=3 >"$tmp/late.out" 2>&1 </dev/null &
deploy=$!
wait_for 60 "the name" eval '[ -n "$(lookup "$near" late)" ]'
expect_exit 0 enter "$near" "${tool[@]}" tcp late 7000
wait "$deploy" || fail "the deploy failed: $(cat "$tmp/late.out")"
expect_exit 0 fly apps destroy late
wait_for 60 "the name to go" eval '[ -z "$(lookup "$near" late)" ]'

step "an app's name leads to every replica, also from one of them"
expect_exit 0 enter "$near" sh -c "for _ in \$(seq 30); do ${tool[*]} tcp shop.internal 7000; done"
expect_equal "$(sort -u "$out")" "$(sort <<<"$near 172.23.0.1"$'\n'"$far $(address_of "$near")")" "the answers"

step "other apps and other users reach no address, and cannot use another's"
for vm in $(replicas other) "$eves"; do
    for target in "$(address_of "$db")" "$(lookup "$near" db)"; do
        expect_says "$vm" "" closed "$target" 7000
    done
    expect_says "$near" "" closed "$(address_of "$vm")" 7000
    expect_equal "$(lookup "$vm" "$db")" "" "the address of $db for $vm"
done
datagrams() { fly logs db </dev/null | grep -c "datagram from $(address_of "$1")\$"; }
marked() { [ "$(datagrams "$near")" -gt "$before_near" ] && [ "$(datagrams "$far")" -gt "$before_far" ]; }
wait_for 60 "the log of the earlier datagrams" eval '[ "$(datagrams "$near") $(datagrams "$far")" = "6 6" ]'
before_near=6 before_far=6
for vm in $(replicas other); do
    for source in "${webs[@]}"; do expect_says "$vm" "" forge "$(address_of "$db")" 7000 "$(address_of "$source")"; done
done
for vm in "${webs[@]}"; do expect_says "$vm" "$db $(address_of "$vm")" udp db 7000; done
wait_for 60 "the log of the genuine datagrams" marked
expect_equal "$(datagrams "$near") $(datagrams "$far")" "7 7" "the numbers of datagrams"

step "the first connection or datagram wakes a sleeping app"
nap=$(replicas nap)
sleeps() { fly status "$nap" --json </dev/null | jq -e '.reason == "sleeping"' >/dev/null; }
for way in tcp udp; do
    for vm in "${webs[@]}"; do
        wait_for 60 "nap to sleep" sleeps
        expect_says "$vm" "$nap $(address_of "$vm")" "$way" nap 7000
    done
done

step "a name's address survives a deploy, which fails no connection and moves a UDP flow"
pids=()
for vm in "${webs[@]}"; do
    for way in tcp udp; do
        enter "$vm" "${tool[@]}" steady "$way" db 7000 >"$tmp/$vm.$way" 2>&1 </dev/null &
        pids+=($!)
        wait_for 60 "an answer by $way" grep -qsx "$db" "$tmp/$vm.$way"
    done
done
expect_exit 0 fly env set db ROUND=2
old=$db
is_replaced() { db=$(replicas db) && [[ $db =~ ^[0-9a-z]{12}$ ]] && [ "$db" != "$old" ]; }
wait_for 60 "the old replica to end" is_replaced
for vm in "${webs[@]}"; do
    for way in tcp udp; do wait_for 60 "the new replica by $way" grep -qsx "$db" "$tmp/$vm.$way"; done
    expect_exit 0 fly exec "$vm" -- touch /tmp/enough
done
for pid in "${pids[@]}"; do wait "$pid" || fail "a connection failed: $(cat "$tmp"/*.tcp)"; done
[ "$(host_of "$near")" = "$(host_of "$db")" ] || read -r near far <<<"$far $near"

step "traffic needs no node, and the next node finds the router and the carrier"
held=()
for vm in "${webs[@]}"; do
    enter "$vm" "${tool[@]}" hold db 7000 >"$tmp/$vm.held" 2>&1 </dev/null &
    held+=($!)
    wait_for 60 "the first answer" grep -qs "$db" "$tmp/$vm.held"
done
host=$(host_of "$db") shop=$(lookup "$db" shop)
carrier=$(carrier_of "$host") || fail "host $host has no carrier"
in_router() { nsenter --net="$(directory_of "$1")/../../network/holder.$1" "${@:2}"; }
kill -KILL "${node_pid[h$host]}"
expect_says "$near" "$db $(address_of "$near")" tcp db 7000
expect_says "$far" "$db $(address_of "$far")" tcp db 7000
expect_says "$eves" "" closed "$(address_of "$db")" 7000
wait_for 30 "the router to notice" eval '! in_router "$near" ip link show hosts-names >/dev/null 2>&1'
expect_says "$db" "$near $(address_of "$db")" several "$shop" 7000
start_host "$host"
wait_for 60 "the node to run commands" fly exec "$near" -- touch /tmp/again
expect_says "$far" "$db $(address_of "$far")" tcp db 7000
expect_equal "$(carrier_of "$host")" "$carrier" "the carrier"

step "a node replaces a carrier that has died, and connections survive that"
for each in 1 2; do
    kill -KILL "$(carrier_of "$each")"
    wait_for 90 "the hosts to connect again" says "$far" "$db $(address_of "$far")" tcp db 7000
done
wait_for 60 "the node to run commands" fly exec "$far" -- touch /tmp/again
for pid in "${held[@]}"; do wait "$pid" || fail "a connection did not survive: $(cat "$tmp"/*.held)"; done
expect_exit 0 fly restart "$db" --wait
wait_for 60 "the restarted replica" says "$near" "$db $(address_of "$near")" tcp db 7000

step "a restarted node replaces a carrier whose library was updated"
mkdir "$tmp/libraries"
cp "$(ldd "$FLY_BIN/flynode" | awk '/libssl/ { print $3 }')" "$tmp/libraries"
carrier_maps() { grep -qs "$1" "/proc/$(carrier_of "$host")/maps"; }
kill -KILL "${node_pid[h$host]}" "$(carrier_of "$host")"
printf '#!/bin/sh\nLD_LIBRARY_PATH=%q exec %q "$@"\n' "$tmp/libraries" "$FLY_BIN/flynode" >"$tmp/libraries/flynode"
chmod +x "$tmp/libraries/flynode"
PATH=$tmp/libraries:$PATH start_host "$host"
wait_for 90 "a carrier with the copy" carrier_maps "$tmp/libraries/"
rm -r "$tmp/libraries"
kill -KILL "${node_pid[h$host]}"
start_host "$host"
wait_for 90 "a carrier with the system's library" carrier_maps '/usr/lib/.*libssl'
wait_for 90 "the hosts to connect again" says "$far" "$db $(address_of "$far")" tcp db 7000
wait_for 60 "the node to run commands" fly exec "$near" -- true

step "a connection that only waits is reset when the other host is lost"
enter "$far" "${tool[@]}" listen db 7000 >"$tmp/idle" 2>&1 </dev/null &
wait_for 60 "the first answer" grep -qs "$db" "$tmp/idle"
power_off "$host"
wait_for 90 "the reset" grep -q ConnectionResetError "$tmp/idle"
