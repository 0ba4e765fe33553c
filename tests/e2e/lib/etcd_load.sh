# etcd_load.sh - fills and drains a queue on three peers with their own etcd, and measures the members.
# Source it after lib.sh.
# shellcheck shell=bash disable=SC2154
. "$root/tests/e2e/lib/three_peers.sh"

start_store() {
    own_etcd
    three_peers
    free_port
    http_port=$port
    stop_node p1
    peer_arguments=(--roles "peer,edge,dash" --http "127.0.0.1:$http_port")
    peer start_member 1
    start_move
    wait_for 180 "the logs to move to etcd" shared 3
    wait_for 60 "the moved slices to answer" sets_queue
}
sets_queue() { flyrpc work set load --results 1s >"$out" 2>"$err" </dev/null; }

# load put|drain COUNT BYTES - only jobs of up to 16 KiB are stored in etcd
load() { python3 "$root/tests/e2e/lib/etcd_load.py" "$1" "$http_port" "$2" "$3" || fail "could not $1 the jobs"; }

# memory_mb FIELD - that field of /proc/PID/status, for the largest member
memory_mb() {
    local pid
    for pid in $(pgrep -x etcd); do
        [[ $(readlink "/proc/$pid/cwd") != "$tmp"/* ]] || awk "/^$1:/ { print int(\$2 / 1000) }" "/proc/$pid/status"
    done | sort -n | tail -n 1
}
file_mb() { echo $(($(stat -c %s "$tmp"/p?/state/etcd/*/member/snap/db | sort -n | tail -n 1) / 1000000)); }
