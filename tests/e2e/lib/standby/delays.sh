# delays.sh - holds a system call of the primary's agent. After uploads.sh.
# shellcheck shell=bash disable=SC2154
needs strace
strace -o /dev/null true 2>/dev/null || skip "strace cannot trace here"

is_traced() { ! grep -qsE '^TracerPid:\s+0$' "${threads[@]/%//status}"; }

# delay_next CALL TIME - in the primary's node. strace slows every call, so it leaves out the event loop and the named
# threads, which serve the network.
delay_next() {
    local pid=${node_pid[h$primary]}
    mapfile -t threads < <(grep -lsx flynode "/proc/$pid"/task/*/comm | sed "/task.$pid.comm/d; s,/comm,,")
    strace -qq -o "$tmp/trace" -p "${threads[*]##*/}" -e "trace=$1" -e "inject=$1:delay_exit=$2:when=1" 2>/dev/null &
    tracer=$!
    wait_for 20 "strace to attach" is_traced
}
end_delay() {
    kill -KILL "$tracer"
    wait "$tracer" 2>/dev/null || true
}
