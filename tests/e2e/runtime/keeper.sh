#!/bin/bash
# A VM that really runs, without a node: flykeeper starts a server by crun, lets it be reached, and
# leaves nothing behind.
# Labels: slow cost=200
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/keeper.sh"
needs slirp4netns mke2fs

step "a server that listens on its own 127.0.0.1 answers at a port of the host"
free_port
start_vm '{command: ["python3", "-m", "http.server", "--bind", "127.0.0.1", "8080"], port: 8080, host_port: $port,
    health: "/", env: {A: "b"}}'
settles '.state == "started" and .healthy'
expect_exit 0 curl -sS "http://127.0.0.1:$port/"
expect_text "$out" "Directory listing"
expect_exit 75 flykeeper "$vm"
expect_text "$err" "already running in this directory"

step "commands: dial, exec, log, watch"
expect_exit 0 python3 -c 'import os, socket, sys
os.chdir(sys.argv[1])
s = socket.socket(socket.AF_UNIX)
s.connect("ctl")
s.sendall(b"{\"do\":\"dial\"}\n")
_, fds, _, _ = socket.recv_fds(s, 100, 1)
inside = socket.socket(fileno=fds[0])
inside.setblocking(True)
inside.sendall(b"GET / HTTP/1.0\r\n\r\n")
print(inside.makefile().readline())
socket.send_fds(s, [b"{\"do\":\"exec\",\"command\":[\"sh\",\"-c\",\"echo $A; exit 3\"]}\n"], [0, 1, 2])
print(s.makefile().readline())' "$vm"
expect_text "$out" "200 OK"
expect_text "$out" '{"exit_code":3}'
grep -qx b "$out" || fail "exec does not have the VM's environment"
ctl '{"do":"log","since":-100}'
expect_json '.from > 0'
ctl '{"do":"fly"}'
expect_text "$out" '"do\" must be'
ctl '{"do":"watch"}'
expect_json '.state == "started" and .turn == 1'

step "a program on a terminal learns its size; who is hung up leaves nothing"
expect_exit 0 python3 -c 'import os, pty, socket, sys
os.chdir(sys.argv[1])
def ask(terminal, line):
    s = socket.socket(socket.AF_UNIX)
    s.connect("ctl")
    socket.send_fds(s, [line + b"\n"], [terminal])
    return s
def read_until(words):
    text = b""
    while words not in text:
        text += os.read(ours, 4096)
    return text
ours, theirs = pty.openpty()
s = ask(theirs, b"{\"do\":\"exec\",\"terminal\":\"vt100\",\"command\":[\"sh\",\"-c\",\"\
trap \\\"stty size\\\" WINCH; trap : HUP; setsid sleep 77777 & echo $TERM; while :; do sleep 0.1; done\"]}")
read_until(b"vt100")
s.sendall(b"{\"do\":\"signal\",\"signal\":18}\n{\"do\":\"size\",\"rows\":31,\"columns\":97}\n")
read_until(b"31 97")' "$vm"
has_two_processes # flyinit and the server are left

step "an exit code is withheld if the terminal's last output was lost"
cat >"$tmp/cut.py" <<'PYTHON'
import json, os, socket, sys, termios, time
os.chdir(sys.argv[1])

def begin(script, *fds):
    s = socket.socket(socket.AF_UNIX)
    s.connect("ctl")
    request = {"do": "exec", "command": ["sh", "-c", script]} | ({"terminal": "xterm"} if len(fds) == 1 else {})
    socket.send_fds(s, [json.dumps(request).encode() + b"\n"], fds)
    return s.makefile()

master, slave = os.openpty()
termios.tcflow(slave, termios.TCOOFF)
session = begin("echo last; cut -d' ' -f4 /proc/$PPID/stat >/data/relay; echo $PPID >/data/session", slave)
deadline = time.time() + 60
while not os.path.exists("data/session") and time.time() < deadline:
    time.sleep(0.1)
begin("""until [ -s /data/session ] && [ ! -e /proc/$(cat /data/session) ]; do sleep 0.1; done
    kill -KILL $(cat /data/relay)""", os.pipe()[0], 1, 2).readline()
