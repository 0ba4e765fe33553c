#!/bin/bash
# Compose services get paths, devices, capabilities and the network only of a host whose policy file lists them.
# Labels: slow no-asan
# shellcheck disable=SC2016,SC2317
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"

media=$tmp/media
policy=$tmp/policy/host2.json
mkdir -p "$tmp/policy" "$tmp/secret" "$tmp/app" "$media/films"
chmod 755 "$tmp"
echo film >"$media/films/one"
chown -R 1000:1000 "$media"
chmod -R go= "$media"
echo key >"$tmp/secret/key"
chmod 600 "$tmp/secret/key"
echo public >"$tmp/secret/notice"

allow() { echo "$1" >"$policy"; }

# describe KEYS - writes a project of one service, with these further keys in YAML's flow style
describe() {
    echo "services: {box: {image: example/box:1, init: true, stdin_open: true, $1}}" >"$tmp/app/compose.yaml"
}
deploy() { describe "$1" && stack_deploy "$tmp/app"; }

# refused KEYS TEXT - the deploy fails with this text, and the replicas stay
refused() {
    local before
    before=$(stack_ids app box)
    describe "$1"
    run fly deploy "$tmp/app"
    [ "$code" -ne 0 ] || fail "this was deployed: $1"
    expect_text "$err" "$2"
    expect_equal "$(stack_ids app box)" "$before" "the replicas"
}

# says TEXT SCRIPT
says() {
    run fly exec app/box -- sh -c "{ $2; } 2>&1"
    expect_equal "$(cat "$out")" "$1"
}

stack_hosts_up
sed -i "s,{,{\"host-access\": \"$policy\"\,," "$tmp/home2/.config/flylight/flynode.json"
stop_node h2
start_host 2
image_begin box
image_add /usr/bin/{head,ip,mknod,stat,unshare}
image_push example/box:1 --config.cmd sh

step "without a policy, the refusal shows the setting, and only harmless mounts work"
refused "volumes: ['$media:/media:ro'], cap_add: [NET_ADMIN]" \
    "{\"paths\": [\"$media:ro\"], \"capabilities\": [\"NET_ADMIN\"]}"
expect_text "$err" ".json"
refused "volumes: ['/var/run/docker.sock:/var/run/docker.sock']" "docker.sock"
deploy "volumes: ['/etc/localtime:/etc/localtime', '/etc/timezone:/etc/timezone:ro', '/dev/urandom:/dev/random:ro'],
    environment: [PORT=7, $(seq -s, -f 'V%g=v' 1000)]"
says "$(stat -Lc %s /etc/localtime) ro 7 v" 'echo $(stat -c %s /etc/localtime) \
    $(grep -o " /etc/localtime [^ ]* r." /proc/mounts | sed "s/.* //") $PORT $V1000'

step "among hosts that all refuse, the one with a broken policy is named"
allow '{"path": []}'
refused "volumes: ['$media:/m']" "unknown setting 'path'"

step "the service moves to the host that lists its path, and owners are the same inside and outside"
allow "{\"paths\": [\"$media\", \"/:ro\"]}"
deploy "user: '1000', volumes: ['$media/films:/films', '$media:/all:ro', '$media/new/dir:/new']"
says "host2 film 1000" 'echo two >/films/two; echo $FLY_MACHINE $(cat /all/films/one) $(stat -c %u /films/one)'
expect_equal "$(stat -c %u "$media/films/two")" 1000
[ -d "$media/new/dir" ] || fail "the missing directory was not created"
says "touch: cannot touch '/all/x': Read-only file system" 'touch /all/x'

step "the host's / shows only world-readable files, even to root"
deploy "volumes: ['/:/host:ro', '$tmp/secret:/secret:ro', '/proc:/host/proc:ro', '/sys:/sys:ro', '/var/run:/var/run:ro']"
says "public
cat: /secret/key: Permission denied" "cat /host$tmp/secret/notice /secret/key"

step "neither a link nor .. leaves a listed directory, and :ro allows no writing"
ln -s ../secret "$media/link"
allow "{\"paths\": [\"$media\", \"$media/link\"]}"
refused "volumes: ['$media/link:/m:ro']" "a symbolic link leads there"
refused "volumes: ['$media/../secret:/m:ro']" "secret"
allow "{\"paths\": [\"$media:ro\"]}"
refused "volumes: ['$media:/m']" "{\"paths\": [\"$media\"]}"

step "a policy that another user could write allows nothing"
chown 1000 "$policy"
refused "volumes: ['$media:/m:ro']" "must belong to root"
chown 0 "$policy"

step "a listed device keeps its group, and a capability works"
mknod -m 660 "$tmp/device" c 1 5
chgrp 44 "$tmp/device"
allow "{\"devices\": [\"$tmp/device\"], \"capabilities\": [\"NET_ADMIN\"]}"
deploy "devices: ['$tmp/device:/dev/card'], user: '1000', group_add: ['44']"
says "44 read" 'head -c 1 /dev/card >/dev/null && echo $(stat -c %g /dev/card) read'
deploy "cap_add: [NET_ADMIN]"
says "added" 'ip address add 192.0.2.1/32 dev lo && echo added'

step "on the host's network a service sees the host's address, but may not open the host's devices"
refused "network_mode: host" '{"host_network": true}'
allow '{"host_network": true}'
routes=$(at 2 sh -c 'ip rule; ip route show table all')
deploy "network_mode: host"
says 1 'ip address | grep -c 10.74.0.2/'
says "head: cannot open '/dev/unlisted' for reading: Operation not permitted" \
    'mknod /dev/unlisted c 60 0 && head -c 1 /dev/unlisted'
expect_equal "$(at 2 sh -c 'ip rule; ip route show table all')" "$routes" "the host's routes"

step "a privileged service has the host's devices and no seccomp filter"
refused "privileged: true" '{"privileged": true}'
allow '{"privileged": true}'
deploy "privileged: true"
says "character special file 1" 'unshare -m sh -c "echo \$(stat -c %F /dev/loop-control) \$(ip link | grep -c tap0:)"'
