# hosts.sh - fresh machines on one segment, each in a network namespace with its own name and home. After lib.sh:
#
#   . "$root/tests/e2e/lib/hosts.sh"
#   hosts_up 4                       # 10.74.0.1 to 10.74.0.4; gone when the script ends
#   expect_exit 0 at 1 flynode init --region SIN --advertise 10.74.0.1
#   service 1                        # what systemd starts once the node is made
#   wait_for "$ready_s" "it to serve" serves 1
#   cut 2; mend 2                    # its cable
#
# What the package brings is there: settings that name the state folder.
# shellcheck shell=bash disable=SC2034,SC2154
. "$root/tests/e2e/lib/netns.sh"
export FLYNODE_GRPC=off FLYNODE_NNG=off FLYNODE_NAMES=off
etcd_members=0 # the hosts behave alike whether or not this machine has etcd; with_etcd changes that
slices_move_at_start=

# with_etcd - before hosts_up: three hosts form an etcd cluster, as they do by default
with_etcd() {
    . "$root/tests/unpacked.sh"
    unpacked etcd etcd-server
    PATH=$PATH:${program%/*}
    etcd_members=3
    slices_move_at_start=1
}

space() { printf '%s%s\n' "$FLY_NETNS_PREFIX" "$1"; }

host() {
    ip netns add "$(space "$1")"
    ip -n "$(space "$1")" link set lo up
    ip -n "$(space "$1")" link add eth0 type veth peer name "p$1" netns "$(space lan)"
    ip -n "$(space "$1")" addr add "10.74.0.$1/24" dev eth0
    ip -n "$(space lan)" link set "p$1" master br0 up
    ip -n "$(space "$1")" link set eth0 up
    mkdir -p "$tmp/h$1" "$tmp/home$1/.config/flylight"
    printf '{"state": "%s", "members": %d}\n' "$tmp/home$1/state" "$etcd_members" \
        >"$tmp/home$1/.config/flylight/flynode.json"
}

hosts_up() {
    local i
    netns_need
    host_count=$1
    trap hosts_end EXIT
    printf '#!/bin/sh\nhostname "$1" && shift && exec "$@"\n' >"$tmp/named"
    chmod +x "$tmp/named"
    ip netns add "$(space lan)"
    ip -n "$(space lan)" link add br0 type bridge mcast_snooping 0 forward_delay 0
    ip -n "$(space lan)" link set br0 up
    for ((i = 1; i <= host_count; i++)); do
        host "$i"
    done
}

hosts_end() {
    local code=$? i
    for i in "${!node_pid[@]}"; do
        session_members "${node_pid[$i]}" | xargs -r kill -KILL 2>/dev/null
    done
    for ((i = 1; i <= host_count; i++)); do
        ip netns del "$(space "$i")" 2>/dev/null
    done
    ip netns del "$(space lan)" 2>/dev/null
    (exit "$code")
    cleanup
}

# at I COMMAND... - there, with nothing in the environment that names a cluster
at() {
    local i=$1
    shift
    env -i PATH="$PATH" HOME="$tmp/home$i" ASAN_OPTIONS="$ASAN_OPTIONS" LSAN_OPTIONS="$LSAN_OPTIONS" \
        ${FLYRPC_TIMEOUT:+"FLYRPC_TIMEOUT=$FLYRPC_TIMEOUT"} \
        nsenter --net="/run/netns/$(space "$i")" unshare --uts "$tmp/named" "host$i" timeout -k 5 "$call_s" "$@"
}

# service I [ARGUMENTS]
service() {
    local i=$1
    shift
    setsid nsenter --net="/run/netns/$(space "$i")" unshare --uts "$tmp/named" "host$i" \
        flynode run --state "$tmp/home$i/state" --runtime off --http off "$@" </dev/null >>"$tmp/h$i/log" 2>&1 &
    node_pid[h$i]=$!
    node_port[h$i]=7401
}

# serves I [TIMES] - the node there has begun to serve, so many times
serves() { [ "$(cat "$tmp/h$1/log" 2>/dev/null | grep -c node.serving)" -ge "${2:-1}" ]; }

cut() { ip -n "$(space lan)" link set "p$1" down && cut_off[$1]=1; }
mend() { ip -n "$(space lan)" link set "p$1" up && unset "cut_off[$1]"; }
