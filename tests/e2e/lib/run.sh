# run.sh - the verbs of scripts that run programs in VMs, beside those of lib.sh: `vm` is the VM that
# they are about. Ends the script as skipped where nothing can run.
# shellcheck shell=bash disable=SC2034,SC2154

needs_root
needs crun slirp4netns mke2fs
vm=
# ports that no other script's VMs get: theirs would answer where ours had gone. Sets `vm_ports`. Hosts that start
# VMs at the same moment need a range each.
range_taken() {
    first=$((61000 + RANDOM % 220 * 20))
    lock_port "$first"
}
take_vm_ports() {
    wait_for 10 "ports for VMs" range_taken
    vm_ports=$first-$((first + 19))
}
take_vm_ports
export FLYNODE_VM_PORTS=$vm_ports

# pack BYTES WORD... - a fly.v1.Workload with this command and further fields, in base64
pack() {
    python3 -c 'import base64, sys
text = b"".join(b"\x0a" + bytes([len(w)]) + w.encode() for w in sys.argv[2:])
print(base64.b64encode(text + bytes.fromhex(sys.argv[1])).decode())' "$@"
}

new_key() { head -c 15 /dev/urandom | { printf '\0'; cat; } | base64; }

# edge METHOD JSON - a call at the edge in use; its answer is $out. 75 says: run it again, as while an edge that
# has just started hears of its hosts. A slow host may keep the room of such a try for 3 s, and then be full (2).
edge() {
    local turn
    for turn in {1..40}; do
        run flyrpc rpc call --json "fly.v1.Edge/$1" "$2"
        [ "$code" -eq 75 ] || { [ "$code" -eq 2 ] && [ "$turn" -gt 1 ]; } || break
        [ "$turn" -lt 40 ] || break
        sleep 0.25
    done
    expect_equal "$code" 0 "the exit code of $1"
}

vm_is() {
    flyrpc rpc call --json fly.v1.Edge/Status "{\"vm\":\"$vm\"}" >"$out" 2>"$err" </dev/null &&
        jq -e ".vm | $1" "$out" >/dev/null
}

# settles FILTER - the VM becomes so
settles() { wait_for 60 "the VM to be $1" vm_is "$1"; }

log_has() {
    flyrpc rpc call --json fly.v1.Edge/Logs "{\"vm\":\"$vm\"}" 2>"$err" </dev/null |
        jq -j '.text | @base64d' >"$out"
    grep -qF -- "$1" "$out"
}

# vms_of NODE - the folder of its VMs; FLY_VMS names that of flyagent's service, where nodes have no root
vms_of() { echo "${FLY_VMS:-$tmp/$1/state/vms}"; }

# nothing_left NODE - of its VMs
nothing_left() {
    local mounts="fly-$vm\|/vms/$vm"
    [ -n "$vm" ] || mounts=$(vms_of "$1")/ # other tests have mounts too
    [ -z "$(ls "$(vms_of "$1")")" ] && ! grep -q "$mounts" /proc/self/mountinfo &&
        ! pgrep -f "$(vms_of "$1")/$vm" >/dev/null
}

# VMs outlive their nodes, and a script must not leave one
# shellcheck disable=SC2317
cleanup_vms() {
    local code=$? lock pid node
    for node in "${!node_pid[@]}"; do
        kill -KILL "${node_pid[$node]}" 2>/dev/null # or it starts them again
    done
    for lock in "$tmp"/*/state/vms/*/lock "${FLY_VMS:-/none}"/*/lock; do
        pid=$(cat "$lock" 2>/dev/null)
        [ "/proc/$pid/cwd" -ef "${lock%/lock}" ] || continue
        kill "$pid" # its keeper, which ends the VM
        for _ in $(seq 100); do
            process_mark "$pid" >/dev/null || break
            sleep 0.1
        done
    done
    (exit "$code")
    cleanup
}
trap cleanup_vms EXIT
