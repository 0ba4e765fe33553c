# upload.sh - an upload that cannot finish before the script has interfered with it. After lib.sh.
# shellcheck shell=bash disable=SC2154
needs strace

# start_upload COMMAND... - runs a client in the background. It stops after every 100 parts (6.5 MB) that it reads.
start_upload() {
    strace -D -o /dev/null -e trace=pread64 -e inject=pread64:signal=STOP:when=100+100 "$@" \
        >"$tmp/upload.out" 2>"$tmp/upload.err" </dev/null &
    uploader=$!
}

continue_upload() { kill -CONT "$uploader" 2>/dev/null; }

# upload_reaches COMMAND... - for wait_for: lets the client continue unless the command succeeds
upload_reaches() {
    "$@" && return
    continue_upload || fail "the client ended too early: $(cat "$tmp/upload.err")"
    false
}

# Signals only a client that has stopped. At the client's exit, the leak checker attaches to it and waits for a SIGSTOP,
# which a SIGCONT would discard.
upload_has_ended() {
    local state
    read -r _ _ state _ 2>/dev/null <"/proc/$uploader/stat" || return 0
    [ "$state" != T ] || continue_upload
    false
}

# finish_upload CODE - the client runs to its end, and exits with this code. Its output is $out and $err.
finish_upload() {
    # The leak checker does not work in a traced process.
    awk '$1 == "TracerPid:" && $2 > 0 { print $2 }' "/proc/$uploader/status" 2>/dev/null | xargs -r kill -KILL
    wait_for "$call_s" "the client to end" upload_has_ended
    code=0
    wait "$uploader" || code=$?
    cp "$tmp/upload.out" "$out"
    cp "$tmp/upload.err" "$err"
    expect_equal "$code" "$1" "the client's exit code"
}