print(session.readline())
PYTHON
expect_exit 0 python3 "$tmp/cut.py" "$vm"
expect_json '(.error | test("session was killed")) and .stopped == null and .exit_code == null'

step "stop, start, and a new life for whoever ends badly"
ctl '{"do":"stop","turn":2}'
settles '.state == "stopped" and .turn == 2 and .signal == 15'
expect_exit 7 curl -sS "http://127.0.0.1:$port/"
ctl '{"do":"start","turn":3}'
settles '.state == "started" and .turn == 3'
before=$(json_get .pid "$vm/state.json")
kill -KILL "$before"
settles '.state == "started" and .restarts == 1'
expect_log "creating: ended by signal 9 (Killed)"
expect_exit 0 curl -sS "http://127.0.0.1:$port/"

step "a keeper that is killed takes its VM along, and the next one begins anew"
expect_exit 0 kill -KILL "$(cat "$vm/lock")"
wait_for 30 "the keeper to end" keeper_ended
expect_exit 0 flykeeper "$vm"
settles '.state == "started" and .turn == 1'
has_two_processes # flyinit and the server
end_keeper

step "it does not matter who starts it"
rude='import os, signal, sys
signal.signal(signal.SIGCHLD, signal.SIG_IGN)
signal.pthread_sigmask(signal.SIG_BLOCK, range(1, 32))
os.dup2(1, 99)
os.environ["NOTIFY_SOCKET"] = "/nowhere"
os.umask(0o777)
os.execvp(sys.argv[1], sys.argv[1:])'
start_vm '{restart: "no", command: ["sh", "-c", "echo ${NOTIFY_SOCKET:-clean}; kill -TERM $$"]}' python3 -c "$rude"
settles '.state == "failed" and .signal == 15'
expect_log "out clean"
[ ! -e "/proc/$(cat "$vm/lock")/fd/99" ] || fail "it keeps a caller's file open"
end_keeper

step "wherever a keeper is killed, the next one finds its way"
printf 'A=b\0' >"$tmp/env"
start_vm "{out: true, env_file: \"$tmp/env\""', command: ["sleep", "1000"]}'
for after in 0 0.01 0.02 0.03 0.04 0.05 0.06 0.08 0.1 0.15; do
    sleep "$after"
    kill -KILL "$(cat "$vm/lock")"
    wait_for 30 "the keeper to end" keeper_ended
    expect_exit 0 flykeeper "$vm"
done
settles '.state == "started"'
has_two_processes
kill -KILL "$(cat "$vm/lock")"
wait_for 30 "the keeper to end" keeper_ended
expect_exit 0 flykeeper --clean "$vm"
nothing_left
[ -e "$tmp/env" ] || fail "what the next keeper needs is gone, too"

step "a VM whose process 1 is killed just before the runtime starts it begins anew"
cat >"$tmp/crun" <<EOF
#!/bin/sh
case "\$*" in *" start "*)
    [ -e "$tmp/once" ] || { touch "$tmp/once"; kill -KILL "\$(cat "$vm/bundle/pid")"; : >"$vm/run/$id/exec.fifo"; } ;;
esac
exec crun "\$@"
EOF
chmod +x "$tmp/crun"
start_vm "{runtime: \"$tmp/crun\", command: [\"sleep\", \"1000\"]}"
settles '.state == "started" and .restarts == 1'
end_keeper

