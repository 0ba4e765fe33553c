#!/bin/bash
# NAT beside Debian's Docker, ufw and nftables.conf with their default rules, and in the package's maintainer scripts.
# All of them run in the script's own namespaces. Root only.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/isolated.sh"
run_isolated "unpacked docker firewalls" "" "$@"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/unpacked.sh"
needs nft iptables runc sysctl

unpack_once docker.io docker-cli containerd tini
! ldd "$unpacked_root/usr/sbin/dockerd" | grep 'not found' || skip "needs the libraries of Debian's docker.io"
export PATH=$unpacked_root/usr/bin:$unpacked_root/usr/sbin:$PATH DOCKER_HOST=unix:///run/engine.sock
export DOCKER_CONFIG=$tmp/docker/client
unset DOCKER_CONTEXT
unpack_into "$tmp/image" busybox-static
unpack_into "$tmp/nftables" nftables
unpack_into "$tmp/ufw" ufw
# The agent recognizes ufw by its settings and its program.
mkdir -p "$tmp"/seen/{etc,usr/sbin}
ln -s "$tmp/ufw/etc/ufw" "$tmp/seen/etc/ufw"
touch "$tmp/seen/usr/sbin/ufw"
for top in etc usr/sbin; do
    mount -t overlay -o "ro,lowerdir=$tmp/seen/$top:/$top" overlay "/$top" || skip "needs overlay mounts"
done

# --- the network ---

host=192.0.2.1 lan=192.0.2.2 far=198.51.100.2 router=169.254.255.2
# machine NAME ADDRESS - another machine, whose gateway is this host
machine() {
    ip netns add "$1" && ip link add "$1" up type veth peer name wire netns "$1" &&
        ip address add "${2%.2}.1/24" dev "$1" && ip -n "$1" address add "$2/24" dev wire &&
        ip -n "$1" link set wire up && ip -n "$1" route add default via "${2%.2}.1"
}
{ machine lan $lan && machine far $far; } || skip "needs veth devices"
echo 0 >/proc/sys/net/ipv4/ip_forward

cat >"$tmp/server.py" <<'PY'
import socket, sys
s = socket.create_server(("", int(sys.argv[1])))
while True:
    c, peer = s.accept()
    c.send(f"{peer[0]}\n".encode())
    c.close()
PY
ip netns exec lan python3 "$tmp/server.py" 9000 &
ip netns exec far python3 "$tmp/server.py" 9000 &
python3 "$tmp/server.py" 9001 &

declare -A pid=([host]=$$) address=()
# on PLACE COMMAND... - in the network of a machine, a user's replica or the container
on() {
    if [ -e "/run/netns/$1" ]; then ip netns exec "$@"; else nsenter --net --target "${pid[$1]}" "${@:2}"; fi
}
# reaches PLACE ADDRESS [PORT]
# shellcheck disable=SC2016
reaches() { on "$1" timeout 2 bash -c 'read -r <"/dev/tcp/$0/$1"' "$2" "${3:-9000}" 2>/dev/null; }
expect_reaches() { wait_for 30 "$1 to reach ${*:2}" reaches "$@"; }
leaves_by() { on ann ip route get $lan 2>"$err" | grep >/dev/null " dev $1 "; }
has_table() { nft list chain ip flylight0 sources 2>/dev/null | grep >/dev/null masquerade; }
user_rules() { nft --stateless list ruleset 2>/dev/null | sed '/^table ip flylight0 /,/^}/d'; }
doctor_says() { flyrpc doctor </dev/null >"$out" 2>"$err"; grep -qF -- "$1" "$out"; }

# expect_closed "PLACE ADDRESS [PORT]"... - tries them all at once
expect_closed() {
    local each tries=()
    : >"$tmp/open"
    for each; do
        # shellcheck disable=SC2086 # several words
        { ! reaches $each || echo "$each" >>"$tmp/open"; } &
        tries+=($!)
    done
    wait "${tries[@]}"
    expect_equal "$(cat "$tmp/open")" "" "the ways that are open"
}

# The host has a route to the replica meanwhile, so that the rules decide.
expect_isolation() {
    local target ways=("lan $host" "eve $host" "$@")
    for target in "${address[ann]}" $router 169.254.255.3; do
        ways+=("lan $target" "eve $target" ${pid[container]:+"container $target"})
    done
    expect_reaches ann "${address[ann]}"
    expect_exit 0 ip route add "${address[ann]}" via $router dev flylight0
    expect_closed "${ways[@]}"
    expect_exit 0 ip route delete "${address[ann]}"
}

