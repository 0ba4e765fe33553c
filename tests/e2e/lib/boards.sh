# boards.sh - listed machines with Debian's sshd, at 10.0.2.N on the test's loopback. After lib.sh:
#
#   boards_up 5 ana ben          # pi-01 to pi-05, with the accounts lab, ana and ben; only admin's key opens any
#   on_board 1 ls /home/lab      # as root, whose home has ana.pub and ben.pub
#   as_user ana flyrpc ssh pi-01 # with her home, key and login
#   board_off 3; board_on 3
#
# Each board has its own /etc, /home, /run and user IDs, and what the package installs.
# shellcheck shell=bash disable=SC2154
. "$root/tests/unpacked.sh"
needs_root
needs ssh ssh-keygen flock
# The gate kills by user ID, and the addresses must be the test's own.
[ -n "${FLY_ISOLATED:-}" ] || skip "needs tests/runner/isolate"
declare -A board_pid=()

# boot_board N ACCOUNT... - runs in the board's own namespaces
boot_board() {
    local own=$tmp/board$1 uid=$((61000 + 100 * $1)) account
    set -e
    hostname "pi-0$1"
    mkdir -p "$own"/{usr,usr-work,etc,etc-work,home,root}
    mount -t overlay usr -o "lowerdir=$unpacked_root/usr:/usr,upperdir=$own/usr,workdir=$own/usr-work" /usr
    mount -t overlay etc -o "lowerdir=/etc,upperdir=$own/etc,workdir=$own/etc-work" /etc
    mount -t tmpfs -o mode=755 run /run
    mkdir -p /run/{sshd,build} /etc/ssh/sshd_config.d /usr/local/bin
    rm -rf /etc/flylight /etc/ssh/sshd_config.d/*
    install -D -t /usr/lib/flylight "$root/deploy/ssh-gate"
    cp "$root/deploy/debian/flylight-ssh-gate.service" /etc
    mount --bind "$FLY_BIN" /run/build # the build may be below /home
    printf '#!/bin/sh\nASAN_OPTIONS=detect_leaks=0 exec /run/build/flyrpc "$@"\n' >/usr/local/bin/flyrpc
    cat >/usr/local/bin/systemctl <<'SCRIPT'
#!/bin/sh
case $* in
'reload ssh') kill -HUP "$(cat /run/sshd.pid)" ;;
'enable --now flylight-ssh-gate') setsid -f $(sed -n 's/^ExecStart=//p' /etc/flylight-ssh-gate.service) >>~/gate.log 2>&1 ;;
*) exit 1 ;;
esac
SCRIPT
    chmod 755 /usr/local/bin/{flyrpc,systemctl}
    mount --bind "$own/home" /home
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
        'AuthorizedKeysFile /etc/authorized_keys .ssh/authorized_keys' 'StrictModes no' 'PidFile /run/sshd.pid' \
        >/etc/ssh/sshd_config
    # All users come from one address, which newer releases would block after refused logins.
    ! /usr/sbin/sshd -t -o PerSourcePenalties=no 2>/dev/null || echo 'PerSourcePenalties no' >>/etc/ssh/sshd_config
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

# boards_up COUNT USER...
boards_up() {
    local i name
    unpack_once openssh-server libwrap0 sudo
    mkdir -p "$tmp"/{keys,ssh-tools}
    for name in host admin "${@:2}"; do
        ssh-keygen -q -t ed25519 -N '' -f "$tmp/keys/$name" || fail ssh-keygen
        mkdir -p "$tmp/home/$name"
        # The default key exchange costs a tenth of a second.
        printf '%s\n' "IdentityFile $tmp/keys/$name" "UserKnownHostsFile $tmp/keys/known" 'BatchMode yes' \
            'IdentityAgent none' 'KexAlgorithms curve25519-sha256' >"$tmp/home/$name/ssh_config"
    done
    echo "* $(cat "$tmp/keys/host.pub")" >"$tmp/keys/known"
    # ssh looks for its settings in the home directory of the password file.
    # shellcheck disable=SC2016
    printf '#!/bin/sh\nexec %q -F "$HOME/ssh_config" "$@"\n' "$(command -v ssh)" >"$tmp/ssh-tools/ssh"
    chmod 755 "$tmp/ssh-tools/ssh"
    for ((i = 1; i <= $1; i++)); do
        ip addr add "10.0.2.$i/32" dev lo
        tmp=$tmp root=$root unpacked_root=$unpacked_root FLY_BIN=$FLY_BIN unshare --mount --uts \
            bash -c "$(declare -f boot_board); boot_board $i lab ${*:2}" </dev/null &
        board_pid[$i]=$!
        wait_for "$ready_s" "board $i to boot" test -e "$tmp/board$i/booted"
        board_on "$i"
    done
}
