#!/bin/bash
# OpenSSH under runit, which refuses to run unless it is process 1. sshd confines each connection with chroot.
# Labels: long
# shellcheck disable=SC2016,SC2317
. "$(dirname "$0")/../lib/isolated.sh"
run_isolated "unpacked stacks" "" "$@"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"

# put_script PATH TEXT - into the image
put_script() {
    mkdir -p "$tree${1%/*}"
    printf '#!/bin/sh\n%s\n' "$2" >"$tree$1"
    chmod +x "$tree$1"
}

make_image() {
    image_begin sshd runit openssh-server openssh-sftp-server libwrap0
    image_add /usr/bin/{ssh-keygen,tty}
    image_user sshd 100
    echo 'ada:*:1000:1000::/home/ada:/bin/sh' >>"$tree/etc/passwd"
    echo 'guest:*:1001:1000::/:/bin/sh' >>"$tree/etc/passwd"
    printf 'ada:x:1000:\ntty:x:5:\n' >>"$tree/etc/group"
    install -d -o 1000 -g 1000 "$tree/home/ada"
    mkdir -p "$tree/etc/ssh/keys" "$tree/srv/jail"
    touch "$tree/srv/jail/only-file" "$tree/etc/runit/nosync"
    cat >"$tree/etc/ssh/sshd_config" <<'END'
HostKey /etc/ssh/keys/host
AuthorizedKeysFile /etc/ssh/authorized_keys
Subsystem sftp internal-sftp
Match User guest
    ChrootDirectory /srv/jail
END
    rm "$tree/etc/service"
    put_script /etc/runit/1 'mkdir -p /run/sshd
echo "$AUTHORIZED_KEY" >/etc/ssh/authorized_keys
[ -e /etc/ssh/keys/host ] || { ssh-keygen -q -t ed25519 -N "" -f /etc/ssh/keys/host && sync /etc/ssh/keys/host; }'
    put_script /etc/runit/2 'exec runsvdir /etc/service'
    put_script /etc/runit/3 'sv stop /etc/service/sshd; echo "orderly shutdown"'
    put_script /etc/service/sshd/run 'exec /usr/sbin/sshd -D -e'
    image_push example/sshd:1 --config.cmd /sbin/runit --config.stopsignal SIGPWR
}

# The host key is recorded once, so every later login also shows that the key has survived.
ssh_options=(-F none -i "$tmp/key" -o BatchMode=yes -o Port=2222 -o "UserKnownHostsFile=$tmp/known_hosts"
    -o StrictHostKeyChecking=accept-new -o LogLevel=ERROR)
as_ada() { at "$laptop" ssh "${ssh_options[@]}" ada@10.74.0.2 "$@" </dev/null; }
write_word() { as_ada "echo $1 >>words && sync words ."; }
has_word() { as_ada "grep -qx $1 words" 2>/dev/null; }
edit_project() { sed -i 's/REVISION: "1"/REVISION: "2"/' "$project/compose.yaml"; }
has_log() { fly logs shell 2>/dev/null </dev/null | grep -F "$1" >/dev/null; }

stack_hosts_up
make_image
project=$tmp/shell
cp -r "$root/tests/e2e/lib/compose/sshd" "$project"
expect_exit 0 ssh-keygen -q -t ed25519 -N "" -f "$tmp/key"
echo "AUTHORIZED_KEY='$(cat "$tmp/key.pub")'" >"$project/.env"

step "a user logs in, with and without a terminal, and another is confined to a directory"
stack_deploy "$project"
wait_for 60 "a login" as_ada true
expect_equal "$(as_ada 'echo $(id -un) $PWD $(cat /proc/1/comm)')" "ada /home/ada runit"
expect_exit 0 at "$laptop" ssh "${ssh_options[@]}" -tt ada@10.74.0.2 tty
expect_text "$out" /dev/pts/
echo 'ls /' >"$tmp/batch"
expect_exit 0 at "$laptop" sftp "${ssh_options[@]}" -b "$tmp/batch" guest@10.74.0.2
expect_equal "$(tail -n +2 "$out" | xargs)" /only-file
wait_for 30 "the login in the log" has_log "Accepted publickey for ada"

step "the image's stop signal reaches runit"
expect_exit 0 fly restart "$(stack_ids shell sshd)" --wait
wait_for 30 "runit's last stage in the log" has_log "orderly shutdown"
wait_for 60 "a login" as_ada true

stack_keeps_data "$project" write_word has_word edit_project

step "without Compose, --pid1 makes runit process 1, and a later deploy keeps the option"
expect_exit 0 fly deploy example/sshd:1 --name plain --pid1 --port 22 --health tcp --stop-timeout 1
expect_exit 0 fly deploy example/sshd:1 --name plain --env A=b
expect_exit 0 fly exec plain -- sh -c 'echo $(cat /proc/1/comm) $A $PORT'
expect_equal "$(cat "$out")" "runit b 22"
