#!/bin/bash
# A keeper stops an idle program and wakes it: crowds, races with its exit, open connections and failed wakes.
# Labels: slow no-asan cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/keeper.sh"

# The response is the number of starts. Files in /data hold back its start or its exit, or make it crash.
server='
import http.server, os, signal, sys, time
def pause(name):
    print(name, flush=True)
    while os.path.exists("/data/hold-" + name):
        time.sleep(0.02)
if os.path.exists("/data/crash"):
    sys.exit(3)
with open("/data/starts", "a") as starts:
    starts.write(".")
pause("start")
signal.signal(signal.SIGTERM, lambda *_: (pause("exit"), os._exit(0)))
class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def log_message(self, *_): pass
    def do_GET(self):
        body = b"%d" % os.path.getsize("/data/starts")
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))
http.server.ThreadingHTTPServer(("127.0.0.1", 8080), Handler).serve_forever()'
server=$(jq -n --arg server "$server" '["python3", "-c", $server]')
client() { python3 "$root/tests/e2e/lib/sleep.py" "$1" "127.0.0.1:$port" "${@:2}"; }
data() { echo "/proc/$(cat "$vm/lock")/cwd/data/$1"; }
starts() { stat -c %s "$(data starts)"; }
count() { cat "$vm"/log.[01] | grep -ac -- "$1"; }
more_than() { [ "$(count "$2")" -gt "$1" ]; }
sleeps() {
    settles '.sleeping and .state == "started" and .healthy and .pid == null'
    expect_equal "$(vm_processes)" "" "processes of a sleeping VM"
}
# ask_later - one request in the background, which the keeper has accepted
ask_later() {
    curl -sS -m 100 "http://127.0.0.1:$port/" >"$tmp/late" 2>&1 &
    asker=$!
    wait_for 30 "the keeper to accept" eval "ss -Htnp 'sport = :$port' | grep >/dev/null flykeeper"
}
answered() {
    wait "$asker" || fail "the held request failed: $(cat "$tmp/late")"
    expect_equal "$(cat "$tmp/late")" "$1" "starts"
}

step "health checks are no use; 200 first requests cause one start"
free_port
start_vm "{command: $server, port: 8080, host_port: \$port, health: \"/\", check: {interval_ms: 100}, sleep_ms: 300,
    stop_timeout_ms: 100000, processes_max: 1000, memory_bytes: 300000000}"
sleeps
expect_exit 0 client crowd localhost 200
expect_equal "$(cat "$out")" "200 2" "responses"

step "a request that arrives while the program exits is served by the next start"
sleeps
exits=$(count 'out exit')
in_vm touch /data/hold-exit
wait_for 60 "the stop signal" more_than "$exits" 'out exit'
before=$(starts)
ask_later
rm "$(data hold-exit)"
answered $((before + 1))

step "an open connection and a running command are use"
sleeps
client hold "$tmp/release" >"$tmp/held" &
holder=$!
wait_for 60 "the first response" test -s "$tmp/held"
sleep 1 # several idle times; a shorter pause could only miss a fault
touch "$tmp/release"
wait "$holder" || fail "the open connection was cut"
expect_equal "$(uniq "$tmp/held")" "200 $((before + 2))" "responses"
sleeps
in_vm sh -c 'sleep 1; exit 7'
expect_equal "$code" 7 "the exit code of a command that woke the VM"
sleeps
state_is '.restarts == 0' || fail "a wake counted as a restart"

step "a stop lets a held request finish; a stopped VM does not wake"
before=$(starts)
touch "$(data hold-start)"
ask_later
ctl '{"do":"stop","turn":2}'
settles '.state == "stopping"'
rm "$(data hold-start)"
answered $((before + 1))
settles '.state == "stopped" and .sleeping == null'
expect_exit 7 curl -sS "http://127.0.0.1:$port/"
ctl '{"do":"restart","turn":1}'
sleeps

step "the next keeper leaves a sleeping program asleep"
before=$(starts)
for signal in KILL TERM; do
    kill "-$signal" "$(cat "$vm/lock")"
    wait_for 30 "the keeper to end" keeper_ended
    expect_exit 0 flykeeper "$vm"
    sleeps
done
touch "$(data hold-exit)"
expect_exit 0 curl -sS "http://127.0.0.1:$port/"
expect_equal "$(cat "$out")" $((before + 1)) "starts"
settles '.sleeping == null'
rm "$(data hold-exit)"

step "a program that fails to wake fails its callers, is unhealthy, and recovers"
sleeps
touch "$(data crash)"
run curl -sS -m 50 "http://127.0.0.1:$port/"
[ "$code" -ne 0 ] && [ "$code" -ne 28 ] || fail "curl exited with $code"
settles '.state == "creating" and (.healthy | not) and .exit_code == 3 and .sleeping == null'
rm "$(data crash)"
sleeps
end_keeper

step "without a health check, callers wait until the port is open"
start_vm "{command: $server, port: 8080, host_port: \$port, sleep_ms: 300, asleep: true}"
sleeps
expect_exit 0 curl -sS "http://127.0.0.1:$port/"
expect_equal "$(cat "$out")" 1 "starts"
end_keeper
