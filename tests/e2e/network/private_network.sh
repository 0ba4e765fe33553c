#!/bin/bash
# Relayed apps on two hosts, with Redis, dnsmasq, dig, Node and musl: processes and linked apps reach each other
# by name on any TCP and UDP port, before they are healthy, and while their node is down. Other apps stay unreachable.
# Labels: slow no-asan cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/database_images.sh"
needs /usr/sbin/dnsmasq dig musl-gcc node umoci redis-cli

# replicas APP PROCESS - prints the ids of its VMs
replicas() {
    fly rpc call --json fly.v1.Apps/Get "{\"name\":\"$1\"}" </dev/null |
        jq -r --arg process "$2" '.status.replicas[] | select(.process == $process) | .vm.id'
}
# prints VM TEXT COMMAND... - the command's output in the VM starts with TEXT
prints() {
    expect_exit 0 fly exec "$1" -- "${@:3}"
    [[ "$(cat "$out")" == "$2"* ]] || fail "'${*:3}' did not print '$2'"
}
peer=(python3 /app/peer.py)
unknown() {
    run fly exec "$1" -- getent hosts "$2" </dev/null
    expect_equal "$code" 2 "the exit code of getent for $2"
}

app_hosts_up 2
for app in shop eves; do
    mkdir "$tmp/$app"
    cp "$root/tests/e2e/lib/private/peer.py" "$tmp/$app"
done
cat >"$tmp/lookup.c" <<'END'
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
int main(int argc, char **argv)
{
    struct addrinfo *found;
    return argc != 2 || getaddrinfo(argv[1], NULL, NULL, &found) != 0 ||
           puts(inet_ntoa(((struct sockaddr_in *)found->ai_addr)->sin_addr)) < 0;
}
END
expect_exit 0 musl-gcc -static -o "$tmp/shop/musl-lookup" "$tmp/lookup.c"
cat >"$tmp/shop/flylight.toml" <<'END'
[processes]
web = { command = "python3 peer.py serve web worker", count = 2 }
worker = { command = "python3 peer.py serve worker", count = 2 }
dns = "/usr/sbin/dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --host-record=till.test,192.0.2.44"
END

step "web becomes healthy only after a worker, which has no port, has answered"
redis_image "$tmp/redis.tar"
expect_exit 0 fly deploy "$tmp/redis.tar" --name cache --network relayed
# shellcheck disable=SC2046
expect_exit 0 fly deploy "$tmp/shop" --network relayed --link cache --link eves $(seq -f '--link app-%g' 300)
mapfile -t webs < <(replicas shop web)
mapfile -t workers < <(replicas shop worker)
expect_equal "${#webs[@]} ${#workers[@]}" "2 2" "the numbers of replicas"
for i in 1 2; do
    [ -d "$tmp/home$i/state/vms/${webs[0]}" ] || [ -d "$tmp/home$i/state/vms/${webs[1]}" ] || fail "host $i has no web"
done

for vm in "${webs[@]}"; do
    step "$vm reaches processes and links, by TCP and UDP"
    prints "$vm" PONG redis-cli -h cache ping
    prints "$vm" PONG redis-cli -h cache.internal ping
    for way in +notcp +tcp; do prints "$vm" 192.0.2.44 dig +short "$way" +time=20 @dns till.test; done
    prints "$vm" worker "${peer[@]}" tcp worker
    expect_text "$out" " 10.0.3.2"
    prints "$vm" worker "${peer[@]}" udp worker.process.shop.internal
    expect_text "$out" " 10.0.3.2"
done

step "an app's name means its main process, and connections are spread over the replicas"
expect_exit 0 fly exec "${workers[0]}" -- sh -c "for _ in \$(seq 30); do ${peer[*]} tcp shop.internal; done"
expect_equal "$(sort -u "$out")" "$(printf 'web %s 10.0.3.2\n' "${webs[@]}" | sort)" "the answers"

