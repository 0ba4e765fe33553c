# etcd.sh - a cluster of Debian's etcd on loopback; after lib.sh:
#
#   etcd_make 3               # sets etcd_urls, "http://127.0.0.1:21001,…"
#   etcd_start 0 1 2; etcd_kill 1; etcd_stop 0 2
# shellcheck shell=bash disable=SC2034,SC2154
. "$root/tests/unpacked.sh"

etcd_scheme=http
etcd_options=() # more flags
etcd_client=()
etcd_peer=()
etcd_pid=()

etcd_make() {
    local i
    unpacked etcd etcd-server
    etcd_program=$program
    etcd_cluster=
    etcd_urls=
    for ((i = 0; i < $1; i++)); do
        free_port
        etcd_client[i]=$etcd_scheme://127.0.0.1:$port
        free_port
        etcd_peer[i]=http://127.0.0.1:$port
        etcd_cluster+=",m$i=${etcd_peer[i]}"
        etcd_urls+=,${etcd_client[i]}
    done
    etcd_cluster=${etcd_cluster#,}
    etcd_urls=${etcd_urls#,}
}

etcd_start() { # etcd_start MEMBER...
    local i
    for i in "$@"; do
        "$etcd_program" --name "m$i" --data-dir "$tmp/etcd$i" --logger zap --log-level warn \
            --listen-client-urls "${etcd_client[i]}" --advertise-client-urls "${etcd_client[i]}" \
            --listen-peer-urls "${etcd_peer[i]}" --initial-advertise-peer-urls "${etcd_peer[i]}" \
            --initial-cluster "$etcd_cluster" --heartbeat-interval 100 --election-timeout 500 \
            "${etcd_options[@]}" </dev/null >>"$tmp/etcd$i.log" 2>&1 &
        etcd_pid[i]=$!
    done
}

etcd_end() { # etcd_end SIGNAL MEMBER...
    local i signal=$1
    shift
    for i in "$@"; do
        kill "-$signal" "${etcd_pid[i]}"
        wait "${etcd_pid[i]}" 2>/dev/null
    done
}
etcd_kill() { etcd_end KILL "$@"; }
etcd_stop() { etcd_end TERM "$@"; }
