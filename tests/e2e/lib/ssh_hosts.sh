# ssh_hosts.sh - bare machines for `flyrpc machines add`, in namespaces, with Debian's sshd, sudo, apt and dpkg. After
# lib.sh:
#
#   . "$root/tests/e2e/lib/ssh_hosts.sh"
#   ssh_hosts_up alpha beta            # 10.74.0.1 and .2; root and ada accept the laptop's key, and ada has sudo
#   make_release "$tmp/dist" 1         # its package links to the built programs; a higher number is newer
#   laptop flyrpc machines add ada@10.74.0.1 --release "$tmp/dist"
#   on 1 cat /var/log/flynode          # as root
#
# ssh_hosts_systemctl stands in for systemd. tests/e2e/system/fleet has the real one, and the real package.
# shellcheck shell=bash disable=SC2034,SC2154
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/hosts.sh"
. "$root/tests/unpacked.sh"
needs ssh ssh-keygen apt-get dpkg-deb flock
[ -n "${FLY_ISOLATED:-}" ] || skip "needs tests/runner/isolate"
arch=$(dpkg --print-architecture)
version=$(flyrpc version --json --timeout 1ms 2>/dev/null | grep -oP '\d+\.\d+\.\d+' | sed -n 1p)
laptop_variables=()
declare -A sshd_pid=()

# wrapper FILE PROGRAM - sshd and sudo pass on no variables
wrapper() {
    mkdir -p "${1%/*}"
    printf '#!/bin/bash\nASAN_OPTIONS=%q LSAN_OPTIONS=%q exec %q "$@"\n' "$ASAN_OPTIONS" "$LSAN_OPTIONS" "$2" >"$1"
    chmod 755 "$1"
}

# seal_release DIRECTORY - after a change of its files
seal_release() {
    local sums
    rm -f "$1/SHA256SUMS"
    sums=$(cd "$1" && sha256sum -- *)
    echo "$sums" >"$1/SHA256SUMS"
}

# make_release DIRECTORY NUMBER [FLYNODE]
make_release() {
    local tree=$1.tree
    mkdir -p "$1" "$tree"/{DEBIAN,var/lib/flylight,etc/flylight}
    chmod 700 "$tree/var/lib/flylight"
    printf '%s\n' "Package: flylight" "Version: $version+$2-1" "Architecture: $arch" "Maintainer: tests" \
        "Description: the built programs" >"$tree/DEBIAN/control"
    printf '{"state": "/var/lib/flylight", "members": %d}\n' "$etcd_members" >"$tree/etc/flylight/flynode.json"
    install -m 755 "$root/deploy/debian/flylight.preinst" "$tree/DEBIAN/preinst"
    install -m 755 "$root/deploy/debian/flylight.postrm" "$tree/DEBIAN/postrm"
    wrapper "$tree/usr/bin/flyrpc" "$FLY_BIN/flyrpc"
    wrapper "$tree/usr/bin/flynode" "${3:-$FLY_BIN/flynode}"
    dpkg-deb -Znone -b "$tree" "$1/flylight_$version+$2-1_$arch.deb" >/dev/null || fail "dpkg-deb"
    cp "$tree/usr/bin/flyrpc" "$1/flyrpc-linux-$arch"
    cp "$root/deploy/install-release" "$1/install"
    echo : >"$1/dependencies"
    seal_release "$1"
}

