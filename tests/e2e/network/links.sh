#!/bin/bash
# VMs that reach others by name: on one host and across two, with all bytes and both halves of a
# connection; who may; and what becomes of it when the VM moves, or a node ends.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

# The one side sends until it ends its half, and the other answers then: each way round.
mkdir "$tmp/app"
cat >"$tmp/app/server.py" <<'END'
import hashlib, os, socket, sys, threading

def read(c):
    h = hashlib.sha256()
    while part := c.recv(1 << 20):
        h.update(part)
    return h.hexdigest().encode()

def serve(c):
    what = c.recv(1)
    if what == b"p":
        c.sendall(read(c))
    elif what == b"g":
        data = os.urandom(1 << 20)
        h = hashlib.sha256()
        for _ in range(100):
            c.sendall(data)
            h.update(data)
        c.shutdown(socket.SHUT_WR)
        print("got back what was sent" if c.recv(64) == h.hexdigest().encode() else "something else", flush=True)
    elif what == b"f":
        while True:
            c.sendall(zeros)
    elif what == b"e":
        c.sendall(sys.argv[2].encode() + b"\n")
        while part := c.recv(1 << 16):
            c.sendall(part)
    c.close()

zeros = bytes(1 << 16)
s = socket.create_server(("127.0.0.1", int(sys.argv[1])))
while True:
    threading.Thread(target=serve, args=(s.accept()[0],)).start()
END
cat >"$tmp/app/client.py" <<'END'
import hashlib, os, socket, sys, time

c = socket.create_connection((sys.argv[1], int(sys.argv[2])), 60)
if sys.argv[3] == "put":
    data = os.urandom(1 << 20)
    h = hashlib.sha256()
    c.sendall(b"p")
    for _ in range(100):
        c.sendall(data)
        h.update(data)
    c.shutdown(socket.SHUT_WR)
    print("all arrived" if c.recv(64) == h.hexdigest().encode() else "not all arrived")
elif sys.argv[3] == "get":
    h = hashlib.sha256()
    size = 0
    c.sendall(b"g")
    while part := c.recv(1 << 20):
        h.update(part)
        size += len(part)
    c.sendall(h.hexdigest().encode())
    print(size)
elif sys.argv[3] == "hold":
    while True:
        try:
            c.sendall(b"e")
            lines = c.makefile()
            os.write(1, f"connected to {lines.readline()}".encode())  # at once: two of these share a log
            while True:
                c.sendall(b"more\n")
                if lines.readline() != "more\n":
                    sys.exit("it ended as if that were right")
                time.sleep(0.1)
        except OSError as broken:
            print(broken, flush=True)
        while True:
            time.sleep(0.1)
            try:
                c = socket.create_connection((sys.argv[1], int(sys.argv[2])), 60)
                break
            except OSError:
                pass
else:
    if sys.argv[3] == "crowd":  # nobody reads what these get
        crowd = [socket.create_connection(c.getpeername()) for _ in range(20)]
        for one in crowd:
            one.sendall(b"f")
        time.sleep(1)
    c.sendall(b"e")
    lines = c.makefile()
    print(lines.readline().strip(), flush=True)
    for line in sys.stdin:
        c.sendall(line.encode())
        print(lines.readline().strip(), flush=True)
END

# launch REGION NAME ARGUMENTS - a VM of the user whose token is in use; sets `vm`
launch() {
    expect_exit 0 flyrpc launch --region "$1" --name "$2" --cores 1 --memory 100MB --dir "$tmp/app" --wait --timeout 1m --json "${@:3}"
    vm=$(json_get .id)
}

# reach NAME PORT WHAT - from the VM `web`
reach() { flyrpc exec "$web" -- python3 /app/client.py "$@" >"$out" 2>"$err" </dev/null; }
# says WORDS NAME PORT WHAT - whether it is answered so
says() { reach "${@:2}" && grep -qxF -- "$1" "$out"; }
refused() { ! reach "$@" && grep -q "ConnectionResetError\|BrokenPipeError" "$err"; }

step "two hosts, and a VM with links on the first"
cluster_init two --region NRT --roles-for-join peer
start_member two --host --host-reserve 0/0
cluster_join one --roles peer --region SIN # no edge: it has to know all VMs, too
start_member one --host --host-reserve 0/0
use_edges regions,run,exec,read,destroy two
both() { flyrpc regions --json 2>"$err" </dev/null | jq -e 'map(.machines) | add == 2' >/dev/null; }
wait_for 30 "the edge to know both" both
eve=$(flyrpc token create --state "$tmp/two/state" --scope run,read,destroy --sub eve </dev/null)
FLYRPC_TOKEN=$eve launch NRT eves -- python3 -u server.py 5432 eve
eves=$vm
launch SIN web --link db:5432 --link web:5432 --link eves:5432 --link later:5432 -- python3 -u server.py 5432 web
web=$vm