# expect_outbound eth0|tap0 - through NAT or slirp4netns, with the rules that $rules has
expect_outbound() {
    wait_for 30 "our table" has_table
    wait_for 20 "outbound traffic to use $1" leaves_by "$1"
    expect_reaches ann $lan
    expect_reaches eve $far
    expect_reaches ann $host 9001
    if [ -n "${pid[container]:-}" ]; then
        expect_reaches container $lan
        expect_reaches lan $host 9002
        expect_reaches ann $host 9002
    fi
    expect_isolation "lan $far"
    expect_equal "$(user_rules)" "$rules" "the user's rules"
}

# follow_advice FIREWALL - pastes the command that doctor prints for that firewall
follow_advice() {
    local command
    wait_for 60 "doctor's advice" doctor_says "with $1"
    command=$(grep -oP "with $1[^\`]*\`\K[^\`]+" "$out")
    echo "$command"
    expect_exit 0 bash -c "sudo() { \"\$@\"; }; $command"
    rules=$(user_rules)
    expect_outbound eth0
    wait_for 60 "doctor to report NAT" doctor_says "hosts that use the kernel's NAT: 1"
    refuse_text "$out" "to use NAT"
}

# --- Docker, with its files in $tmp and /run ---

mkdir "$tmp/docker"
cat >"$tmp/docker/containerd.toml" <<END
version = 2
root = "$tmp/docker/containerd"
disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]
END
jq -n --arg home "$tmp/docker" --arg cgroup "/fly-docker-$$" '{hosts: [env.DOCKER_HOST], "data-root": "\($home)/data",
    "deprecated-key-path": "\($home)/key.json", "cgroup-parent": $cgroup, "exec-opts": ["native.cgroupdriver=cgroupfs"],
    containerd: "/run/containerd/containerd.sock"}' >"$tmp/docker/daemon.json"
docker_answers() { docker version >"$out" 2>"$err" || { tail -n 20 "$tmp/docker/log" >>"$err" && false; }; }
start_docker() {
    # A sandbox may lack the capability to lower an OOM score.
    dockerd --config-file "$tmp/docker/daemon.json" --oom-score-adjust 0 >>"$tmp/docker/log" 2>&1 </dev/null &
    engine=$!
    wait_for 60 "the Docker engine" docker_answers
    tar -cf "$tmp/image.tar" -C "$tmp/image" .
    expect_exit 0 docker import "$tmp/image.tar" busybox
    expect_exit 0 docker run -d --name web -p 9002:9000 busybox /bin/busybox nc -ll -p 9000 -e /bin/busybox echo
    pid[container]=$(docker inspect -f '{{.State.Pid}}' web)
}
stop_docker() {
    [ -n "${engine:-}" ] || return 0
    timeout 60 docker rm -f web >/dev/null 2>&1
    kill "$engine" && wait "$engine"
    unset engine 'pid[container]'
}
# shellcheck disable=SC2317
end() {
    local code=$?
    stop_docker
    find /sys/fs/cgroup/{,*/}"fly-docker-$$" -depth -type d -delete 2>/dev/null
    (exit "$code")
    cleanup_vms
}
trap end EXIT
forget_firewall() {
    echo 0 >/proc/sys/net/ipv4/ip_forward
    nft flush ruleset
    rules=
}

# --- ufw, which sees its files in /etc and /usr through mounts of its own ---

