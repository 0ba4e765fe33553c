#!/bin/bash
# One probe program runs in the same Compose project under Debian's Docker and under Flylight. The facts that differ
# must be exactly those on the list below. FLYNODE_OUTBOUND=slirp tests that mode.
# Labels: long
. "$(dirname "$0")/../lib/isolated.sh"
run_isolated "unpacked docker" docker-compose "$@"
. "$(dirname "$0")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"
. "$root/tests/e2e/lib/compose/docker.sh"

# Each reason, and then its lines "FACT: DOCKER'S VALUE | FLYLIGHT'S VALUE"
grep -v '^#\|^$' <<'END' | sort >"$tmp/listed"
# A service's name has one address of its own, which survives deploys and stops. The router picks a replica.
a service's name has the address of its eth0: True | False
addresses of a name with three replicas: 3 | 1
reverse name of a service's address: probe-server-1.probe_front | server
name of a stopped service: unknown name | True

# Networks are rules of a router that spans hosts, and not Ethernet segments.
interfaces on two networks: eth0 eth1 lo | eth0 lo
multicast: answered | silence
broadcast: answered | silence

# The generated /etc/hosts gives localhost only its IPv4 address.
localhost as IPv6: ::1 | unknown name

# Nodes answer multicast DNS on that port.
publishing 5353/udp: works | refused

# A container has a user namespace with 65,536 IDs.
an owner above 65535: works | EINVAL
mknod: works | EPERM

# Volumes are mounted with nosuid and noatime.
user of a set-user-ID program on a volume: 0 | 1000
a volume has noatime: False | True

# Users share hosts, so tasks, the layer and a log line have limits. /dev/shm counts against the memory limit.
limit of tasks: max | 4096
the layer is as large as the host's disk: True | False
log lines for 20,000 bytes: 1 | 3
/dev/shm has 64 MiB: True | False

# Project files travel with a release, because the hosts are other machines.
a mounted file after an edit: new | old

# Each run of a one-shot service is a new replica, which may be on another host.
layer of a one-shot service at its second run: kept | new

# flyrpc lacks this.
the command kill: 1 | 0
END

# slirp4netns has a device of its own and ends each connection on the host. It can ping only if the host allows that.
export FLYNODE_OUTBOUND=${FLYNODE_OUTBOUND:-nat}
if [ "$FLYNODE_OUTBOUND" = slirp ]; then
    sed -i '/^interfaces on two networks/s/$/ tap0/' "$tmp/listed"
    sort -o "$tmp/listed" "$tmp/listed" - <<'END'
interfaces on one network: eth0 lo | eth0 lo tap0
keepalive to a server that has forgotten the connection: ECONNRESET | silence
ping to the LAN: answered | silence
ping to the host: answered | silence
END
fi

probe=$root/tests/e2e/lib/compose/probe
disk_bytes=$(df -B1 --output=size "$tmp" | tail -n 1)

# on_side VERB ARGUMENT... - the same action with the command of $side
on_side() {
    case $side-$1 in
    docker-up) compose "$tmp/$side/$2" up -d ;;
    docker-stop) compose "$tmp/$side/probe" stop "$2" ;;
    docker-logs) compose "$tmp/$side/probe" logs "$2" ;;
    docker-exec) compose "$tmp/$side/probe" exec -T "${@:4}" "$2" sh -c "$3" ;;
    docker-help) compose "$tmp/$side/probe" --help ;;
    flylight-up) fly deploy "$tmp/$side/$2" ;;
    flylight-stop | flylight-logs) fly "$1" "probe/$2" ;;
    flylight-exec) fly exec "${@:4}" "probe/$2" -- sh -c "$3" ;;
    flylight-help) fly --help=all ;;
    esac
}

fact() { echo "$1: $2" >>"$tmp/$side/facts"; }
# verdict COMMAND...
verdict() { if "$@" >"$out" 2>"$err" </dev/null; then echo works; else echo refused; fi; }

probe_phase() {
    step "$side: facts while $1"
    expect_exit 0 on_side exec main "python3 /probe/probe.py $1 $address $((disk_bytes))"
    cat "$out" >>"$tmp/$side/facts"
}

