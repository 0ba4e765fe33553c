#!/bin/bash
# With the Debian package's folder, which belongs to the service's user: root invites without any setting, another
# person signs in and launches, and the folder stays the service's.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/netns.sh"
netns_need

mkdir -p "$XDG_CONFIG_HOME/flylight" "$tmp/ada" "$tmp/bin"
echo '{"state": "/var/lib/flylight"}' >"$XDG_CONFIG_HOME/flylight/flynode.json"
install -m 755 "$(command -v flynode)" "$tmp/bin/flynode" # where the service's user may read it
chmod 755 "$tmp"

# founder - on a machine of its own: /var/lib, /run and the network are the test's
founder() {
    mount -t tmpfs none /var/lib && mount -t tmpfs none /run && ip link set lo up || exit 99
    install -d -m 700 -o 12345 -g 12346 /var/lib/flylight
    flynode init --host --region SIN --advertise 127.0.0.1 >"$tmp/init" || exit 1
    FLYNODE_STATE=/var/lib/flylight setpriv --reuid=12345 --regid=12346 --clear-groups \
        "$tmp/bin/flynode" run --http off --beacon=off --runtime off >"$tmp/log" 2>&1 &
    until grep -q node.serving "$tmp/log"; do kill -0 $! && sleep 0.05 || exit 2; done
    word=$(flyrpc invite ada) || exit 3
    export XDG_CONFIG_HOME=$tmp/ada
    flyrpc login "$word" && flyrpc launch --region SIN --memory 1 --cores 1 && flyrpc list --json >"$tmp/hers" || exit 4
    find /var/lib/flylight -printf '%U:%G\n' | sort -u >"$tmp/owners"
    kill $! && wait $!
}
export -f founder
export tmp FLYNODE_GRPC=off FLYNODE_NNG=off FLYNODE_NAMES=off

step "root invites, ada launches"
expect_exit 0 unshare --mount --net --pid --fork --kill-child --mount-proc bash -c founder
expect_equal "$(jq -r '.[].subject' "$tmp/hers")" ada "whose VM it is"
expect_equal "$(cat "$tmp/owners")" 12345:12346 "owners of the state"