mv "$tmp/ufw/lib/ufw" "$tmp/ufw/usr/lib"
cp "$tmp"/ufw/usr/share/ufw/{iptables/*.rules,ufw.conf} "$tmp/ufw/etc/ufw"
cat >"$tmp/tools/ufw" <<END
#!/bin/sh
exec unshare --mount sh -ec '
    for top in etc usr; do mount -t overlay -o "ro,lowerdir=$tmp/ufw/\$top:/\$top" overlay "/\$top"; done
    mount --bind "$tmp/ufw/etc/ufw" /etc/ufw
    exec /usr/sbin/ufw "\$@"' - "\$@"
END
chmod +x "$tmp/tools/ufw"

# keeps_route eth0|tap0 COMMAND - ufw does that, and the replica does not switch even for a moment
keeps_route() {
    local before
    before=$(grep -c eth0 "$tmp/routes") || fail "no switch has been recorded"
    expect_exit 0 ufw "$2"
    rules=$(user_rules)
    expect_outbound "$1"
    expect_equal "$(grep -c eth0 "$tmp/routes")" "$before" "the number of switches"
}

# --- the checks ---

start() { start_member one --host --host-cores 8 --outbound nat; }
# deploy USER - a program that listens on a port that is not published
deploy() {
    local vm
    mkdir "$tmp/$1"
    cp "$tmp/server.py" "$tmp/$1"
    echo 'worker: python3 server.py 9000' >"$tmp/$1/Procfile"
    FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/one/state" --subject "$1" --scope launch,run,read,watch,regions)
    expect_exit 0 flyrpc deploy "$tmp/$1" --memory 64MB --disk 10MB
    expect_exit 0 flyrpc ps "$1" --json
    vm=$tmp/one/state/vms/$(json_get '.[0].id')
    pid[$1]=$(cat "$vm/bundle/pid") address[$1]=$(json_get .address "$vm/vm.json")
}

step "Docker starts before the node"
containerd --config "$tmp/docker/containerd.toml" >>"$tmp/docker/log" 2>&1 </dev/null &
wait_for 60 "containerd" test -S /run/containerd/containerd.sock
start_docker
docker_rules=$(user_rules) rules=$docker_rules
cluster_init one --region SIN
start
use_edges regions,read one
deploy ann
deploy eve
nsenter --net --target "${pid[ann]}" ip -4 monitor route >"$tmp/routes" &
use_edges regions,launch,run,read,destroy,exec,watch one
expect_outbound tap0
follow_advice Docker

step "Docker restarts"
stop_docker
start_docker
rules=$(user_rules)
expect_outbound eth0

step "nftables.conf removes Docker's rules, and leaves its forwarding on"
expect_exit 0 nft -f "$tmp/nftables/etc/nftables.conf"
wait_for 30 "our table" has_table
expect_reaches lan $far
expect_reaches ann $lan
expect_isolation
stop_docker

step "nftables.conf alone"
forget_firewall
rules=$(unshare --net sh -c "nft -f '$tmp/nftables/etc/nftables.conf' && nft list ruleset")
expect_exit 0 nft -f "$tmp/nftables/etc/nftables.conf"
expect_outbound eth0

step "Docker starts after the node"
forget_firewall
expect_outbound eth0
start_docker
rules=$docker_rules
expect_outbound tap0
follow_advice Docker
stop_docker

step "ufw is enabled and reloaded"
forget_firewall
expect_reaches lan $host 9001
expect_exit 0 ufw --force enable
rules=$(user_rules)
expect_outbound tap0
keeps_route tap0 reload
follow_advice ufw
expect_closed "lan $host 9001"

step "ufw is reloaded and disabled while it allows NAT"
keeps_route eth0 reload
keeps_route eth0 disable

# --- the maintainer scripts, in a scratch root that has this machine's /usr, read-only ---

scratch=$tmp/scratch settings=$tmp/scratch/etc/flylight/flynode.json
mkdir -p "$scratch"/{usr,lib/systemd,stubs,dev,etc/flylight,var/lib/flyagent/network}
ln -s usr/{bin,sbin,lib64} /usr/lib/{*-linux-*,ld-*} "$scratch/lib"
mv "$scratch"/lib/{bin,sbin,lib64} "$scratch"
ln -s /bin/true "$scratch/lib/systemd/systemd-sysctl"
for stub in adduser systemctl; do ln -s /bin/true "$scratch/stubs/$stub"; done
echo 'flylight:x:900:900::/:/bin/false' >"$scratch/etc/passwd"
echo 'flylight:x:900:' >"$scratch/etc/group"
cp "$root"/deploy/debian/flylight.post{inst,rm} "$scratch"
# maintain SCRIPT ARGUMENT...
maintain() {
    # shellcheck disable=SC2016
    expect_exit 0 unshare --mount sh -ec 'mount --bind -o ro /usr "$0/usr"
        exec chroot "$0" env PATH=/stubs:/usr/sbin:/usr/bin sh "$@"' "$scratch" "/flylight.$1" "${@:2}"
}
# expect_settings BEFORE AFTER [OLD-VERSION]
expect_settings() {
    echo "$1" >"$settings"
    maintain postinst configure "${3:-}"
    expect_exit 0 python3 -m json.tool "$settings"
    # shellcheck disable=SC2016
    expect_json '. == $after' --argjson after "$2"
}

step "only a new installation turns NAT on"
shipped=$(cat "$root/deploy/debian/flynode.json")
expect_settings "$shipped" "$(jq '.outbound = "nat"' <<<"$shipped")"
expect_settings '{"region": "SIN"}' '{"region": "SIN", "outbound": "nat"}'
expect_settings '{ }' '{"outbound": "nat"}'
expect_settings '{"outbound": "slirp"}' '{"outbound": "slirp"}'
expect_settings "$shipped" "$shipped" 0.13.0
touch "$scratch/var/lib/flylight/cluster.json"
expect_settings "$shipped" "$shipped"

step "an upgrade keeps our table and device, and a removal deletes them"
stop_node one
cp -P "$tmp/one/state/network/uplink" "$scratch/var/lib/flyagent/network"
maintain postrm upgrade 0.15.0
expect_outbound eth0
maintain postrm remove
expect_equal "$(nft --stateless list ruleset 2>/dev/null)" "$rules" "the host's rules"
! ip link show flylight0 2>/dev/null || fail "the uplink is left"
maintain postrm remove
maintain postrm purge
