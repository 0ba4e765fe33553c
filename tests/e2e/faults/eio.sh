#!/bin/bash
# A disk that answers the journal of a running node with errors, injected into its system calls by
# strace. Whatever fails: named and counted in the log, launches end with 0 or 75, the node comes back
# by itself or stops cleanly, and nothing that was acknowledged is lost.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/disk.sh"

needs strace
strace -o /dev/null true 2>/dev/null || skip "strace cannot trace here"
can_run_containers || ! grep -qs '[1-9]' /proc/sys/kernel/yama/ptrace_scope ||
    skip "needs root, because kernel.yama.ptrace_scope keeps strace from attaching"

tracer=
# inject SPECS - into all threads of the node, until `heal`
inject() {
    local spec calls='' injections=()
    for spec in $1; do
        calls+=${calls:+,}${spec%%:*}
        injections+=(-e "inject=$spec")
    done
    strace -f -qq -o "$tmp/trace" -p "${node_pid[a]}" -e trace="$calls" "${injections[@]}" 2>/dev/null &
    tracer=$!
    wait_for 20 "strace to attach" all_threads_traced
}

all_threads_traced() {
    [ "$(awk '/^TracerPid:/ { print $2 }' "/proc/${node_pid[a]}"/task/*/status 2>/dev/null | sort -u)" = "$tracer" ]
}

is_refused() { grep -q ' slice\.refused ' "$tmp/a/log"; }
works_or_is_refused() { is_refused || works; }

heal() {
    kill -INT "$tracer" 2>/dev/null
    wait "$tracer" 2>/dev/null
}

# has_failed_again COUNT - launches once more if not: a brief launch can time out before the node writes anything
has_failed_again() {
    [ "$(grep -c ' journal\.failed ' "$tmp/a/log")" -gt "$1" ] || { ask_briefly; false; }
}

# trouble WHAT SPEC WORDS [PASSING] - launches must meet it; then it is over and all must be well
# again. PASSING: the client's own tries may outlast it
trouble() {
    local failed before
    before=$(grep -c ' journal\.failed ' "$tmp/a/log")
    step "$1"
    inject "$2"
    failed=0
    for ((i = 0; i < 3; i++)); do
        ask_briefly
        [ "$code" -eq 0 ] || failed=$((failed + 1))
    done
    wait_for 60 "the log to name it" has_failed_again "$before"
    heal
    grep -q INJECTED "$tmp/trace" || fail "nothing was injected"
    [ "$failed" -gt 0 ] || [ -n "${4:-}" ] || fail "no launch met it"
    logged journal.failed "$3"
    wait_for 30 "the node to recover or to give up" works_or_is_refused
    if is_refused; then
        # libraft was left with a write that never ends: only another process can read the log again
        wait_for 20 "the node to end" node_stopped a
        node_ended a
        expect_equal "$code" 1 "exit code"
        logged slice.refused "restart the node"
        mv "$tmp/a/log" "$tmp/a/log.ended"
        start_node a
        wait_for 30 "a launch to work again" works
    fi
    [ -e "$tmp/a/log.ended" ] || logged journal.recovered "recoveries=[0-9]"
    rm -f "$tmp/a/log.ended"
    settle
    ask
    expect_equal "$code" 0 "exit code"
}

start_node a
use a launch
ask
expect_equal "$code" 0 "exit code"
writes=io_submit,pwritev,pwritev2 # whichever libraft takes on this disk
trouble "every write of the log fails with EIO" "$writes:error=EIO" "i/o error|input/output|EIO"
trouble "one write of the log fails with EIO" "$writes:error=EIO:when=1" "i/o error|input/output|EIO" passing
trouble "every write of the log fails with ENOSPC" "$writes:error=ENOSPC" "i/o error|no space"
trouble "the note of the last acknowledged entry cannot be written" "pwrite64:error=EIO" "i/o error|input/output|EIO"
trouble "and no descriptor is left to open the log anew" \
    "pwrite64:error=EIO:when=1 openat,eventfd2:error=EMFILE" "i/o error|input/output|EIO"
logged journal.reopen_failed "too many open files"

step "it stops cleanly, and the auditor finds everything"
stop_node a
audit_told "$tmp/a/state"
