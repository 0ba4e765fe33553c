#!/bin/bash
# `reserve -- COMMAND` runs the command as the shell would, and stops all its processes before the machine is free.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"

write_rows 2
cluster_init p1
start_member p1
use_edges regions,launch,read,destroy,run,exec,admin,watch p1
expect_exit 0 flyrpc machines apply "$file"
settles 2

# A command with a daemon that ignores SIGTERM. Both hold the lock.
cat >"$tmp/stubborn" <<'SCRIPT'
#!/bin/bash
exec 9>"$1/lock"
flock 9
(trap '' TERM && setsid sleep 1000 &)
trap 'echo >>"$1/terminated"; exit 0' TERM
echo "$PPID" >"$1/guard"
echo "$FLY_VM" >"$1/vm"
sleep 1000 &
wait
SCRIPT
chmod +x "$tmp/stubborn"

# hold OPTION... - sets `client` and `vm`
hold() {
    rm -f "$tmp/vm" "$tmp/terminated"
    flyrpc reserve --candidates m1 "$@" -- "$tmp/stubborn" "$tmp" 2>"$tmp/said" </dev/null &
    client=$!
    wait_for 60 "the command to start" test -s "$tmp/vm"
    vm=$(head -n 1 "$tmp/vm")
}
all_stopped() { flock -n "$tmp/lock" true; }
nothing_is_reserved() { [ "$(flyrpc list --json | jq length)" = 0 ]; }
expect_clean_end() {
    all_stopped || fail "a process of the command has survived"
    nothing_is_reserved || fail "the machine is still reserved"
}

step "variables, streams and the exit code"
expect_exit 7 flyrpc reserve --candidates m2 -- sh -c 'echo "$FLY_MACHINE $FLY_MACHINE_ADDRESS"; echo "$FLY_VM" >&3; exit 7' 3>"$tmp/vm"
expect_equal "$(cat "$out")" "m2 10.9.0.2" "the command's output"
expect_text "$err" "$(cat "$tmp/vm")"
expect_clean_end
expect_equal "$(seq 3 | flyrpc reserve -- tac | xargs)" "3 2 1" "a pipeline"
expect_exit 0 flyrpc reserve --json -- true
expect_json '.state == "started" and .replayed == false'
expect_exit 0 flyrpc reserve --count 2 -- sh -c 'printf "%s\n" $FLY_MACHINE | sort | xargs'
expect_equal "$(cat "$out")" "m1 m2" "the machines of a count"
expect_exit 141 flyrpc reserve -- sh -c 'kill -PIPE $$'
expect_exit 0 nohup flyrpc reserve -- sh -c 'kill -HUP $$'
expect_clean_end

step "bad input reserves nothing"
expect_exit 127 flyrpc reserve --name never -- no-such-program
expect_exit 126 flyrpc reserve --name never -- "$file"
expect_exit 64 flyrpc reserve --name never --
expect_exit 64 flyrpc reserve --name never --lease 1m
expect_exit 64 flyrpc reserve --name never --lease 1s -- true
expect_exit 0 flyrpc history --json
refuse_text "$out" never

step "the scope launch is enough"
FLYRPC_TOKEN=$(user_token ana launch) expect_exit 0 flyrpc reserve -- true
expect_clean_end

step "a process that outlives the command is stopped before the release"
expect_exit 0 flyrpc reserve --lease 12s -- bash -c 'exec 9>"$0"; flock 9; trap "" TERM; setsid sleep 1000 &' "$tmp/lock"
expect_text "$err" "left running"
expect_clean_end

step "a signal for the client reaches the command"
hold --lease 12s
kill -TERM "$client"
expect_end "$client" 0
[ -e "$tmp/terminated" ] || fail "the command got no SIGTERM"
expect_clean_end

step "a key runs one command"
hold --lease 12s --key nightly
run flyrpc reserve --candidates m1 --lease 12s --key nightly -- touch "$tmp/twice"
[ "$code" = 1 ] && [ ! -e "$tmp/twice" ] || fail "a second command got the same reservation"
! all_stopped || fail "the second client has ended the first command"

step "after a destroy, the next holder waits for the command's end"
expect_exit 0 flyrpc destroy "$vm" --yes
expect_exit 0 flyrpc reserve --candidates m1 --wait-for-room 2m -- flock -n "$tmp/lock" true
expect_end "$client" 75
expect_text "$tmp/said" destroyed
expect_clean_end

step "renewals keep several machines beyond a lease, and --ttl ends them"
expect_exit 124 flyrpc reserve --count 2 --lease 10s --ttl 14s -- "$tmp/stubborn" "$tmp"
expect_text "$err" --ttl
expect_clean_end

step "the command of a killed client stops before the machine is free"
hold --lease 8s
kill -KILL "$client"
expect_exit 0 flyrpc reserve --candidates m1 --wait-for-room 2m -- flock -n "$tmp/lock" true

step "so does that of a stopped client"
hold --lease 8s
kill -STOP "$client"
expect_exit 0 flyrpc reserve --candidates m1 --wait-for-room 2m -- flock -n "$tmp/lock" true
kill -CONT "$client"
expect_end "$client" 75

step "a killed guard leaves nothing behind"
hold
kill -KILL "$(cat "$tmp/guard")"
expect_end "$client" 75
expect_clean_end

step "an outage that is longer than the lease stops the command"
hold --lease 8s
freeze p1
wait_for 60 "the command to stop" all_stopped
expect_end "$client" 75
expect_text "$tmp/said" --lease
thaw p1
wait_for 60 "the lease to end" nothing_is_reserved

step "a lease outlasts a node's restart, and the client takes a new token from its file"
user_token ana >"$tmp/token"
FLYRPC_TOKEN='' hold --token-file "$tmp/token"
kill9_node p1
start_member p1
expect_exit 0 flyrpc token revoke "$(cat "$tmp/token")"
user_token ana >"$tmp/token"
wait_for 60 "a renewal" is_renewed "$vm" "$(end_of "$vm")"
kill -TERM "$client"
expect_end "$client" 0
expect_clean_end

step "the terminal"
expect_exit 0 python3 "$root/tests/e2e/lib/held_terminal.py"
wait_for 30 "the release after the hangup" nothing_is_reserved
stop_node p1