step "what is not there is refused, and the log says it once"
is_unknown() {
    refused db 5432 echo || fail "a VM that is not there was reached"
    log_has "no connection to db:5432: no VM has this name"
}
wait_for 30 "the host to be sure that no VM has the name" is_unknown
refused db 5432 echo || fail "a VM that is not there was reached"
expect_exit 0 flyrpc logs "$web"
expect_equal "$(grep -c 'no connection to db:5432: no VM has this name' "$out")" 1 "lines about it"

refused db 80 echo || fail "a port without a link was reached"

step "a VM reaches itself"
wait_for 30 "its server to listen" reach web 5432 echo
expect_equal "$(cat "$out")" web

for region in SIN NRT; do
    step "a VM in $region is reached, by the port where the first one listens too"
    launch "$region" db -- python3 -u server.py 5432 "$region"
    db=$vm
    wait_for 30 "it to be reached" says "$region" db 5432 echo

    step "100 MB arrive there, and come from there, after one side has said all"
    reach db 5432 put || fail "it broke"
    expect_equal "$(cat "$out")" "all arrived"
    reach db 5432 get || fail "it broke"
    expect_equal "$(cat "$out")" "$((100 << 20))" "bytes"
    wait_for 10 "its word" log_has "got back what was sent"

    step "connections that nobody reads do not hold up others"
    reach db 5432 crowd || fail "it broke"
    expect_equal "$(cat "$out")" "$region"
    [ "$region" = NRT ] || expect_exit 0 flyrpc destroy "$db"
done

step "it is reached again when it was restarted"
expect_exit 0 flyrpc restart "$db"
wait_for 60 "it to be reached" says NRT db 5432 echo

step "another user's VM only if it is open, and if that user had the name at the launch"
vm=$web
not_allowed() { refused "$1" 5432 echo && log_has "$2"; }
wait_for 30 "a refusal" not_allowed eves "belongs to another user and was not launched with"
FLYRPC_TOKEN=$eve expect_exit 0 flyrpc destroy "$eves"
FLYRPC_TOKEN=$eve launch NRT later --open -- python3 -u server.py 5432 eve
later=$vm
vm=$web
wait_for 30 "a refusal" not_allowed later "no connection to later:5432: no VM has this name"
FLYRPC_TOKEN=$eve expect_exit 0 flyrpc destroy "$later"
FLYRPC_TOKEN=$eve launch NRT eves --open -- python3 -u server.py 5432 eve
eves=$vm
vm=$web
wait_for 30 "it to be reached" says eve eves 5432 echo
FLYRPC_TOKEN=$eve expect_exit 0 flyrpc destroy "$eves"

step "a connection on one host does not need its node; others break, and are made again"
launch SIN near --link web:5432 --link db:5432 -- sh -c '
    python3 -u client.py db 5432 hold & exec python3 -u client.py web 5432 hold'
near=$vm
launch NRT far --link web:5432 -- python3 -u client.py web 5432 hold
far=$vm
# connected VM NAME TIMES
connected() { [ "$(flyrpc logs "$1" 2>"$err" </dev/null | tee "$out" | grep -c "connected to $2")" -eq "$3" ]; }
wait_for 30 "the first connection" connected "$near" web 1
wait_for 30 "the second one" connected "$near" NRT 1
wait_for 30 "the third one" connected "$far" web 1
kill9_node one
wait_for 30 "a refusal" grep -q "no connection to db:5432: this host's node is down" "$(vms_of one)/$near/log.0"
start_member one --host --host-reserve 0/0
wait_for 60 "the third one again" connected "$far" web 2
expect_text "$out" "reset by peer"
wait_for 60 "the second one again" connected "$near" NRT 2
connected "$near" web 1 || fail "the first one broke too"

step "a node that has begun anew knows soon which names there are"
vm=$web
knows() { refused eves 5432 echo && log_has "no connection to eves:5432: no VM has this name"; }
wait_for 30 "a sure refusal" knows

step "nor is anything left of them"
for vm in "$near" "$far" "$web" "$db"; do
    expect_exit 0 flyrpc destroy "$vm"
done
for vm in "$near" "$far"; do
    wait_for 60 "the VMs' end" nothing_left one
    wait_for 60 "the VMs' end" nothing_left two
done
stop_node one
stop_node two
