# keeper.sh - what runtime/keeper.sh and runtime/image.sh share: a VM in $vm that flykeeper keeps, without a node.
# shellcheck shell=bash disable=SC2154

needs_root
needs "${RUNTIME:-crun}"
vm=$tmp/vm
id=t$$
ids=$((0x70000000 + ($$ % 4096) * 65536)) # other scripts' VMs have other users

# describe JSON - writes vm.json in an empty folder: a small VM, with these members instead
describe() {
    mkdir -p "$vm"
    find "$vm" -mindepth 1 -delete
    jq -n --arg id "$id" --argjson ids "$ids" --argjson port "${port:-0}" '{$id, $ids, cores: 1, turn: 1,
        memory_bytes: 100000000, processes_max: 100, bind: "127.0.0.1", out: false} + ('"$1"')' >"$vm/vm.json"
}

# ctl JSON - sends it to the keeper; its answer is $out
client='import os, socket, sys
os.chdir(sys.argv[1])
s = socket.socket(socket.AF_UNIX)
s.connect("ctl")
s.sendall(sys.argv[2].encode() + b"\n")
print(s.makefile().readline(), end="")'
ctl() { expect_exit 0 python3 -c "$client" "$vm" "$1"; }

state_is() { jq -e "$1" "$vm/state.json" >/dev/null 2>&1; }

# settles FILTER - the state becomes so
settles() { wait_for 60 "the state $1; it is $(cat "$vm/state.json")" state_is "$1"; }

keeper_lives() { process_mark "$(cat "$vm/lock")" >/dev/null; }
keeper_ended() { ! keeper_lives; }

# vm_processes - those of the VM's users that are more than zombies
vm_processes() {
    grep -sE '^(State|Uid):' /proc/[0-9]*/status |
        awk -v ids="$ids" '/:State:/ { gone = $2 == "Z" } /:Uid:/ && $2 == ids && !gone { print $1 }'
}

# has_two_processes - waits until only two are left, or until the program, which starts after its
# state is written, has joined flyinit
has_two_processes() {
    wait_for 30 "two processes in the VM" eval '[ "$(vm_processes | wc -l)" -eq 2 ]'
}

# nothing_left - no process, mount or cgroup of the VM is there
nothing_left() {
    wait_for 30 "the keeper to end" keeper_ended
    ! vm_processes | grep . || fail "processes are left"
    ! grep -F "$vm/" /proc/self/mountinfo || fail "mounts are left"
    ! find /sys/fs/cgroup -name "fly-$id-*" | grep . || fail "cgroups are left"
    [ ! -s "$vm/keeper.err" ] || fail "the keeper said: $(cat "$vm/keeper.err")"
}

end_keeper() {
    ctl '{"do":"end"}'
    nothing_left
}
# shellcheck disable=SC2317
cleanup_vm() {
    local code=$?
    [ ! -e "$vm/lock" ] || ! keeper_lives || kill "$(cat "$vm/lock")"
    [ ! -e "$tmp/server" ] || kill "$(cat "$tmp/server")" 2>/dev/null
    umount "$vm" 2>/dev/null
    (exit "$code")
    cleanup
}
trap cleanup_vm EXIT

log_has() { grep -qsaF -- "$1" "$vm"/log.[01]; } # no pipe: who writes one fails when grep has seen enough
expect_log() { wait_for 30 "the log to have: $1" log_has "$1"; }

# start_vm JSON [WRAPPER...]
start_vm() {
    describe "$1"
    expect_exit 0 "${@:2}" flykeeper "$vm"
}

# in_vm COMMAND... - one more program there; its output is $out, its exit code `code`
in_vm() {
    run python3 -c 'import json, os, socket, sys
os.chdir(sys.argv[1])
s = socket.socket(socket.AF_UNIX)
s.connect("ctl")
socket.send_fds(s, [json.dumps({"do": "exec", "command": sys.argv[2:]}).encode() + b"\n"], [0, 1, 2])
answer = json.loads(s.makefile().readline())
sys.exit(answer["exit_code"] if "exit_code" in answer else answer["error"])' "$vm" "$@"
}
