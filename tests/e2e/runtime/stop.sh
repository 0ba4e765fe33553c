#!/bin/bash
# Every way to stop a program keeps this order: leave the load balancer, finish requests, send the stop signal, wait,
# kill.
# Labels: heavy cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"

# Exits on a signal without waiting for its requests, and records the signal in the VM "journal", through a link.
mkdir "$tmp/app"
cat >"$tmp/app/main.py" <<'PYTHON'
import http.server, os, signal, urllib.request
def record(text):
    urllib.request.urlopen("http://journal:8080/?%s-%s" % (os.environ["FLY_VM"], text)).read()
def on_signal(number, _):
    record(signal.Signals(number).name)
    os._exit(0)
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self, body=b""):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(body or os.environ["FLY_VM"].encode())
    def do_POST(self):
        record("request")
        self.do_GET(self.rfile.read(4))
signal.signal(signal.SIGTERM, on_signal)
signal.signal(signal.SIGUSR2, on_signal)
http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()
PYTHON
size=(--memory 100MB --cores 1 --disk 20MB)
options=("${size[@]}" --name shop --port 8080 --link journal:8080 --stop-timeout 2m)

recorded() { flyrpc logs journal >"$tmp/journal" && grep -q -- "$vm-$1" "$tmp/journal"; }
expect_recorded() { wait_for 60 "the program to record $1" recorded "$1"; }
not_routed() { ! comes_to shop.localhost "$vm"; }
# Turn 0 is `flykeeper --clean`, which also reports "stopping" while it cleans up after the VM's keeper has exited.
keeper_is_stopping() { grep -hs '"stopping"' "$tmp"/*/state/vms/"$vm"/state.json | grep -q '"turn":[1-9]'; }
launch_shop() {
    expect_exit 0 flyrpc launch --region SIN "${options[@]}" --dir "$tmp/app" --wait --json "$@"
    vm=$(json_get .id)
}
find_replica() {
    expect_exit 0 flyrpc list --name shop --json
    vm=$(json_get '.[0].id')
}

status_omits_replica() { flyrpc rpc call --json fly.v1.Apps/Get '{"name":"shop"}' >"$out" && ! grep -q "\"$vm\"" "$out"; }

# outlasts_silent_host PID - the drain does not take a host that stops answering for one whose replica has ended
outlasts_silent_host() {
    freeze two
    wait_for 60 "the app's status to omit the replica" status_omits_replica
    expect_exit 0 flyrpc apps show shop # the drain reads the status at least as often
    thaw two
    process_mark "$1" >/dev/null || grep -q "replica $vm may still run" "$tmp/command" ||
        fail "drain returned while the host was silent: $(cat "$tmp/command")"
}

# stops_in_order SIGNAL COMMAND... - the command stops $vm during a POST
stops_in_order() {
    local command
    wait_for 60 "the VM to get requests" comes_to shop.localhost "$vm"
    exec 7<>"/dev/tcp/${at/://}"
    printf 'POST / HTTP/1.0\r\nHost: shop.localhost\r\nContent-Length: 4\r\n\r\npa' >&7
    expect_recorded request
    "${@:2}" >"$tmp/command" 2>&1 </dev/null 7>&- &
    command=$!
    wait_for 60 "the keeper to drain" keeper_is_stopping
    wait_for 60 "the VM to leave the load balancer" not_routed
    ! recorded SIG || fail "the signal came during the request"
    [ "$3" != drain ] || outlasts_silent_host "$command"
    printf id >&7
    timeout "$call_s" cat <&7 >"$out"
    exec 7>&-
    expect_text "$out" paid
    wait "$command" || fail "$(cat "$tmp/command")"
    [ "$3" != drain ] || ! keeper_is_stopping || fail "drain returned before the program had stopped"
    expect_recorded "$1"
}

cluster_init one --region SIN
start_member one --host --host-cores 8 --names "$at"
take_vm_ports
cluster_join two --region SIN
start_member two --host --host-cores 8 --vm-ports "$vm_ports"
use_edges regions,launch,run,exec,read,destroy,watch,admin one
wait_for 30 "both hosts" members_are alive one two
expect_exit 0 flyrpc cordon two
expect_exit 0 flyrpc launch --region SIN "${size[@]}" --name journal --port 8080 --wait -- python3 -m http.server 8080
expect_exit 0 flyrpc uncordon two
expect_exit 0 flyrpc cordon one

step "invalid settings are refused"
for option in --stop-timeout={soon,-1,25h} --stop-signal={SIGNAP,0,65}; do
    expect_exit 64 flyrpc launch --region SIN "${size[@]}" "$option" -- true
    expect_text "$err" "${option%=*}"
done

step "destroy, with a chosen signal and a shell in front of the program"
launch_shop --stop-signal usr2 -- sh -c 'python3 main.py; true'
stops_in_order SIGUSR2 flyrpc destroy "$vm"

step "a host's shutdown, which sends SIGTERM to the keeper"
launch_shop -- python3 main.py
stops_in_order SIGTERM kill -TERM "$(cat "$(vms_of two)/$vm/lock")"
expect_exit 0 flyrpc destroy "$vm"

step "a request through a link finishes too, and an idle connection holds nothing up"
launch_shop -- python3 main.py
expect_exit 0 flyrpc launch --region SIN "${size[@]}" --name caller --link shop:8080 --wait -- bash -c '
    exec 7<>/dev/tcp/shop/8080 8<>/dev/tcp/shop/8080
    printf "POST / HTTP/1.0\r\n\r\npa" >&7
    until [ -e /tmp/go ]; do sleep 0.1; done
    printf id >&7; cat <&7; echo; sleep 1000'
expect_recorded request
expect_exit 0 flyrpc destroy "$vm"
wait_for 60 "the keeper to drain" keeper_is_stopping
expect_exit 0 flyrpc exec caller -- touch /tmp/go
expect_recorded SIGTERM
expect_exit 0 flyrpc status caller --json
vm=$(json_get .id)
wait_for 60 "the response" log_has paid
expect_exit 0 flyrpc destroy caller

step "a program that ignores the signal is killed after its timeout"
launch_shop --stop-timeout 1s -- sh -c 'trap "" TERM; exec python3 -m http.server 8080'
expect_exit 0 flyrpc stop "$vm"
settles '.signal == 9'
log_has "within its stop timeout" || fail "the log does not explain the kill"
expect_exit 0 flyrpc destroy "$vm"

step "a new release, a drain and the end of the app"
expect_exit 0 flyrpc deploy "$tmp/app" "${options[@]}"
find_replica
stops_in_order SIGTERM flyrpc secrets set shop KEY=value
find_replica
expect_exit 0 flyrpc uncordon one
stops_in_order SIGTERM flyrpc drain two
find_replica
stops_in_order SIGTERM flyrpc apps destroy shop
