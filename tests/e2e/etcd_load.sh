# etcd_load.sh - fills and drains a queue on three peers with their own etcd, and measures the members.
# Source it after lib.sh.
# shellcheck shell=bash disable=SC2154
. "$root/tests/e2e/three_peers.sh"

start_store() {
    own_etcd
    three_peers
    wait_for 180 "the logs to move to etcd" shared 3
    expect_exit 0 flyrpc work set load --results 1s
}

# put_jobs COUNT BYTES - every job holds $tmp/job
put_jobs() {
    head -c "$2" /dev/urandom >"$tmp/job"
    # shellcheck disable=SC2016
    seq "$1" | xargs -P 4 -I{} sh -c 'exec flyrpc work put load --timeout 60s <"$0"' "$tmp/job" >"$tmp/ids" ||
        fail "a job was refused"
}

jobs_done() { [ "$(wc -l <"$tmp/intact")" -ge "$(wc -l <"$tmp/ids")" ]; }
drain_jobs() {
    : >"$tmp/intact"
    # shellcheck disable=SC2016
    flyrpc work run load -j 4 -- sh -c 'cmp - "$0/job" && echo >>"$0/intact"' "$tmp" >"$tmp/worker" 2>&1 &
    wait_for 600 "a worker to receive every job intact" jobs_done
    kill $!
    wait $! || true
}

# memory_mb FIELD - that field of /proc/PID/status, for the largest member
memory_mb() {
    local pid
    for pid in $(pgrep -x etcd); do
        [[ $(readlink "/proc/$pid/cwd") != "$tmp"/* ]] || awk "/^$1:/ { print int(\$2 / 1000) }" "/proc/$pid/status"
    done | sort -n | tail -n 1
}
file_mb() { echo $(($(stat -c %s "$tmp"/p?/state/etcd/*/member/snap/db | sort -n | tail -n 1) / 1000000)); }