long_line_is_logged() { on_side logs server >"$out" 2>"$err" && [ "$(tr -cd '#' <"$out" | wc -c)" -eq 20000 ]; }
laptop_asks() { at "$laptop" python3 -B "$probe/peer.py" ask "$address" caller >"$out" 2>"$err"; }

# What only the platform's commands, or another machine, can see
probe_from_outside() {
    local command
    wait_for 60 "the published port" laptop_asks
    fact "a client's address at a published port" "$(<"$out")"
    wait_for 60 "the long line in the log" long_line_is_logged
    fact "log lines for 20,000 bytes" "$(grep -c '#' "$out")"
    fact "user of exec" "$(on_side exec doomed 'id -u' </dev/null)"
    fact "exec -u" "$(verdict on_side exec doomed '[ "$(id -u)" = 0 ]' -u 0)"
    fact "exec -e" "$(verdict on_side exec doomed '[ "$A" = b ]' -e A=b)"
    expect_exit 0 on_side help
    for command in cp kill; do fact "the command $command" "$(grep -cE "^ +$command " "$out")"; done
    mkdir "$tmp/$side/mdns"
    echo 'services: {mdns: {image: "probe:1", init: true, command: sleep infinity, ports: ["5353:5353/udp"]}}' \
        >"$tmp/$side/mdns/compose.yaml"
    fact "publishing 5353/udp" "$(verdict on_side up mdns)"
}

# for_both COMMAND... - sets `side`, and `address` to its host's
for_both() {
    side=docker address=10.74.0.$docker_host && "$@"
    side=flylight address=10.74.0.1 && "$@"
}

start() {
    mkdir -p "$tmp/$side/probe"
    cp "$probe/compose.yaml" "$tmp/$side/probe"
    echo old >"$tmp/$side/probe/mounted.txt"
    expect_exit 0 on_side up probe
}

stop_and_edit() {
    expect_exit 0 on_side stop doomed
    echo new >"$tmp/$side/probe/mounted.txt"
}

step "a host for each platform, and the LAN's servers on the laptop"
use_lan_resolver 2
stack_hosts_up 1
docker_up
ip -n "$(space "$laptop")" addr add 10.74.0.53/24 dev eth0
at "$laptop" python3 -B "$probe/peer.py" lan >"$tmp/lan.log" 2>&1 </dev/null &
disown
image_begin probe
image_add_python
image_add /usr/bin/date
install -D -m 644 -t "$tree/probe" "$probe"/*.py
image_push probe:1
docker_load probe:1
address=10.74.0.$laptop wait_for 30 "the LAN's servers" laptop_asks

step "both run the project"
for_both start
for_both probe_phase running
for_both probe_from_outside
for_both stop_and_edit
for_both probe_phase stopped
for_both expect_exit 0 on_side up probe
for_both probe_phase redeployed

step "no probe fails under Docker, where a fault of its own would hide a difference"
grep -E ': (E[A-Z]+|silence|garbled|refused)$' "$tmp/docker/facts" | grep -v ': ECONNRE' >"$out"
[ ! -s "$out" ] || fail "probes have failed"

step "the differences are those on the list"
expect_equal "$(sed 's/: .*//' "$tmp/flylight/facts")" "$(sed 's/: .*//' "$tmp/docker/facts")" "the names of the facts"
paste -d '\n' "$tmp"/{docker,flylight}/facts | while read -r theirs && read -r ours; do
    if [ "$theirs" = "$ours" ]; then echo "same: $ours" >&2; else echo "$theirs | ${ours#*: }"; fi
done | sort >"$tmp/found"
{
    comm -13 "$tmp/listed" "$tmp/found" | sed 's/^/not on the list: /'
    comm -23 "$tmp/listed" "$tmp/found" | sed 's/^/listed, but not found: /'
} | tee "$tmp/wrong"
[ ! -s "$tmp/wrong" ] || fail "the list of differences is wrong"
echo "$script: $(wc -l <"$tmp/found") of $(wc -l <"$tmp/docker/facts") facts differ"
