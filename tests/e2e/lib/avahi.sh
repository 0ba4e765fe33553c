# avahi.sh - Debian's avahi-daemon and nss-mdns on a host of hosts.sh, with a private /run and /etc. After hosts.sh:
#
#   start_avahi 4 laptop                  # it publishes laptop.local
#   with_mdns 4 curl http://shop.local/   # a command that resolves names through that daemon
#
# The daemon ends with the other processes of its host.
# shellcheck shell=bash disable=SC2034,SC2154

# They are unpacked and not installed: the packages would start the daemon and change nsswitch.conf.
. "$root/tests/unpacked.sh"
unpack_once avahi-daemon libavahi-common3 libavahi-core7 libdaemon0 libdbus-1-3 libexpat1 libnss-mdns
avahi_root=$unpacked_root
avahi_libraries=$(find "$avahi_root" -name '*.so*' -printf '%h\n' | sort -u | paste -sd :)

start_avahi() {
    local dir=$tmp/avahi$1
    mkdir -p "$dir"
    printf 'root:x:0:0::/:/bin/sh\navahi:x:0:0::/:/bin/sh\n' >"$dir/passwd"
    printf 'root:x:0:\navahi:x:0:\n' >"$dir/group"
    echo 'hosts: files mdns4_minimal [NOTFOUND=return] dns' >"$dir/nsswitch.conf"
    echo 'nameserver 127.0.0.1' >"$dir/resolv.conf"
    printf '[server]\nhost-name=%s\nenable-dbus=no\n' "$2" >"$dir/avahi.conf"
    # shellcheck disable=SC2016
    LD_LIBRARY_PATH=$avahi_libraries setsid nsenter --net="/run/netns/$(space "$1")" unshare --mount sh -ec '
        for file in passwd group nsswitch.conf resolv.conf; do mount --bind "$1/$file" "/etc/$file"; done
        mount -t tmpfs run /run
        echo $$ >"$1/pid"
        exec "$2/usr/sbin/avahi-daemon" --no-drop-root --no-chroot --no-rlimits -f "$1/avahi.conf"' \
        - "$dir" "$avahi_root" </dev/null >"$dir/log" 2>&1 &
    disown
    wait_for 60 "avahi on host $1" grep -qs "startup complete. Host name is $2.local" "$dir/log"
    node_pid[avahi$1]=$(cat "$dir/pid")
}

with_mdns() {
    env -i PATH="$PATH" HOME="$tmp/home$1" ASAN_OPTIONS="$ASAN_OPTIONS" LSAN_OPTIONS="$LSAN_OPTIONS" \
        LD_LIBRARY_PATH="$avahi_libraries" \
        nsenter --target "$(cat "$tmp/avahi$1/pid")" --net --mount timeout -k 5 "$call_s" "${@:2}"
}
