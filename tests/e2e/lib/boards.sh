# boards.sh - listed machines with Debian's sshd, at 10.0.2.N on the test's loopback. After lib.sh:
#
#   boards_up 5 ana ben          # pi-01 to pi-05, with the accounts lab, ana and ben; only admin's key opens any
#   on_board 1 ls /home/lab      # as root, whose home has ana.pub and ben.pub
#   as_user ana flyrpc ssh pi-01 # with her home, key and login
#   board_off 3; board_on 3
#   small_board_up 6 ana ben     # pi-06, whose logins find only Dropbear and BusyBox; these users' keys open lab
#
# Each board has its own /etc, /home, /run, temporary directories and user IDs, and what the package installs. Its sshd
# has default settings, apart from its address, keys and paths. BOARD_OPENSSH may name another OpenSSH's prefix.
# shellcheck shell=bash disable=SC2154
. "$root/tests/unpacked.sh"
needs_root
needs ssh ssh-keygen flock
# The gate kills by user ID, and the addresses must be the test's own.
[ -n "${FLY_ISOLATED:-}" ] || skip "needs tests/runner/isolate"
declare -A board_pid=()

# boot_board N ACCOUNT... - runs in the board's own namespaces
boot_board() {
    local own=$tmp/board$1 uid=$((61000 + 100 * $1)) account dir
    set -e
    hostname "pi-0$1"
    mkdir -p "$own"/{usr,usr-work,etc,etc-work,home,root}
    mount -t overlay usr -o "lowerdir=$unpacked_root/usr:$cron_root/usr:/usr,upperdir=$own/usr,workdir=$own/usr-work" /usr
    mount -t overlay etc -o "lowerdir=/etc,upperdir=$own/etc,workdir=$own/etc-work" /etc
    mount -t tmpfs -o mode=755 run /run
    mkdir -p /run/{sshd,build,test} /etc/ssh/sshd_config.d /usr/local/bin
    rm -rf /etc/flylight /etc/ssh/sshd_config.d/*
    install -D -t /usr/lib/flylight "$root"/deploy/ssh-gate{,-setup}
    cp "$root/deploy/debian/flylight-ssh-gate.service" /etc
    mount --bind "$FLY_BIN" /run/build # the build may be below /home
    printf '#!/bin/sh\nASAN_OPTIONS=detect_leaks=0 exec /run/build/flyrpc "$@"\n' >/usr/local/bin/flyrpc
    cat >/usr/local/bin/systemctl <<'SCRIPT'
#!/bin/sh
case $* in
'try-reload-or-restart ssh') kill -HUP "$(cat /run/sshd.pid)" ;;
'cat flylight-ssh-gate' | 'enable --quiet flylight-ssh-gate') ;;
'is-active --quiet flylight-ssh-gate') kill -0 "$(cat /run/gate.pid)" ;;
'restart flylight-ssh-gate')
    [ ! -e /run/gate.pid ] || kill -TERM "-$(cat /run/gate.pid)"
    setsid $(sed -n 's/^ExecStart=//p' /etc/flylight-ssh-gate.service) >>~/gate.log 2>&1 </dev/null &
    echo $! >/run/gate.pid
    ;;
*) exit 1 ;;
esac
SCRIPT
    chmod 755 /usr/local/bin/{flyrpc,systemctl}
    mount --bind "$own/home" /home
    # A cleaning deletes by user ID, and other tests have the same IDs.
    mount --bind "$tmp" /run/test
    for dir in /tmp /var/tmp /dev/shm; do mount -t tmpfs -o mode=1777 board "$dir"; done
    mount -t tmpfs -o mode=755 board /var/spool
    mkdir -p "$tmp"
    mount --bind /run/test "$tmp"
    rm -f /etc/{cron,at}.{allow,deny}
    printf '%s\n' "root:x:0:0::$own/root:/bin/sh" 'sshd:x:100:65534::/run/sshd:/bin/false' >/etc/passwd
    echo 'root:*:20000:0:99999:7:::' >/etc/shadow
    for account in "${@:2}"; do
        echo "$account:x:$((++uid)):65534::/home/$account:/bin/bash" >>/etc/passwd
        echo "$account:*:20000:0:99999:7:::" >>/etc/shadow
        install -d -o "$uid" "/home/$account"
    done
    cp "$tmp"/keys/*.pub "$own/root"
    install -m 644 "$tmp/keys/admin.pub" /etc/authorized_keys
    printf '%s\n' 'Include /etc/ssh/sshd_config.d/*.conf' "ListenAddress 10.0.2.$1" "HostKey $tmp/keys/host" \
        'AuthorizedKeysFile /etc/authorized_keys .ssh/authorized_keys' 'PidFile /run/sshd.pid' >/etc/ssh/sshd_config
    if [ -n "${BOARD_OPENSSH:-}" ]; then
        mount -t tmpfs -o mode=755 board "$BOARD_OPENSSH/etc"
        ln -s /etc/ssh/sshd_config "$BOARD_OPENSSH/etc"
        ln -sf "$BOARD_OPENSSH/bin/sshd" /usr/sbin/sshd
        mount -t tmpfs -o mode=755 board /var
        mkdir /var/{empty,spool,tmp}
    fi
    touch "$own/booted"
    exec sleep infinity
}

on_board() {
    nsenter --target "${board_pid[$1]}" --mount --uts env -i -C "$tmp/board$1/root" HOME="$tmp/board$1/root" \
        PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "${@:2}"
}
board_listens() { [ -n "$(ss -Hltn "src 10.0.2.$1:22")" ]; }
board_is_off() { ! board_listens "$1"; }
board_on() {
    expect_exit 0 on_board "$1" /usr/sbin/sshd -E "$tmp/board$1/sshd.log"
    wait_for "$ready_s" "sshd on board $1" board_listens "$1"
}
board_off() {
    kill -KILL "$(on_board "$1" cat /run/sshd.pid)"
    wait_for 30 "board $1 to be off" board_is_off "$1"
}
# has_no_process N ACCOUNT
has_no_process() { [[ $(on_board "$1" ps -U "$2" -o stat=) != *[DRST]* ]]; }

# user_variables NAME - sets `variables` to the arguments of env for that user
user_variables() {
    variables=(-u XDG_CONFIG_HOME -C "$tmp/home/$1" "HOME=$tmp/home/$1" "PATH=$tmp/ssh-tools:$PATH")
    [ ! -d "$tmp/home/$1/.config/flylight" ] || variables=(-u FLYRPC_ADDR -u FLYRPC_TOKEN "${variables[@]}")
}
as_user() { user_variables "$1" && timeout --foreground -k 5 "$call_s" env "${variables[@]}" "${@:2}"; }
# start_as NAME COMMAND... - in the background, so that $! is the command itself
start_as() {
    user_variables "$1"
    env "${variables[@]}" "${@:2}" </dev/null &
}
# sign_in NAME [OPTION OF THE INVITE...]
sign_in() {
    expect_exit 0 flyrpc users invite "$@"
    mkdir -p "$tmp/home/$1/.config/flylight"
    expect_exit 0 as_user "$1" flyrpc login "$(cat "$out")"
}

# add_board N ACCOUNT...
add_board() {
    ip addr add "10.0.2.$1/32" dev lo
    tmp=$tmp root=$root unpacked_root=$sshd_root cron_root=$cron_root FLY_BIN=$FLY_BIN unshare --mount --uts \
        bash -c "$(declare -f boot_board); boot_board $*" </dev/null &
    board_pid[$1]=$!
    wait_for "$ready_s" "board $1 to boot" test -e "$tmp/board$1/booted"
}

# with_cron N - sets cron and at up as their packages do, and starts neither
with_cron() {
    expect_exit 0 on_board "$1" sh -ec 'echo daemon:x:1:1::/:/bin/false >>/etc/passwd
        grep -q ^crontab: /etc/group || echo crontab:x:61000: >>/etc/group
        install -d -m 1730 -g crontab /var/spool/cron/crontabs; chgrp crontab /usr/bin/crontab; chmod 2755 /usr/bin/crontab
        install -d -m 1770 -o daemon -g daemon /var/spool/cron/atjobs /var/spool/cron/atspool
        install -m 600 -o daemon -g daemon /dev/null /var/spool/cron/atjobs/.SEQ
        chown daemon:daemon /usr/bin/at; chmod 6755 /usr/bin/at; echo nobody >/etc/at.deny; chgrp daemon /etc/at.deny
        chmod 640 /etc/at.deny'
}

# small_board_up N USER... - on_board still has this computer's tools. The logins' root directory is $tmp/boardN/small.
small_board_up() {
    local small=$tmp/board$1/small name
    add_board "$1" lab
    unpack_into "$small" dropbear-bin libtomcrypt1 libtommath1 busybox-static
    mkdir -p "$small"/{bin,dev,etc/lab-home/.ssh,home,proc,root/.ssh,tmp}
    chmod 1777 "$small/tmp"
    cp "$tmp/keys/admin.pub" "$small/root/.ssh/authorized_keys"
    for name in "${@:2}"; do cat "$tmp/keys/$name.pub"; done >"$small/etc/lab-home/.ssh/authorized_keys"
    # shellcheck disable=SC2016
    expect_exit 0 on_board "$1" sh -ec 'cd "$0"
        export LD_LIBRARY_PATH=$(dirname $(find "$0" -name "libtommath.so.1"))
        ldd usr/sbin/dropbear | grep -o "/[^ ]*" | grep -v "^$0" | xargs cp -L --parents -t .
        usr/bin/dropbearconvert openssh dropbear "$1" etc/host-key
        ln -s "$0/usr/sbin/dropbear" /usr/sbin
        sed "s,/bin/bash,/bin/sh,; s,$HOME,/root," /etc/passwd >etc/passwd; cp /etc/shadow /etc/group etc
        chown -R lab etc/lab-home; cp -a etc/lab-home/. /home/lab
        for dir in dev home proc; do mount --rbind /$dir $dir; done
        chroot . /$(find bin usr/bin -name busybox) --install -s /bin
        chroot . /usr/sbin/dropbear -K 10 -r /etc/host-key -p "10.0.2.$2:22" -P /etc/dropbear.pid' "$small" "$tmp/keys/host" "$1"
    wait_for "$ready_s" "Dropbear on board $1" board_listens "$1"
}

# boards_up COUNT USER...
boards_up() {
    local i name
    unpack_once cron at
    cron_root=$unpacked_root
    unpack_once openssh-server libwrap0 sudo
    sshd_root=$unpacked_root
    mkdir -p "$tmp"/{keys,ssh-tools}
    for name in host admin "${@:2}"; do
        ssh-keygen -q -t ed25519 -N '' -f "$tmp/keys/$name" || fail ssh-keygen
        mkdir -p "$tmp/home/$name"
        install -D -m 644 "$tmp/keys/$name.pub" "$tmp/home/$name/.ssh/id_ed25519.pub"
        # The default key exchange costs a tenth of a second.
        printf '%s\n' "IdentityFile $tmp/keys/$name" "UserKnownHostsFile $tmp/keys/known" 'BatchMode yes' \
            'IdentityAgent none' 'KexAlgorithms curve25519-sha256' >"$tmp/home/$name/ssh_config"
    done
    echo "* $(cat "$tmp/keys/host.pub")" >"$tmp/keys/known"
    # ssh looks for its settings in the home directory of the password file.
    # shellcheck disable=SC2016
    printf '#!/bin/bash\nexec -a ssh %q -F "$HOME/ssh_config" "$@"\n' "$(command -v ssh)" >"$tmp/ssh-tools/ssh"
    chmod 755 "$tmp/ssh-tools/ssh"
    for ((i = 1; i <= $1; i++)); do
        add_board "$i" lab "${@:2}"
        board_on "$i"
    done
}