step "glibc, dig, musl and Node find the same address"
prints "${webs[0]}" 127.0. getent hosts worker
address=$(awk '{ print $1 }' "$out")
prints "${webs[0]}" "$address" dig +short worker
prints "${webs[0]}" "$address" /app/musl-lookup worker
prints "${webs[0]}" "$address" node -e 'dns.resolve4("worker.internal", (_, all) => console.log(all[0]))'

step "1,000 connections at once, and 1,000 UDP peers"
prints "${webs[0]}" 1000 "${peer[@]}" crowd worker 1000

step "a one-off run reaches the app's processes, and a link works in both directions"
expect_exit 0 fly run shop -- "${peer[@]}" tcp worker
expect_text "$out" worker
for name in app-300 other; do
    expect_exit 0 fly launch --region SIN --cores shared --memory shared:100MB --name "$name" --dir "$tmp/eves" --wait -- \
        "${peer[@]}" serve "$name"
done
# A VM without a port is launched before it listens, and the other host learns of it later. The server binds UDP first.
reaches() { fly exec "$1" -- "${peer[@]}" tcp "$2" >"$out" 2>"$err" </dev/null; }
wait_for 60 "app-300 to listen" reaches "${webs[0]}" app-300
wait_for 60 "app-300 to know the link" reaches app-300 shop
prints "${webs[0]}" app-300 "${peer[@]}" udp app-300
prints app-300 web "${peer[@]}" tcp shop

step "connections wake a sleeping VM, from both hosts"
expect_exit 0 fly launch --region SIN --cores shared --memory shared:100MB --name app-1 --dir "$tmp/eves" --port 7000 --sleep 1s \
    --wait -- "${peer[@]}" serve app-1
has_slept() { [ "$(fly logs app-1 </dev/null | grep -c "idle: stopping")" -ge "$1" ]; }
for i in 0 1; do
    wait_for 60 "the VM to sleep" has_slept $((i + 1))
    prints "${webs[i]}" 200 "${peer[@]}" burst app-1 200
done

step "apps without a link, and other users' apps, are unreachable"
unknown "${webs[0]}" other.internal
unknown other shop.internal
expect_exit 0 at 1 flyrpc invite eve
expect_exit 0 at 2 flyrpc login "$(cat "$out")"
expect_exit 0 at 2 flyrpc launch --region SIN --cores shared --memory shared:100MB --name eves --dir "$tmp/eves" --link shop --wait -- \
    "${peer[@]}" serve eves
for name in shop worker.process.shop.internal; do
    run at 2 flyrpc exec eves -- "${peer[@]}" tcp "$name" </dev/null
    expect_text "$err" ConnectionResetError
done
expect_exit 0 at 2 flyrpc exec eves -- bash -c 'echo >/dev/udp/shop/7000'
refuses_udp() { at 2 flyrpc logs eves </dev/null | grep "shop:7000/udp: the VM belongs to another user" >/dev/null; }
wait_for 30 "the refusal of UDP" refuses_udp
run fly exec "${webs[0]}" -- "${peer[@]}" tcp eves </dev/null
expect_text "$err" ConnectionResetError

step "new connections within a host do not need its node"
# in_network VM COMMAND... - runs it in the VM's network and file system, without a node
in_network() { run nsenter --target "$(jq .pid "$tmp"/home[12]/state/vms/"$1"/state.json)" --net --mount "${@:2}"; }
kill -KILL "${node_pid[h1]}" "${node_pid[h2]}"
for vm in "${workers[@]}"; do
    for way in tcp udp; do
        for name in web shop.internal web.process.shop.internal; do
            in_network "$vm" "${peer[@]}" "$way" "$name"
            expect_text "$out" "web "
        done
    done
    in_network "$vm" "${peer[@]}" tcp eves
    expect_text "$err" ConnectionResetError
    in_network "$vm" getent hosts other.internal
    expect_equal "$code" 2 "the exit code of getent for an app without a link"
done