# Runs in the machine's own namespaces.
boot() {
    local own=$tmp/h$1 each
    set -e
    hostname "$2"
    mkdir -p "$own"/{usr,usr-work,etc-upper,etc-work,cache/apt/archives/partial,var-log/apt,home/ada} \
        "$tmp/lib$1"/{dpkg/{info,updates},apt/lists/partial}
    : >"$tmp/lib$1/dpkg/status"
    mount -t overlay usr -o "lowerdir=$unpacked_root/usr:/usr,upperdir=$own/usr,workdir=$own/usr-work" /usr
    mount -t overlay etc -o "lowerdir=/etc:$unpacked_root/etc,upperdir=$own/etc-upper,workdir=$own/etc-work" /etc
    for each in "$tmp/lib$1:/var/lib" "$own/cache:/var/cache" "$own/var-log:/var/log"; do
        mount --bind "${each%:*}" "${each#*:}"
    done
    mount -t tmpfs systemd /run/systemd
    mkdir /run/systemd/system
    cp "$root/tests/e2e/lib/ssh_hosts_systemctl" /usr/bin/systemctl
    printf '#!/bin/sh\ntail -n 15 /var/log/flynode\n' >/usr/bin/journalctl
    chmod 755 /usr/bin/{systemctl,journalctl}
    echo "$PATH" >/run/systemd/path
    rm -rf /etc/apt/{sources.list*,apt.conf.d/*} /etc/flylight
    mkdir -p /etc/apt/sources.list.d
    printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$2" >/etc/hosts
    printf '%s\n' "root:x:0:0::$own/home:/bin/sh" "ada:x:1000:1000::/run/systemd:/bin/bash" \
        'sshd:x:100:65534::/run/sshd:/bin/false' 'nobody:x:65534:65534::/:/bin/false' >/etc/passwd
    printf '%s:%s:20000:0:99999:7:::\n' root '*' ada "$(openssl passwd -1 secret)" >/etc/shadow
    printf 'Defaults !fqdn,!lecture\nada ALL=(ALL) NOPASSWD: ALL\n' >/etc/sudoers
    cp "$tmp/key.pub" /etc/authorized_keys
    printf '%s\n' "HostKey $tmp/host_key" 'AuthorizedKeysFile /etc/authorized_keys' 'StrictModes no' 'PidFile none' \
        >/etc/sshd_config
    exec /usr/sbin/sshd -D -e -f /etc/sshd_config
}

ssh_hosts_up() {
    local i=0 name
    unpack_once openssh-server libwrap0 sudo
    laptop=$(($# + 1))
    hosts_up "$laptop"
    trap ssh_hosts_end EXIT
    rm -r "$tmp/home$laptop/.config"
    mkdir -p /run/sshd /run/systemd "$tmp/laptop-tools"
    ssh-keygen -q -t ed25519 -N '' -f "$tmp/key" && ssh-keygen -q -t ed25519 -N '' -f "$tmp/host_key" || fail ssh-keygen
    echo "* $(cat "$tmp/host_key.pub")" >"$tmp/known_hosts"
    printf '%s\n' "IdentityFile $tmp/key" "UserKnownHostsFile $tmp/known_hosts" 'BatchMode yes' >"$tmp/ssh_config"
    # ssh looks for its settings in the home directory of the password file
    printf '#!/bin/bash\nexec %q -F %q "$@"\n' "$(command -v ssh)" "$tmp/ssh_config" >"$tmp/laptop-tools/ssh"
    chmod 755 "$tmp/laptop-tools/ssh"
    for name in "$@"; do
        i=$((i + 1))
        tmp=$tmp root=$root unpacked_root=$unpacked_root nsenter --net="/run/netns/$(space "$i")" unshare --mount --uts \
            bash -c "$(declare -f boot); boot $i $name" </dev/null >"$tmp/h$i/sshd" 2>&1 &
        sshd_pid[$i]=$!
        ln -s var-log/flynode "$tmp/h$i/log"
        node_port[h$i]=7401
    done
    for ((i = 1; i < laptop; i++)); do
        wait_for "$ready_s" "sshd on host $i" sshd_listens "$i"
    done
}

sshd_listens() {
    grep -qs '^Server listening' "$tmp/h$1/sshd" && return
    kill -0 "${sshd_pid[$1]}" 2>/dev/null || fail "host $1 did not start: $(cat "$tmp/h$1/sshd")"
    return 1
}

ssh_hosts_end() {
    local status=$? i
    for ((i = 1; i <= laptop; i++)); do ip netns pids "$(space "$i")" | xargs -r kill -KILL; done 2>/dev/null
    (exit "$status")
    hosts_end
}

on() { nsenter --target "${sshd_pid[$1]}" --mount --net --uts env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin "${@:2}"; }

laptop() { at "$laptop" env -C "$tmp/home$laptop" PATH="$tmp/laptop-tools:$PATH" "${laptop_variables[@]}" "$@"; }
