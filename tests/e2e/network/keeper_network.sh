#!/bin/bash
# The boundary between a VM and its host: callers' addresses, the connection limit, a program's last bytes,
# slirp4netns and /dev/null. Runs in its own network and mount namespaces.
# Labels: slow no-asan
# shellcheck disable=SC2016
! unshare --mount true 2>/dev/null || [ -n "${OWN_NAMESPACES:-}" ] ||
    OWN_NAMESPACES=1 exec unshare --net --mount bash "$0"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/keeper.sh"
needs slirp4netns

port=7000
traffic=$root/tests/e2e/lib/traffic.py
datagrams=$root/tests/e2e/lib/private/datagrams.py
ip link set lo up
expect_exit 0 ip address add 192.0.2.7/32 dev lo
expect_exit 0 ip address add 2001:db8::7/128 dev lo nodad

# serve ADDRESS [WRAPPER...]
serve() {
    start_vm "{command: [\"python3\", \"-c\", $(jq -Rs . "$traffic"), \"serve\", \"$1\"], port: 8080,
        host_port: $port, bind: \"::\", health: \"tcp\", restart: \"no\", out: true}" "${@:2}"
    settles '.state == "started"'
}
# seen_as HOST ADDRESS
seen_as() {
    expect_exit 0 curl -gsS --noproxy '*' "http://$1:$port/"
    expect_equal "$(cat "$out")" "$2" "the address of a caller from $1"
}

while read -r listens v4 v6 gateway; do
    step "a program that listens on $listens sees no caller as localhost"
    serve "$listens"
    seen_as 192.0.2.7 "$v4"
    seen_as '[2001:db8::7]' "$v6"
    seen_as 127.0.0.1 "$gateway"
    seen_as '[::1]' "$gateway"
    end_keeper
done <<'END'
127.0.0.1 192.0.2.7 10.0.3.2 10.0.3.2
0.0.0.0 192.0.2.7 10.0.3.2 10.0.3.2
:: 192.0.2.7 2001:db8::7 10.0.3.2
::1 fd66:6c79::2 2001:db8::7 fd66:6c79::2
END

step "connections beyond the limit are refused and logged"
serve 127.0.0.1 prlimit --nofile=264
expect_exit 0 python3 "$traffic" hold 127.0.0.1 "$port" 150
expect_equal "$(cat "$out")" 100 "served connections"
expect_log "the limit of 100 open incoming connections is reached (1 refused so far)"
wait_for 30 "a free connection" curl -sf -o "$out" "http://127.0.0.1:$port/"

step "a slow client gets everything that the program wrote before it exited"
exec {slow}<>"/dev/tcp/127.0.0.1/$port"
printf 'GET /last' >&"$slow"
settles '.state == "stopped"'
end_keeper
expect_log "wrote $(wc -c <&"$slow") bytes"

step "the host's /dev/null is repaired, and stays the host's"
mkdir "$tmp/dev"
expect_exit 0 mount -t tmpfs -o dev none "$tmp/dev"
expect_exit 0 mknod -m 640 "$tmp/dev/null" c 1 3
chown "$ids:$ids" "$tmp/dev/null"
expect_exit 0 mount --bind "$tmp/dev/null" /dev/null
umount "$tmp/dev"
change='chmod 600 /dev/null /dev/stdin; cat /dev/stdin && echo'
start_vm "{command: [\"sh\", \"-c\", \"$change by-program; sleep 1000\"]}"
expect_log "out by-program"
in_vm sh -c "$change by-exec" </dev/null
expect_text "$out" by-exec
ctl "{\"do\":\"exec\",\"log\":\"cron\",\"command\":[\"sh\",\"-c\",\"$change by-cron\"]}"
expect_log "out by-cron"
expect_equal "$(stat -c '%u:%g %a' /dev/null)" "0:0 666" "/dev/null"
end_keeper

python3 -c 'import socket
s = socket.socket(type=socket.SOCK_DGRAM)
s.bind(("192.0.2.7", 53))
while True:
    s.sendto(*s.recvfrom(512))' &
echo $! >"$tmp/server"
reaches_server() {
    in_vm timeout 5 bash -c 'exec 3<>/dev/udp/192.0.2.7/53; echo query >&3; head -c 6 <&3'
    grep -q query "$out"
}
step "slirp4netns is confined and restarted"
serve 127.0.0.1
slirp=$(pgrep -P "$(cat "$vm/lock")" -x slirp4netns)
grep -q '^Seccomp:.2' "/proc/$slirp/status" || fail "slirp4netns has no seccomp filter"
[ ! -e "/proc/$slirp/root/usr" ] || fail "slirp4netns sees the host's files"
kill -KILL "$slirp"
expect_log "slirp4netns was restarted"
wait_for 30 "the UDP server" reaches_server
seen_as 192.0.2.7 192.0.2.7
in_vm curl -sS "http://192.0.2.7:$port/" # the caller's address is still reachable from inside
expect_equal "$(cat "$out")" 192.0.2.7
end_keeper

while read -r listens v4 v6; do
    step "a program that listens on UDP at $listens sees a published port's clients, and its replies return"
    start_vm "{command: [\"python3\", \"-c\", $(jq -Rs . "$datagrams"), \"serve\", \"$listens\"], out: true}"
    expect_log listening
    expect_exit 0 python3 "$datagrams" ask "$vm" published ::ffff:192.0.2.7 2001:db8::7
    expect_equal "$(xargs <"$out")" "$v4 $v6" "the clients' addresses"
    end_keeper
done <<'END'
0.0.0.0 192.0.2.7 10.0.3.2
:: ::ffff:192.0.2.7 2001:db8::7
::1 fd66:6c79::2 2001:db8::7
END

step "a datagram wakes a sleeping program, and another VM cannot choose its source address"
start_vm "{command: [\"python3\", \"-c\", $(jq -Rs . "$datagrams"), \"serve\", \"0.0.0.0\"], sleep_ms: 1000}"
expect_log "idle: stopping"
expect_exit 0 python3 "$datagrams" ask "$vm" link ::ffff:192.0.2.7
expect_equal "$(cat "$out")" 10.0.3.2 "the caller's address"
expect_log waking
end_keeper
