# names.sh - the verbs of scripts that ask VMs by their names, after lib.sh and run.sh: an edge that listens at $at,
# and a host whose HAProxy listens at $hosts. Ends the script as skipped where there is no HAProxy.
# shellcheck shell=bash disable=SC2034,SC2154
needs /usr/sbin/haproxy

# HAProxy outlives its node, and a script must not leave one
# proxies NODE - its processes; *: those of all
# shellcheck disable=SC2053,SC2317
proxies() {
    local pid
    for pid in $(pgrep -x haproxy); do
        [[ "$(readlink "/proc/$pid/cwd")" != "$tmp"/$1/state/names ]] || echo "$pid"
    done
}
# shellcheck disable=SC2317
cleanup_proxies() {
    local code=$?
    proxies "*" | xargs -r kill -KILL
    (exit "$code")
    cleanup_vms
}
trap cleanup_proxies EXIT

free_port
hosts=$port
free_port
names=$port
at=127.0.0.1:$names
small=(--region SIN --memory 100MB --cores 1 --port 8080 --health / --wait --json)

# says which VM it is; /slow goes on until its reader has had enough, and a WebSocket says what it hears
program='
import base64, hashlib, http.server, os, time
class H(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_): pass
    def do_GET(self):
        if self.headers.get("Upgrade", "") == "websocket":
            return self.echo()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(os.environ["FLY_VM"].encode())
        if self.path == "/headers":
            self.wfile.write(str(self.headers).encode())
        while self.path == "/slow":
            self.wfile.write(b".")
            self.wfile.flush()
            time.sleep(0.05)
    def echo(self): # RFC 6455, of short messages
        digest = hashlib.sha1((self.headers["Sec-WebSocket-Key"] + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").encode())
        self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                         b"Sec-WebSocket-Accept: " + base64.b64encode(digest.digest()) + b"\r\n\r\n")
        while len(head := self.rfile.read(2)) == 2:
            mask = self.rfile.read(4)
            text = bytes(c ^ mask[i % 4] for i, c in enumerate(self.rfile.read(head[1] & 127)))
            self.wfile.write(bytes([head[0], len(text)]) + text)
        self.close_connection = True
http.server.ThreadingHTTPServer(("127.0.0.1", 8080), H).serve_forever()'

# launch NAME - a VM that serves; sets `vm`
launch() {
    expect_exit 0 flyrpc launch "${small[@]}" --name "$1" -- python3 -c "$program"
    vm=$(json_get .id)
}
ask() { curl -sS -m "$call_s" -o "$out" -w '%{http_code}' -H "Host: $1" "http://$at/${2:-}" 2>"$err"; }
answers() { [ "$(ask "$1")" = "$2" ]; }
# comes_to NAME VM - a request for the name is answered by it
comes_to() { answers "$1" 200 && [ "$(cat "$out")" = "$2" ]; }

# Requests in two threads, a connection for each, until $tmp/enough is there; prints how many came back wrong,
# and which VMs answered into $tmp/answered.
load() {
    rm -f "$tmp/enough" "$tmp/answered"
    python3 - "$at" "$tmp/enough" "$tmp/answered" >"$tmp/load" 2>&1 <<'PYTHON' &
import http.client, os, sys, threading
wrong, count, answered = [], [0], set()
def ask():
    while not os.path.exists(sys.argv[2]):
        try:
            c = http.client.HTTPConnection(sys.argv[1], timeout=180)
            c.request("GET", "/", headers={"Host": "shop.localhost"})
            r = c.getresponse()
            vm = r.read().decode()
            answered.add(vm)
            if r.status != 200 or len(vm) != 12:
                wrong.append(str(r.status))
            c.close()
        except Exception as e:
            wrong.append(repr(e))
        count[0] += 1
        open(sys.argv[3], "a").close()
threads = [threading.Thread(target=ask) for _ in range(2)]
[t.start() for t in threads]
[t.join() for t in threads]
open(sys.argv[3], "w").write("\n".join(answered))
print(len(wrong), "of", count[0], "failed", wrong[:3])
PYTHON
    loader=$!
    wait_for 60 "the first request" test -e "$tmp/answered"
}
none_failed() {
    touch "$tmp/enough"
    wait "$loader"
    cat "$tmp/load"
    grep -q '^0 of [1-9][0-9]* failed' "$tmp/load" || fail "requests failed: $(cat "$tmp/load")"
}

# tell NODE COMMAND - to its HAProxy
tell() {
    python3 -c 'import os, socket, sys
os.chdir(sys.argv[1])
s = socket.socket(socket.AF_UNIX)
s.connect("edge.sock")
s.sendall(sys.argv[2].encode() + b"\n")
print(s.makefile().read())' "$tmp/$1/state/names" "$2"
}
