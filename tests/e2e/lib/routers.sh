# routers.sh - NAT, firewalls and host names for the hosts of hosts.sh. After hosts_up:
#
#   behind_nat 2 forwards      # host 2 has 172.31.2.5, and the others reach it at 10.74.0.2
#   behind_nat 3 masquerades   # host 3 only connects out
#   set_hosts_file "10.74.0.1 alpha"
# shellcheck shell=bash disable=SC2034,SC2154

declare -A router_of

# behind_nat I forwards|masquerades - a router takes the host's place and address. As on some clouds, the router does
# not lead the host back to that address.
behind_nat() {
    local host router
    host=$(space "$1")
    host_count=$((host_count + 1))
    router_of[$1]=$host_count
    router=$(space "$host_count")
    ip netns add "$router"
    ip -n "$host" link set eth0 netns "$router"
    ip -n "$router" addr add "10.74.0.$1/24" dev eth0
    ip -n "$router" link add inside type veth peer name eth0 netns "$host"
    ip -n "$router" addr add "172.31.$1.1/24" dev inside
    ip -n "$host" addr add "172.31.$1.5/24" dev eth0
    ip -n "$router" link set eth0 up
    ip -n "$router" link set inside up
    ip -n "$host" link set eth0 up
    ip -n "$host" route add default via "172.31.$1.1"
    nsenter --net="/run/netns/$router" sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'
    nsenter --net="/run/netns/$router" nft -f - <<END || fail "cannot set up NAT"
table ip router {
    chain arrive { type nat hook prerouting priority dstnat; }
    chain leave { type nat hook postrouting priority srcnat; oifname eth0 masquerade; }
    chain input { type filter hook input priority 0; iifname inside drop; }
}
END
    [ "$2" = masquerades ] ||
        nsenter --net="/run/netns/$router" nft add rule ip router arrive iifname eth0 dnat to "172.31.$1.5"
}

# firewall I [RULE] - replaces the host's rule for incoming packets
firewall() {
    nsenter --net="/run/netns/$(space "$1")" nft -f - <<END || fail "cannot set up a firewall"
table inet firewall
delete table inet firewall
table inet firewall {
    chain input { type filter hook input priority 0; ct state established accept; ${2:-accept}; }
}
END
}

# replace_file PATH TEXT - only in the script's mount namespace
replace_file() {
    local own=$tmp/etc-${1##*/} file
    [ -n "${FLY_ISOLATED:-}" ] || skip "needs a mount namespace"
    file=$(realpath -m "$1")
    [[ $file != /run/* ]] || [ -e "$file" ] || install -D /dev/null "$file"
    printf '%s\n' "$2" >"$own"
    [ "$own" -ef "$file" ] || mount --bind "$own" "$file" || fail "cannot replace $1"
}

# set_hosts_file LINE... - each host also asks a name server on its own loopback address, where none need run
set_hosts_file() {
    replace_file /etc/nsswitch.conf $'passwd: files\ngroup: files\nhosts: files dns'
    replace_file /etc/resolv.conf "nameserver 127.0.0.1"
    replace_file /etc/hosts "$(printf '%s\n' "127.0.0.1 localhost" "$@")"
}
