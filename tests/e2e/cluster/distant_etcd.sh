#!/bin/bash
# A peer is 400 ms from its three external etcd servers, with TLS, jitter and 1 % loss. It serves, takes launches, and
# goes on when its server dies.
# Labels: long cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/hosts.sh"
. "$root/tests/e2e/lib/delay.sh"
needs openssl
unpacked etcd etcd-server
etcd_program=$program

says() { at 1 flyrpc "${@:2}" --json 2>"$err" </dev/null | tee "$out" | jq -e "$1" >/dev/null; }
launch() { expect_exit 0 at 1 flyrpc launch --region SIN --cores 1 --memory 1 --key "$1" --json; }

step "a peer moves its slice into a distant etcd"
hosts_up 2
delay 2 195+5 1
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=etcd -days 1 \
    -addext subjectAltName=IP:10.74.0.2 -keyout "$tmp/etcd.key" -out "$tmp/etcd.crt" 2>/dev/null || fail "no certificate"
for i in 1 2 3; do
    setsid nsenter --net="/run/netns/$(space 2)" "$etcd_program" --name "m$i" --data-dir "$tmp/etcd$i" \
        --listen-client-urls "https://10.74.0.2:237$i" --advertise-client-urls "https://10.74.0.2:237$i" \
        --listen-peer-urls "http://127.0.0.1:238$i" --initial-advertise-peer-urls "http://127.0.0.1:238$i" \
        --initial-cluster m1=http://127.0.0.1:2381,m2=http://127.0.0.1:2382,m3=http://127.0.0.1:2383 \
        --cert-file "$tmp/etcd.crt" --key-file "$tmp/etcd.key" </dev/null >"$tmp/etcd$i.log" 2>&1 &
    node_pid[etcd$i]=$!
done
printf 'name,region,cores,memory\nsin-1,SIN,64,32GB\n' >"$tmp/machines.csv"
expect_exit 0 at 1 flynode init --advertise 10.74.0.1
service 1 --machines "$tmp/machines.csv" --etcd-ca "$tmp/etcd.crt" \
    --etcd https://10.74.0.2:2371,https://10.74.0.2:2372,https://10.74.0.2:2373
wait_for 90 "the peer" serves 1
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,read,admin
expect_exit 0 at 1 flyrpc login "$(cat "$out")"
wait_for 30 "the machine" says 'length == 1' machines

step "launches succeed, and the peer keeps its server"
troubles=$(grep -c etcd.trouble "$tmp/h1/log")
for i in {1..8}; do launch "key-$i"; done
vm=$(json_get .id)
expect_equal "$(grep -c etcd.trouble "$tmp/h1/log")" "$troubles" "the warnings about etcd"

step "it goes on at another server"
port=$(nsenter --net="/run/netns/$(space 1)" ss -Htn state established dst 10.74.0.2 | grep -om1 ':237[123]')
kill -KILL "${node_pid[etcd${port: -1}]}"
launch key-9
launch key-8
expect_equal "$(json_get .id)" "$vm" "the key's VM"
