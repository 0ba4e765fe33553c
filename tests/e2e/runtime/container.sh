#!/bin/bash
# Containers behave as under Docker: process 1, users, capabilities, the seccomp filter, mounts and limits.
# RUNTIME names the OCI runtime.
# Labels: heavy
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/keeper.sh"
. "$root/tests/e2e/lib/container_image.sh"

runtime=${RUNTIME:-crun}
idle='while :; do sleep 1000 & wait; done'
make_layer
expect_exit 0 cc -D_GNU_SOURCE -static -o "$layer/usr/bin/system-calls" "$root/tests/e2e/tools/system_calls.c"
if [ "$(uname -m)" = x86_64 ]; then # a 32-bit program, if this kernel runs one
    printf '.globl _start\n_start: mov $1, %%eax\nmov $32, %%ebx\nint $0x80\n' | as --32 -o "$tmp/32.o"
    expect_exit 0 ld -m elf_i386 -o "$tmp/exit-32" "$tmp/32.o"
    run "$tmp/exit-32"
    [ "$code" != 32 ] || cp "$tmp/exit-32" "$layer/usr/bin"
fi

step "the program is process 1, with its variables, log, health command, stop signal and exit code"
printf 'GREETING=hello\0FLYLIGHT_STOP_SIGNAL=10\0' >"$tmp/env"
chown "$ids" "$tmp/env"
start_container '{pid1: true, tmpfs: [{path: "/run", options: ""}]}' \
    'trap "exit 7" USR1; echo "pid $$ $GREETING port=$PORT" >/dev/stdout; touch /tmp/up; '"$idle" \
    "{env_file: \"$tmp/env\", port: 80, image: {user: \"www\"},
        check: {command: [\"cat\", \"/tmp/up\"], interval_ms: 100}}"
settles '.healthy'
expect_log "pid 1 hello port="
! log_has "port=80" || fail "PORT was set"
says "hello 33" 'echo "$GREETING $(id -u)"; echo from-exec >/proc/1/fd/1'
expect_log from-exec
cat >"$tmp/terminal.py" <<'PYTHON'
import json, os, socket, sys, tty
os.chdir(sys.argv[1])
master, slave = os.openpty()
tty.setraw(slave)
s = socket.socket(socket.AF_UNIX)
s.connect("ctl")
request = {"do": "exec", "terminal": "xterm", "command": ["sh", "-c", 'echo "$TERM $(tty)" >/dev/tty; exit 6']}
socket.send_fds(s, [json.dumps(request).encode() + b"\n"], [slave])
print(s.makefile().readline(), os.read(master, 4096).decode())
PYTHON
expect_exit 0 python3 "$tmp/terminal.py" "$vm"
expect_text "$out" '{"exit_code":6}'
expect_text "$out" "xterm /dev/pts/"
ctl '{"do":"stop"}'
settles '.state == "stopped" and .exit_code == 7'
end_keeper

step "with an init, the program is not process 1, and /proc/1/fd/1 works for its user"
start_container '{}' 'echo "pid $$ of $(id -u)" >/proc/1/fd/1; exit 3' '{image: {user: "www"}}'
settles '.exit_code == 3'
expect_log " of 33"
! log_has "pid 1 of" || fail "the program is process 1"
end_keeper

step "a process 1 that is stopped before it has a handler gets the signal again"
start_container '{pid1: true}' 'echo no-handler; sleep 1; trap "exit 7" TERM; '"$idle"
expect_log no-handler
ctl '{"do":"stop","grace_ms":30000}'
settles '.state == "stopped" and .exit_code == 7'
end_keeper

step "a session learns that the VM stopped, although another process delays the VM's end"
start_container '{pid1: true}' "$idle"
settles '.state == "started"'
cat >"$tmp/slow_end.py" <<'PYTHON'
import json, os, signal, socket, subprocess, sys
os.chdir(sys.argv[1])
first = open("bundle/pid").read().strip()
# Process 1 cannot end while the stopped nsenter has not reaped its child in the VM's namespace.
straggler = subprocess.Popen(["nsenter", "-t", first, "-p", "sh", "-c", "echo; exec sleep 1000"], stdout=subprocess.PIPE)
straggler.stdout.readline()
straggler.send_signal(signal.SIGSTOP)
output, into = os.pipe()
s = socket.socket(socket.AF_UNIX)
s.connect("ctl")
request = {"do": "exec", "command": ["sh", "-c", "echo; exec sleep 1000"]}
socket.send_fds(s, [json.dumps(request).encode() + b"\n"], [os.pipe()[0], into, into])
os.read(output, 1)
os.kill(int(first), signal.SIGKILL)
print(s.makefile().readline())
straggler.kill()
PYTHON
expect_exit 0 python3 "$tmp/slow_end.py" "$vm"
expect_json .stopped
settles '.state == "failed"'
end_keeper

step "a program or group that does not exist is named"
start_container '{pid1: true}' '' '{command: ["nothing"]}'
settles '.state == "failed" and (.reason | contains("cannot run nothing: No such file"))'
end_keeper
start_container '{groups: ["video", "audio"]}' ''
settles '.state == "failed" and (.reason | contains("no group '"'audio'"'"))'
end_keeper

step "a process 1 that has changed its user writes to the log, and ends when its keeper is killed"
start_container '{pid1: true}' 'exec setpriv --reuid 33 sh -c "echo changed >/dev/stderr; exec sleep 1000"'
expect_log changed
runs_as_33() { grep -qsP "^Uid:\t$((ids + 33))\t" /proc/[0-9]*/status; }
runs_as_33 || fail "the program does not run"
kill -KILL "$(cat "$vm/lock")"
wait_for 30 "the keeper to end" keeper_ended
wait_for 30 "the program to end" eval '! runs_as_33'
expect_exit 0 flykeeper --clean "$vm"
nothing_left

step "Docker's default capabilities and system calls"
start_container '{pid1: true}' "$idle"
started
says "CapEff:	00000000a80425fb" 'grep CapEff /proc/1/status'
says "0" 'chroot / id -u'
says "0" 'setpriv --reuid 33 setuid-id -u'
says "adjtimex ok
process_vm_readv ok
personality ok
no_randomize EPERM
get_mempolicy EPERM
io_uring_setup EPERM
af_alg EPERM
raw_socket ok
clone3 ENOSYS
clone_newns EPERM
unshare EPERM
unassigned ENOSYS" system-calls
[ ! -e "$layer/usr/bin/exit-32" ] || says 32 'exit-32; echo $?'
end_keeper

step "a capability unlocks its system calls"
start_container '{capabilities: ["CAP_SYS_ADMIN"]}' "$idle"
started
says "clone_newns EINVAL
unshare ok" 'system-calls | grep -e unshare -e clone_'
end_keeper

step "without capabilities, the program still gets its user and groups, and gains nothing"
start_container '{capabilities: [], no_new_privileges: true, groups: ["video", "999"], pid1: true}' "$idle" \
    '{image: {user: "www", folder: "/made/here"}}'
started
says "33 34 44 999 33 /made/here" 'echo $(id -u) $(id -G) $(setuid-id -u) $PWD'
end_keeper
start_container '{capabilities: []}' "echo without-capabilities; $idle"
started
expect_log without-capabilities
says "" 'grep -h ^Cap /proc/1/status /proc/self/status | grep -v 0000000000000000'
fails_with "Operation not permitted" 'chroot / id'
end_keeper

step "mounts, limits and names"
start_container '{read_only: true, hostname: "web1.example", shm_bytes: 8388608, pids_limit: 50,
    tmpfs: [{path: "/run", options: "size=2m,exec"}, {path: "/var/cache/app", options: "mode=1750,uid=33"}],
    ulimits: {nofile: [100, 200], core: [-1, -1]}, sysctls: ["net.core.somaxconn=77", "kernel.shmmni=99"],
    extra_hosts: ["backup=192.0.2.7"]}' "$idle"
started
fails_with "Read-only file system" 'touch /file'
says "1750 33" 'stat -c "%a %u" /var/cache/app'
says "Size 2.0M 8.0M" 'echo $(df -h --output=size /run /dev/shm)'
says "1" 'touch /var/cache/app/file && grep -c " /var/cache/app .*noexec" /proc/mounts'
says "100 200 unlimited" 'echo $(ulimit -Sn) $(ulimit -Hn) $(ulimit -c)'
says "77 99" 'echo $(cat /proc/sys/net/core/somaxconn /proc/sys/kernel/shmmni)'
says "web1.example web1.example web1.example" 'echo $HOSTNAME $(cat /etc/hostname /proc/sys/kernel/hostname)'
says "127.0.0.1 web1.example
192.0.2.7 backup" 'grep -e web1 -e backup /etc/hosts'
says 50 'cat /sys/fs/cgroup/pids.max /sys/fs/cgroup/pids/pids.max 2>/dev/null'
end_keeper

step "a service reads from /dev/null, which keeps its owner, and finds /.dockerenv"
for pid1 in true false; do
    start_container "{pid1: $pid1}" 'echo "input: $(stat -Lc "%F %t:%T" /dev/stdin), mark: $(stat -c %u /.dockerenv)"' \
        '{image: {user: "www"}, service: {process: "files"}}'
    expect_log "input: character special file 1:3, mark: 0"
    end_keeper
done
expect_equal "$(stat -c %u /dev/null)" 0 "the owner of the host's /dev/null"

step "a shell exits at once, unless it has an open input or a terminal"
start_container '{pid1: true}' '' '{command: ["sh"]}'
settles '.exit_code == 0'
end_keeper
for setting in stdin_open tty; do
    start_container "{pid1: true, $setting: true}" 'echo "input: $(tty)."; exec sh'
    expect_log "input: $([ $setting = tty ] && echo /dev/pts/0 || echo not a tty)."
    wait_for 30 "the shell" eval 'in_vm grep -c input /proc/1/cmdline; [ "$(cat "$out")" = 0 ]'
    says alive 'echo alive'
    state_is '.state == "started"' || fail "the shell has exited with $setting"
    ctl '{"do":"stop","grace_ms":0}'
    settles '.state == "stopped"'
    end_keeper
done

if java=$(readlink -e /usr/bin/java); then
    step "a JVM sees its memory and processor limits"
    start_vm "{runtime: \"$runtime\", memory_bytes: 268435456, restart: \"no\",
        command: [\"$java\", \"-XshowSettings:system\", \"-version\"]}"
    settles '.exit_code == 0'
    expect_log "Memory Limit: 256.00M"
    expect_log "Effective CPU Count: 1"
    end_keeper
else
    skip_part "the limits that a JVM sees: needs java"
fi