step "a program ends with its own exit code or with the VM, whatever becomes of its runtime"
# run_in_vm - a program there, whose end is told as $out, with the words of its runtime
run_in_vm() {
    expect_exit 0 python3 -c 'import os, socket, sys
os.chdir(sys.argv[1])
s = socket.socket(socket.AF_UNIX)
s.connect("ctl")
socket.send_fds(s, [b"{\"do\":\"exec\",\"command\":[\"sh\",\"-c\",\"exit 3\"]}\n"], [0, 1, 2])
print(s.makefile().readline())' "$vm"
}
cat >"$tmp/crun" <<EOF
#!/bin/sh
case "\$*" in *" exec "*) . "$tmp/exec" ;; esac
exec crun "\$@"
EOF
chmod +x "$tmp/crun"
start_vm "{restart: \"no\", runtime: \"$tmp/crun\", command: [\"sleep\", \"1000\"]}"
settles '.state == "started"'
echo 'crun "$@"; exit 137' >"$tmp/exec" # killed with the VM, just after the program had ended
run_in_vm
expect_text "$out" '{"exit_code":3}'
# the runtime's own end must not be the first that the keeper hears of
end_vm="pid=\$(cat "$vm/bundle/pid"); kill -KILL \$pid; while grep -qs '^State:.[^Z]' /proc/\$pid/status; do :; done"
end_vm_last="pid=\$(cat "$vm/bundle/pid"); { while kill -0 \$\$; do :; done 2>&-; kill -KILL \$pid; } & exit 137"
for order in "$end_vm; exit 1" "$end_vm; exec sleep 100000" "$end_vm_last"; do
    echo "$order" >"$tmp/exec"
    run_in_vm
    expect_text "$out" "the VM stopped while the command was running"
    settles '.state == "failed"'
    ctl '{"do":"start"}'
    settles '.state == "started"'
done
end_keeper

step "why it failed is said in words"
# fails_with WORDS JSON
fails_with() {
    start_vm "{restart: \"no\"} + $2"
    settles '.state == "failed"'
    expect_text "$vm/state.json" "$1"
    end_keeper
}
fails_with "exited with 7" '{command: ["sh", "-c", "exit 7"]}'
fails_with "killed: over its 50 MB of memory" '{command: ["python3", "-c", "bytearray(200000000)"], memory_bytes: 50000000}'
part="exited with 137 after one of its processes was killed: over its 50 MB"
[ ! -e /sys/fs/cgroup/cgroup.controllers ] || part="killed: over its 50 MB" # cgroup v2 kills all of it
fails_with "$part" \
    '{command: ["sh", "-c", "python3 -c \"bytearray(200000000)\"; exit $?"], memory_bytes: 50000000}'
fails_with "cannot run no-such: No such file" '{command: ["no-such"]}'
fails_with "/no-such-folder" '{command: ["true"], folder: "/no-such-folder"}'
fails_with "no-runtime: No such file" '{command: ["true"], runtime: "no-runtime"}'
describe '{command: []}'
expect_exit 64 flykeeper "$vm"
expect_text "$err" "command must be"

step "its limits hold, and it has no rights"
start_vm '{restart: "no", processes_max: 10, command: ["sh", "-c",
    "grep -E \"^(CapBnd|NoNewPrivs|Seccomp):\" /proc/self/status; touch /usr/x /data/x; unshare -U true; for i in $(seq 20); do sleep 9 & done"]}'
settles '.state == "failed"'
expect_log "CapBnd:	0000000000000000"
expect_log "NoNewPrivs:	1"
expect_log "Seccomp:	2"
expect_log "touch: cannot touch '/usr/x': Read-only file system"
expect_log "unshare failed: Operation not permitted"
expect_log "Cannot fork"
[ -e "$vm/data/x" ] || fail "/data is not DIR/data"
end_keeper

step "a program that does not listen to SIGTERM is killed after its grace; one that stores something may end"
start_vm '{command: ["sh", "-c", "trap \"\" TERM; echo ready; while :; do sleep 1; done"]}'
expect_log "out ready"
ctl '{"do":"stop","grace_ms":300}'
settles '.state == "stopped" and .signal == 9'
end_keeper
start_vm '{command: ["sh", "-c", "sh -c \"trap \\\"sleep 1; echo stored; exit 0\\\" TERM; echo ready; while :; do sleep 0.1; done\"; true"]}'
expect_log "out ready"
expect_exit 0 kill "$(cat "$vm/lock")"
nothing_left
expect_log "out stored"

step "one that wants another signal gets that"
printf 'FLYLIGHT_STOP_SIGNAL=3\0' >"$tmp/env"
start_vm "{env_file: \"$tmp/env\""', command: ["sleep", "1000"]}'
settles '.state == "started"'
has_two_processes
ctl '{"do":"stop"}'
settles '.state == "stopped" and .signal == 3'
end_keeper

