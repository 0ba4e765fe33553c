#!/bin/bash
# Sleeping programs are woken from another host: by 200 links at once, by a datagram, and by name.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/names.sh"

# Both answer with the number of their starts, and take longer to start than a link waits for a refusing port.
count='import os, socket, time
open("/data/starts", "a").write(".")
starts = b"%d" % os.path.getsize("/data/starts")
time.sleep(6 if starts == b"2" else 0)'
web="$count"'
import http.server
class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def log_message(self, *_): pass
    def do_GET(self):
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n" + starts)
http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()'
udp="$count"'
outgoing = socket.create_connection(("caller", 8000))
server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind(("", 5353))
while True:
    server.sendto(starts, server.recvfrom(100)[1])'
sleeps() { wait_for 90 "$1 to sleep" eval "flyrpc status $1 --json | jq -e '.reason == \"sleeping\"' >/dev/null"; }
two_hosts() {
    flyrpc rpc call --json fly.v1.Edge/Machines '{}' 2>"$err" |
        jq -e '[.machines[]?.programs] == [true, true]' >/dev/null
}
start() { expect_exit 0 flyrpc launch --memory 200MB --cores 1 --wait --name "$@"; }

cluster_init a --region SIN
start_member a --host --host-cores 4 --names-hosts "127.0.0.1:$hosts"
cluster_join b --roles peer,edge --region NRT
take_vm_ports
start_member b --host --host-cores 4 --vm-ports "$vm_ports" --names "$at"
use_edges regions,launch,run,read,destroy,exec b
wait_for 60 "two hosts" two_hosts
mkdir "$tmp/files"
cp "$root/tests/e2e/lib/sleep.py" "$tmp/files"
start caller --region NRT --link web:8080 --link echo:5353 --port 8000 --dir "$tmp/files" -- \
    python3 -m http.server
start web --region SIN --port 8080 --sleep 1s -- python3 -c "$web"
start echo --region SIN --port 8080 --health none --link caller:8000 --sleep 5s -- python3 -c "$udp"

step "200 links at once cause one start"
sleeps web
expect_exit 0 flyrpc exec caller -- python3 /app/sleep.py crowd web:8080 web 200
expect_equal "$(cat "$out")" "200 2" "responses"

step "an idle link keeps the program awake"
sleeps web
expect_exit 0 flyrpc exec caller -- sh -c '(sleep 3; touch /tmp/go) & python3 /app/sleep.py hold web:8080 /tmp/go'
expect_equal "$(uniq "$out")" "200 3" "responses"

step "a link that the program opened is no use; the first datagram is delivered"
sleeps echo
expect_exit 0 flyrpc exec caller -- python3 -c 'import socket
client = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
client.sendto(b"?", ("echo", 5353))
print(client.recv(100).decode())'
expect_equal "$(cat "$out")" 2 "starts"

step "the connections between two proxies are no use"
sleeps web
wait_for 60 "the name" answers web.localhost 200
expect_equal "$(cat "$out")" 4 "starts"
sleeps web
