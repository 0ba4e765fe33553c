# delay.sh - puts the hosts of hosts.sh at a distance, with VDE's wirefilter, because not every kernel has netem.
#
#   delay 2 100+10 1     # each way on host 2's link: 100 ms, 10 ms of jitter, and 1 % loss
#
# The round trip between two hosts is twice the sum of their delays. A second call changes the values.
# shellcheck shell=bash disable=SC2154
. "$root/tests/unpacked.sh"
unpacked vde_switch vde-switch libvdeplug2
vde_switch=$program
unpacked wirefilter vde-wirefilter libvdeplug2
wirefilter=$program
[ -c /dev/net/tun ] || skip "needs /dev/net/tun"
declare -A wire_pid=()

on_segment() { nsenter --net="/run/netns/$(space lan)" "$@"; }

# The host's link moves to a bridge of its own, which only the filter connects with the segment.
wire_up() {
    local end
    for end in a b; do
        on_segment ip tuntap add "tap$1$end" mode tap
        on_segment ip link set "tap$1$end" txqueuelen 20000 up
    done
    on_segment ip link add "far$1" up type bridge mcast_snooping 0 forward_delay 0
    on_segment ip link set "tap$1a" master "far$1"
    on_segment ip link set "tap$1b" master br0
    mkdir "$tmp/wire$1"
    mkfifo "$tmp/wire$1/input" # wirefilter ends with its input
    on_segment "$vde_switch" --daemon --hub --tap "tap$1a" --sock "$tmp/wire$1/hub" </dev/null >"$tmp/wire$1/log" 2>&1
    wait_for 10 "the hub of host $1" test -e "$tmp/wire$1/hub/ctl"
}

delay() {
    [ -d "$tmp/wire$1" ] || wire_up "$1"
    [ -z "${wire_pid[$1]:-}" ] || { kill "${wire_pid[$1]}" && wait "${wire_pid[$1]}"; } 2>/dev/null || true
    nsenter --net="/run/netns/$(space lan)" "$wirefilter" -v "$tmp/wire$1/hub:tap://tap$1b" -d "$2" ${3:+-l "$3"} \
        <>"$tmp/wire$1/input" >>"$tmp/wire$1/log" 2>&1 &
    wire_pid[$1]=$!
    on_segment ip link set "p$1" master "far$1"
}
