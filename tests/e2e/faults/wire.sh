#!/bin/bash
# What happens to wires that nobody sends on: connections to an owner's feed end at any moment, its
# wire is cut and joined, interfaces come and go. A watch is live again soon, and nothing is kept.
#
# --long: cut for a minute, and five hundred subscribers rather than fifty. Prints how long the watch
# took; a busy machine decides that too, so it passes and fails nothing.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/netns.sh"

away_s=4 # past every patience of the feed and of TCP's keepalive
strangers=50
interfaces=6
case "${1:-}" in
--long)
    away_s=60
    strangers=500
    ;;
'') ;;
*) fail "unknown argument $1" ;;
esac

now_ms() { date +%s%3N; }

# made - launches through edge 2, which always reaches the owner; sets `vm`
made() {
    expect_exit 0 on lan flyrpc launch --addr "$(address_of 2)" --region SIN --memory 6 --cores 4 --json
    vm=$(json_get .id)
}
seen() { grep -qF "\"$vm\"" "$tmp/watch"; }
shown() { # a watch begins with what comes after it
    made
    sleep 0.3
    seen
}

# feed_port - of edge 3, towards the owner's feed; prints nothing while there is none
feed_port() {
    nsenter --net="/run/netns/${FLY_NETNS_PREFIX}3" ss -Htn state established dst 10.74.0.1:7402 |
        awk '{ sub(/.*:/, "", $3); print $3 }'
}
reconnected() { [ -n "$(feed_port)" ] && [ "$(feed_port)" != "$before" ]; }

descriptors() { find "/proc/$(netns_pid 1)/fd" -mindepth 1 | wc -l; }
as_before() { [ "$(descriptors)" -le "$kept" ]; }

netns_up 3
call_s=600 on lan flyrpc watch --addr "$(address_of 3)" --json >"$tmp/watch" 2>"$tmp/watch.err" </dev/null &

step "a watch at an edge is live"
wait_for 60 "the watch to show a launch" shown

step "$strangers subscribers come, say hello or nothing, and go"
kept=$(descriptors)
for ((i = 0; i < strangers; i++)); do
    # what came is not read: some end with FIN and RST, some with RST alone
    echo 'exec 3<>/dev/tcp/10.74.0.1/7402'
    [ $((i % 2)) -eq 0 ] || printf '%s\n' 'printf "\0SP\0\0\x21\0\0" >&3'
    echo 'exec 3>&-'
done >"$tmp/strangers"
expect_exit 0 on lan bash "$tmp/strangers"
wait_for 60 "the owner to have no more descriptors than $kept" as_before
made
wait_for 30 "the watch to show another" seen

step "its wire to the owner is cut for $away_s s, and joined"
before=$(feed_port)
netns_cut 1 3
sleep "$away_s"
gave_up() { [ "$(feed_port)" != "$before" ]; }
wait_for 30 "the feed to give up its connection" gave_up
netns_heal
joined=$(now_ms)
made
wait_for 60 "the watch to show what was made since" seen
printf '%s: live again after %s ms\n' "$script" $(($(now_ms) - joined))
wait_for 60 "the feed to have dialled again, and been let in" reconnected

step "interfaces come and go, more than a socket may have groups"
inside2() { nsenter --net="/run/netns/${FLY_NETNS_PREFIX}2" "$@"; }
# shellcheck disable=SC2016
listens_at() { inside2 awk -v name="$1" '/^[0-9]/ { at = $2 } at == name && $1 == "004AFFEF" { found = 1 }
    END { exit !found }' /proc/net/igmp; }
inside2 sh -c "echo $((interfaces / 2)) >/proc/sys/net/ipv4/igmp_max_memberships" ||
    fail "the number of groups cannot be set"
for ((i = 1; i <= interfaces; i++)); do
    inside2 ip link add "v$i" type veth peer name "w$i"
    inside2 ip addr add "10.75.$i.1/24" dev "v$i"
    inside2 ip link set "w$i" up
    inside2 ip link set "v$i" up
    wait_for 30 "the beacon to listen at the interface number $i" listens_at "v$i"
    inside2 ip link del "v$i"
done