# the same without the limits that CI's kernel has only in cgroup v1
if [ -d /sys/fs/cgroup/unified ]; then
    step "cgroup v2, and a kernel that cannot limit"
    start_vm '{command: ["sleep", "1000"]}' unshare --mount \
        sh -c 'mount --bind /sys/fs/cgroup/unified /sys/fs/cgroup; exec "$@"' -
    settles '.state == "started"'
    expect_text "$vm/state.json" "not limited: cores, memory, processes"
    cgroup=fly-$id-$(stat -c %D-%i "$vm")
    expect_text "/proc/$(cat "$vm/lock")/cgroup" "0::/$cgroup/keeper"
    [ -d "/sys/fs/cgroup/unified/$cgroup/vm" ] || fail "the VM has no cgroup"
    end_keeper
fi

step "a keeper that wakes after its lease passes no request on, and ends its VM"
boot_ms() { awk '{ printf "%.0f", $1 * 1000 }' /proc/uptime; }
free_port
start_vm '{command: ["python3", "-m", "http.server", "8080"], port: 8080, host_port: $port, health: "/",
    lease_ms: '"$(($(boot_ms) + 600000))"'}'
settles '.state == "started"'
exec {held}<>"/dev/tcp/127.0.0.1/$port"
expect_exit 0 curl -sS "http://127.0.0.1:$port/?before"
until_ms=$(($(boot_ms) + 2000))
ctl "{\"do\":\"lease\",\"until_ms\":$until_ms}"
kill -STOP "$(cat "$vm/lock")"
# If the lease ended before the stop, the connection is closed, and SIGPIPE must not end the script.
(printf 'GET /?behind HTTP/1.0\r\n\r\n' >&"$held")
lease_is_over() { [ "$(boot_ms)" -gt "$((until_ms + 20))" ]; }
wait_for 30 "its lease to end" lease_is_over
kill -CONT "$(cat "$vm/lock")"
nothing_left
expect_equal "$(cat <&"$held" 2>/dev/null)" "" "the answer"
exec {held}>&-
log_has "another host may replace this VM" || fail "its log does not say why"
! log_has behind || fail "a request was passed on"

step "the way out"
inside_net() { unshare --net sh -c 'ip link set lo up; ip addr add 10.9.0.1/32 dev lo; cd "$1" && echo out-there >word; python3 -m http.server --bind 10.9.0.1 8000 >server.log 2>&1 &
    echo $! >"$1/server"; curl -s --retry 30 --retry-connrefused --retry-delay 1 http://10.9.0.1:8000/ >/dev/null; shift; exec "$@"' - "$tmp" "$@"; }
start_vm '{out: true, restart: "no", command: ["python3", "-c",
    "import urllib.request as u; print(u.urlopen(\"http://10.9.0.1:8000/word\", timeout=50).read())"]}' inside_net
settles '.state == "stopped" or .state == "failed"'
expect_log "out b'out-there"
kill "$(cat "$tmp/server")"
end_keeper
# it is there before the program begins, however long that takes
slow='cp "$(command -v slirp4netns)" "$0/slirp" && printf "#!/bin/sh\nuntil [ -e %s/go ]; do sleep 0.1; done\nexec %s/slirp \"\$@\"\n" "$0" "$0" >"$0/slow" &&
    chmod +x "$0/slow" && mount --bind "$0/slow" "$(command -v slirp4netns)" && exec "$@"'
start_vm '{out: true, restart: "no", command: ["grep", "tap0", "/proc/net/route"]}' unshare --mount sh -c "$slow" "$tmp"
sleep 0.5
touch "$tmp/go"
settles '.state == "stopped" or .state == "failed"'
expect_log "out tap0"
end_keeper
# and who is told to stop until then never begins, and is not waited for
rm "$tmp/go"
start_vm '{out: true, command: ["sleep", "1000"]}' unshare --mount sh -c "$slow" "$tmp"
ctl '{"do":"stop","grace_ms":600000}'
touch "$tmp/go"
settles '.state == "stopped" and .signal == null'
end_keeper
start_vm '{out: true, restart: "no", command: ["true"]}' unshare --mount \
    sh -c 'mount --bind /dev/null "$(command -v slirp4netns)"; exec "$@"' -
