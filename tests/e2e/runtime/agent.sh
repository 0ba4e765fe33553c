#!/bin/bash
# A node without root, whose programs flyagent runs: each of the two is killed, and the VM runs on.
# Nobody but the node's user gets in.
[ -n "${FLY_OWN_RUN:-}" ] || ! unshare --mount true 2>/dev/null ||
    FLY_OWN_RUN=1 exec unshare --mount bash -c 'mount -t tmpfs none /run && exec bash "$0"' "$0"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
setpriv --reuid nobody --regid nogroup --clear-groups cat "$root/data/regions.csv" >/dev/null 2>&1 ||
    skip "needs a repository that other users can read"

agent=
answers() { curl -sS --max-time 60 "$url" >"$out" 2>"$err"; }
agent_listens() { [ -S /run/flyagent/socket ]; }

# start_agent [OPTION...]
start_agent() {
    rm -f /run/flyagent/socket
    setsid flyagent --user nobody --state "$tmp/agent/state" "$@" </dev/null >>"$tmp/agent/log" 2>&1 &
    agent=$!
    wait_for "$ready_s" "flyagent" agent_listens
}

stop_agent() {
    kill "-$1" "$agent"
    wait "$agent" 2>/dev/null || true
}

# program WORD... - what launches it, with the port 8080
program() {
    printf '{"launch":{"region":"SIN","cores":1,"memory_bytes":100000000,"key":"%s"},"workload":"%s"}' \
        "$(new_key)" "$(pack 18903f "$@")"
}

# lib.sh starts the node by its name: here it is one of nobody's
mkdir "$tmp/bin" "$tmp/agent" "$tmp/a"
printf '#!/bin/sh\nXDG_CONFIG_HOME=/nonexistent exec setpriv --reuid nobody --regid nogroup --clear-groups %s/flynode "$@"\n' "$FLY_BIN" \
    >"$tmp/bin/flynode"
chmod 755 "$tmp" "$tmp/bin/flynode"
chown nobody "$tmp/a"
PATH=$tmp/bin:$PATH

step "without flyagent, it says what to do"
start_node a --host --region SIN
expect_text "$tmp/a/log" "start flynode with sudo, or run flyagent"
stop_node a

step "what it lacks, the node says; and a program runs as soon as nothing is missing"
expect_exit 64 flyagent --user no-such-user
start_agent --runtime /none
start_node a --host --region SIN
wait_for 30 "the node's word" grep -q 'runtime does not point to an executable' "$tmp/a/log"
use a regions,launch,run,read
doctor_names_the_cause() { run flyrpc doctor && grep -q 'runtime does not point to an executable' "$out"; }
wait_for 30 "doctor to name the cause" doctor_names_the_cause
expect_exit 2 flyrpc deploy 127.0.0.1:9/web:1
expect_text "$err" "runtime does not point to an executable"
stop_agent TERM
refuse_text "$tmp/agent/log" agent.refused
start_agent
wait_for 30 "the next flyagent" grep -q ' agent\.ready ' "$tmp/a/log"
cause_is_gone() { ! doctor_names_the_cause; }
wait_for 30 "doctor to drop the cause" cause_is_gone
use a run,read,destroy
edge Run "$(program python3 -u -m http.server 8080)"
vm=$(json_get .vm.id)
settles '.state == "VM_STATE_STARTED" and .healthy'
url=$(json_get '"http://\(.vm.address):\(.vm.port)/"')
answers || fail "$url does not answer"
wait_for 30 "the log" log_has "Serving HTTP"

step "it keeps images too"
expect_exit 0 flyrpc slice list --json
slice=$((0x$(json_get '.[0].slice')))
echo words >"$tmp/words"
tar -C "$tmp" -cf "$tmp/layer" words
digest=$(sha256sum <"$tmp/layer" | cut -c 1-64)
size=$(stat -c %s "$tmp/layer")
edge Upload "{\"slice\":$slice,\"layer\":true,\"size\":$size,\"digest\":\"$(xxd -r -p <<<"$digest" | base64 -w 0)\",
    \"bytes\":\"$(base64 -w 0 "$tmp/layer")\"}"
expect_json ".have == \"$size\""
expect_equal "$(cat "$tmp/agent/state/images/layers/$digest/words")" words "a file of the layer"
edge Images '{}'
expect_json ".images | length == 1 and .[0].bytes == \"$size\""

step "the node is killed: the next one finds the VM"
kill9_node a
answers || fail "it died with its node"
start_node a --host --region SIN
settles '.state == "VM_STATE_STARTED" and .healthy and (.restarts // 0) == 0'

