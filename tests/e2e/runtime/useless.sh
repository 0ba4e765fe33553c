#!/bin/bash
# The useless machine: it greets, counts down for everybody alike, and ends with 0; by itself first,
# and then as the program of a VM.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

free_port
url=http://127.0.0.1:$port
useless=
# begin SECONDS - it runs, and was not visited
begin() {
    rm -f "$tmp/log"
    PORT=$port USELESS_SECONDS=$1 FLY_REGION=SIN FLY_MACHINE=pc-1 FLY_VM=krvnwd50h8q9 \
        FLY_NAME="<script>\"&'" flyuseless >"$tmp/log" &
    useless=$!
    wait_for 30 "it to listen" grep -qs "127.0.0.1:$port" "$tmp/log"
}

# page PATH - what curl shows of it, with its headers
page() { expect_exit 0 curl -sSi "$url$1"; }
# left - the seconds that the last page counts down from
left() { sed -n 's/.*id="left">\([0-9]*\)<.*/\1/p' "$out"; }

step "it greets, counts its visitors, and tells where it runs"
begin 1000
page /again
[ "$(left)" -gt 1000 ] || fail "it counts down without a visit"
page /
expect_text "$out" "HTTP/1.1 200 OK"
expect_text "$out" "Cache-Control: no-store"
expect_text "$out" "Connection: close"
expect_text "$out" "<dd>SIN</dd>"
expect_text "$out" "<dd>pc-1</dd>"
expect_text "$out" "<dd>&#60;script&#62;&#34;&#38;&#39;<br>krvnwd50h8q9</dd>"
expect_text "$out" "<dt>Visits</dt><dd>1</dd>"
refuse_text "$out" "{{"
nonce=$(sed -n "s/.*script-src 'nonce-\([0-9a-f]*\)'.*/\1/p" "$out")
expect_text "$out" "<script nonce=\"$nonce\">"
expect_exit 0 curl -sSI "$url/"
page /again
page /
expect_text "$out" "<dt>Visits</dt><dd>2</dd>"
[ "$(left)" -le 1000 ] || fail "the first visit does not count down"

step "other requests are refused, and slow or half-closed clients keep nobody waiting"
page /other
expect_text "$out" "404 Not Found"
expect_exit 0 curl -sSi -d text "$url/"
expect_text "$out" "405 Method Not Allowed"
expect_text "$out" "Allow: GET, HEAD"
page "/$(printf 'a%.0s' {1..9000})"
expect_text "$out" "414 URI Too Long"
expect_exit 0 python3 -c 'import socket, sys
at = ("127.0.0.1", int(sys.argv[1]))
slow = [socket.create_connection(at) for _ in range(100)]
for each in slow:
    each.sendall(b"GET / HT")
half = socket.create_connection(at)
half.sendall(b"GET /again HTTP/1.1\r\nHost: a\r\n\r\n")
half.shutdown(socket.SHUT_WR)
print(half.makefile().read())' "$port"
expect_text "$out" "</script>"
kill "$useless"
wait "$useless"

step "it ends when the time is over, and refuses what is no number"
begin 5 # nobody waits for a first visit for more than five times as long
page /
expect_text "$out" 'content="86400; url=/again"'
wait "$useless" || fail "it ended with $?"
expect_text "$tmp/log" "exiting; total visits: 1"
expect_exit 64 env PORT=80000 flyuseless
expect_text "$err" "PORT must be a number from 1 to 65535"
expect_exit 64 env PORT=80 USELESS_SECONDS=1x flyuseless
expect_text "$err" "USELESS_SECONDS must be"

can_run_containers || { skip_part "the same in a VM: $no_containers"; exit 0; }

step "the same in a VM"
vm=$tmp/vm
mkdir "$vm"
jq -n --arg id "u$$" --argjson ids $((0x70000000 + ($$ % 4096) * 65536)) --argjson port "$port" --arg folder "$FLY_BIN" \
    --arg seconds $((5 * ${FLY_SLOW:-1})) '{$id, $ids, $folder, cores: 1, turn: 1, memory_bytes: 100000000, processes_max: 100, bind: "127.0.0.1", out: false,
    port: 8080, host_port: $port, command: ["/app/flyuseless"], env: {USELESS_SECONDS: $seconds, FLY_NAME: "quiet-owl"}}' >"$vm/vm.json"
# shellcheck disable=SC2317
cleanup_vm() {
    local code=$?
    kill "$(cat "$vm/lock")" 2>/dev/null
    timeout 30 sh -c 'until flykeeper --clean "$1" 2>/dev/null; do sleep 0.1; done' - "$vm"
    (exit "$code")
    cleanup
}
trap cleanup_vm EXIT
state_is() { jq -e "$1" "$vm/state.json" >/dev/null 2>&1; }
expect_exit 0 flykeeper "$vm"
wait_for 60 "it to start" state_is '.state == "started" and .healthy'
wait_for 60 "it to listen" curl -sf -o /dev/null "$url/again" # not a visit
page /
expect_text "$out" "<dd>quiet-owl<br>"
wait_for 60 "it to end" state_is '.state == "stopped" and .exit_code == 0'