settles '.state == "stopped"'
expect_log "this VM has no outbound network: slirp4netns is not installed"
end_keeper

step "its disk holds what it was promised and no more, and stays whole whoever is killed"
image_is_free() { [ -z "$(losetup --noheadings --associated "$vm/disk")" ]; }
start_vm '{restart: "no", disk_bytes: 30000000, command: ["sh", "-c",
    "echo whole >/data/word; ls -A /data; dd if=/dev/zero of=/data/all bs=64k; exit 3"]}'
settles '.state == "failed"'
expect_text "$vm/state.json" "its disk is full: 30 MB; exited with 3"
expect_log "No space left on device"
! log_has "out lost+found" || fail "/data was not empty"
end_keeper
wait_for 30 "the loop device to go" image_is_free
jq '.command = ["sh", "-c", "cat /data/word; rm -f /data/all; touch /data/again; sleep 1000"]' "$vm/vm.json" >"$tmp/vm.json"
mv "$tmp/vm.json" "$vm/vm.json"
expect_exit 0 flykeeper "$vm"
for after in 0 0.02 0.05 0.1 0.2; do
    sleep "$after"
    kill -KILL "$(cat "$vm/lock")"
    wait_for 30 "the keeper to end" keeper_ended
    expect_exit 0 flykeeper "$vm"
done
settles '.state == "started"'
expect_log "out whole"
# who waits for it, since somebody still looks at its files, can be stopped
nsenter --mount="/proc/$(cat "$vm/lock")/ns/mnt" sleep 60 &
wait_for 30 "it to hold the disk" eval '[ "$(readlink /proc/$!/ns/mnt)" = "$(readlink "/proc/$(cat "$vm/lock")/ns/mnt")" ]'
kill -KILL "$(cat "$vm/lock")"
wait_for 30 "the keeper to end" keeper_ended
expect_exit 0 flykeeper "$vm"
ctl '{"do":"stop"}'
wait_for 30 "it to stop" state_is '.state == "stopped"'
kill $!
ctl '{"do":"start"}'
settles '.state == "started"'
kill -KILL "$(cat "$vm/lock")"
wait_for 30 "the keeper to end" keeper_ended
expect_exit 0 flykeeper --clean "$vm"
wait_for 30 "the loop device to go" image_is_free
nothing_left

step "where no disk can be made, /data is a folder, which is said; and it stays one"
start_vm '{disk_bytes: 30000000, command: ["sh", "-c", "echo kept >>/data/word; cat /data/word; sleep 1000"]}' \
    unshare --mount sh -c 'mount --bind /dev/null "$(command -v mke2fs)"; exec "$@"' -
expect_log "the size of /data is not limited: mke2fs is not installed: apt install e2fsprogs"
expect_log "out kept"
end_keeper
expect_exit 0 flykeeper "$vm"
expect_log "this VM was created without a limit; relaunch it to apply one"
wait_for 30 "its file to be there still" eval '[ "$(grep -c kept "$vm/data/word")" -eq 2 ]'
end_keeper
start_vm '{disk_bytes: 30000000, command: ["sleep", "1000"]}' \
    unshare --mount sh -c 'mount -t tmpfs none /dev; mknod /dev/null c 1 3; chmod 666 /dev/null; mkdir /dev/pts /dev/shm; exec "$@"' -
expect_log "there are no loop devices: modprobe loop"
end_keeper

step "a full disk costs lines of the log, and never holds the program up"
mkdir -p "$vm"
mount -t tmpfs -o size=1M none "$vm"
start_vm '{restart: "no", command: ["sh", "-c", "echo first; seq 200000; echo last >/data/last || true; until [ -e /data/room ]; do sleep 0.1; done; echo again"]}'
# what was written until now is more than the disk has
wait_for 60 "the program to have printed all" test -e "$vm/data/last"
! log_has "out 200000" || fail "the disk was not full"
rm "$vm/vm.json"
mount -o remount,size=32M "$vm"
touch "$vm/data/room"
settles '.state == "stopped"'
expect_log "lines are missing here: No space left on device"
expect_log "out again"
end_keeper
umount "$vm"
