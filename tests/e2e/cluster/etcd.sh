#!/bin/bash
# A peer whose slice's log is in etcd: it moves there with all that it held, goes on when its servers
# come and go, and cannot be taken for one whose log is still in its folder.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/etcd.sh"

{
    echo name,region,address,cores,memory_bytes,status
    echo sin-0,SIN,10.0.0.1:1,64,256000000000,available
} >"$tmp/machines.csv"

peer() { "$1" a --roles peer,edge --machines "$tmp/machines.csv" "${@:2}"; }
launch() { flyrpc launch --region SIN --memory 1 --cores 1 --json "$@"; }

step "a slice in a folder moves into etcd, with its VMs and keys"
etcd_make 3
cluster_init a --region SIN
peer start_member
use_edges launch,read,destroy a
expect_exit 0 launch --key first
vm=$(json_get .id)
stop_node a
etcd_start 0 1 2
peer start_member --etcd "$etcd_urls"
expect_exit 0 launch --key first
expect_equal "$vm" "$(json_get .id)" "the key's VM"
expect_exit 0 launch --key second
second=$(json_get .id)
stop_node a

step "started without etcd, it says where its log is"
peer launch_member
wait_for 30 "it to end" node_stopped a
expect_text "$tmp/a/log" "this slice's log is in etcd now: start the node with --etcd $etcd_urls"

step "killed, it comes back with everything"
peer start_member --etcd "$etcd_urls"
expect_exit 0 launch --key third
third=$(json_get .id)
kill9_node a
peer start_member --etcd "$etcd_urls"
expect_exit 0 flyrpc list --json
expect_json 'map(.id) | sort == ($ids | split(" ") | sort)' --arg ids "$vm $second $third"

step "in time it speaks to the server that leads"
figure() { curl -s "$1/metrics" | awk -v name="$2" '$1 ~ name { sum += $2 } END { print sum + 0 }'; }
order=()
for url in "${etcd_client[@]}"; do
    if [ "$(figure "$url" '^etcd_server_is_leader$')" -eq 1 ]; then order+=("$url"); else order=("$url" "${order[@]}"); fi
done
transactions() { figure "$1" '^grpc_server_handled_total.*"Txn"'; }
stop_node a
declare -A before=()
for url in "${order[@]}"; do before[$url]=$(transactions "$url"); done
etcd_urls=${order[0]},${order[1]},${order[2]}
peer start_member --etcd "$etcd_urls"
leader_asked() {
    for _ in {1..50}; do expect_exit 0 launch --key first; done
    for url in "${order[@]}"; do # a busy machine may cause an election meanwhile
        [ "$(figure "$url" '^etcd_server_is_leader$')" -eq 1 ] || continue
        [ "$(transactions "$url")" -le "${before[$url]}" ] || return 0
    done
    return 1
}
wait_for 120 "the leader to be asked" leader_asked

step "without a majority nothing is said that may be wrong; with one again it goes on"
etcd_kill 0 1
expect_exit 75 launch --key fourth --timeout 3s
not_listed() { ! flyrpc list --timeout 2s >"$out" 2>"$err" </dev/null; }
wait_for 20 "lists to be refused" not_listed
etcd_start 0 1
settled() { launch --key fourth --timeout 3s >"$out" 2>"$err" </dev/null; }
wait_for 60 "the launch to be settled" settled
fourth=$(json_get .id)
expect_exit 0 launch --key fourth
expect_equal "$fourth" "$(json_get .id)" "the key's VM"
expect_exit 0 flyrpc list --json
expect_json 'length == 4'

step "state folders are told apart"
stop_node a
expect_exit 0 flynode check --state "$tmp/a/state"
expect_text "$out" "the log is in etcd, at $etcd_urls"
expect_exit 1 flynode accept-loss --state "$tmp/a/state"
expect_text "$err" "stores its log in etcd, which is authoritative"
etcd_stop 0 1 2
rm -rf "$tmp"/etcd[012]
etcd_start 0 1 2
peer launch_member --etcd "$etcd_urls"
wait_for 30 "it to end" node_stopped a
expect_text "$tmp/a/log" "log has disappeared from etcd: restore the etcd data"
etcd_stop 0 1 2

step "etcd with TLS asks for certificates, and shows one"
certificate() { # certificate NAME EXTENSION
    openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" -keyout "$tmp/$1.key" 2>/dev/null |
        openssl x509 -req -CA "$tmp/ca.crt" -CAkey "$tmp/ca.key" -days 1 -extfile <(echo "$2") \
            -out "$tmp/$1.crt" 2>/dev/null || fail "no certificate for $1"
}
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ca -days 1 \
    -keyout "$tmp/ca.key" -out "$tmp/ca.crt" 2>/dev/null || fail "no authority"
certificate server subjectAltName=IP:127.0.0.1
certificate client extendedKeyUsage=clientAuth
etcd_scheme=https
etcd_make 1
rm -rf "$tmp/etcd0"
etcd_options=(--cert-file "$tmp/server.crt" --key-file "$tmp/server.key" --client-cert-auth
    --trusted-ca-file "$tmp/ca.crt")
cluster_init b --region SIN
secure() { "$1" b --roles peer,edge --machines "$tmp/machines.csv" --etcd "$etcd_urls" "${@:2}"; }
secure launch_member
wait_for 20 "an earlier error, which must not hide the next one" grep -q etcd.trouble "$tmp/b/log"
etcd_start 0
distrusted() { grep -q 'etcd.trouble .*certificate' "$tmp/b/log"; }
wait_for 20 "it to distrust etcd" distrusted
kill9_node b
secure start_member --etcd-ca "$tmp/ca.crt" --etcd-cert "$tmp/client.crt" --etcd-key "$tmp/client.key"
use_edges launch,read,destroy b
expect_exit 0 launch