step "flyagent is killed: the node tells the next one everything"
stop_agent KILL
answers || fail "it died with flyagent"
wait_for 30 "the node's word" grep -q ' agent\.away .*has exited' "$tmp/a/log"
run flyrpc rpc call --json fly.v1.Edge/Run "$(program true)"
expect_text "$err" "try again"
[ "$code" -ne 0 ] || fail "it was launched without flyagent"
edge Want "{\"vm\":\"$vm\",\"want\":\"VM_WANT_STOP\"}"
start_agent
settles '.state == "VM_STATE_STOPPED" and .turn == 2'
edge Want "{\"vm\":\"$vm\",\"want\":\"VM_WANT_RUN\"}"
settles '.state == "VM_STATE_STARTED" and .healthy and .turn == 3'
answers || fail "it does not answer again"

step "a stranger gets no connection, and root no answer"
connect='import socket
s = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
s.connect("/run/flyagent/socket")
print(s.recv(9))'
expect_exit 1 setpriv --reuid daemon --regid daemon --clear-groups /usr/bin/python3 -c "$connect"
expect_text "$err" "Permission denied"
expect_equal "$(stat -c '%U %a' /run/flyagent/socket "$tmp/agent/state")" "$(printf 'nobody 600\nroot 700')" "owners"
stop_node a # it is served alone
expect_exit 0 python3 -c "$connect"
expect_equal "$(cat "$out")" "b''" "what root is told"
expect_text "$tmp/agent/log" "agent.stranger"

step "destroyed while flyagent is away, the VM leaves nothing"
start_node a --host --region SIN
stop_agent KILL
edge Destroy "{\"vm\":\"$vm\"}"
start_agent
wait_for 60 "the VM's end" nothing_left agent

step "a folder gets there, too"
mkdir "$tmp/site"
head -c 1000000 /dev/urandom >"$tmp/site/index.html"
expect_exit 0 flyrpc launch --region SIN --memory 100MB --cores 1 --dir "$tmp/site" --wait --json
vm=$(json_get .id)
url=$(json_get .url)
answers || fail "$url does not answer"
cmp "$tmp/site/index.html" "$out" || fail "it is another one there"
expect_exit 0 flyrpc destroy "$vm"

step "volumes are kept there"
expect_exit 0 flyrpc launch --region SIN --memory 50MB --cores 1 --volume data:/srv:20MB --wait --json -- \
    sh -c 'seq 300000 >/srv/numbers; echo written; exec sleep 1000'
vm=$(json_get .id)
expect_exit 0 flyrpc volume snapshot data --json
expect_json ".vm == \"$vm\" and (.snapshots | length) == 1"
wait_for 30 "the program to write" log_has written
expect_exit 0 flyrpc volume export data "$tmp/data.tar"
expect_exit 0 flyrpc volume import copy "$tmp/data.tar"
expect_exit 0 flyrpc volume export copy "$tmp/copy.tar"
cmp <(tar -xOf "$tmp/copy.tar" ./numbers) <(seq 300000) || fail "an export and an import have changed the file"
expect_exit 0 flyrpc destroy "$vm"

step "so do variables, as many as there may be"
head -c 288000 /dev/urandom | base64 -w 0 >"$tmp/value" # their message is the largest
{ echo -n BIG=; cat "$tmp/value"; } >"$tmp/big.env"
expect_exit 0 flyrpc launch --region SIN --memory 100MB --cores 1 --env-file "$tmp/big.env" --json -- \
    sh -c 'sha256sum <"$BIG_FILE"; sleep 1000'
vm=$(json_get .id)
wait_for 30 "the right value" log_has "$(sha256sum <"$tmp/value")"
expect_exit 0 flyrpc destroy "$vm"

step "and what keepers ask for links gets to the node"
expect_exit 0 flyrpc launch --region SIN --memory 100MB --cores 1 --name self --link self:5432 --json -- \
    python3 -uc 'import socket, time
s = socket.create_server(("", 5432))
s.settimeout(1)
while True:
    try:
        c = socket.create_connection(("self", 5432))
        s.accept()
        break
    except OSError: # it is not known to be well yet
        time.sleep(0.2)
print("reached itself")
time.sleep(1000)'
vm=$(json_get .id)
wait_for 30 "the link" log_has "reached itself"
expect_exit 0 flyrpc destroy "$vm"
wait_for 60 "the VM's end" nothing_left agent
stop_node a
stop_agent TERM
refuse_text "$tmp/agent/log" Sanitizer
