#!/bin/bash
# An app with a volume stops gracefully for each change, and a refused or failed change leaves it running.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

app=$tmp/db
replica() { flyrpc list --name db --json | jq -r ".[] | select(.state == \"started\") | .$1"; }
# refused CODE COMMAND... - and the same replica still runs
refused() {
    local before
    before=$(replica id)
    expect_exit "$1" flyrpc "${@:2}"
    expect_equal "$(replica id)" "${before:-a replica}" "the replica after ${*:2}"
}
saves_are() { expect_equal "$(flyrpc exec db -- grep -c saved /v/log </dev/null)" "$1" "graceful stops"; }
two_hosts() {
    flyrpc rpc call --json fly.v1.Edge/Machines '{}' | jq -e '[.machines[].programs] == [true, true]' >/dev/null
}

cluster_init a --region SIN
start_member a --host --host-cores 3
all=regions,launch,run,read,destroy,exec,admin
use_edges "$all" a
mkdir "$app"
cat >"$app/main.py" <<'PYTHON'
import os, signal, socket, sys
def save(*_):
    with open("/v/log", "a") as log:
        log.write("saved\n")
    sys.exit()
signal.signal(signal.SIGUSR1, save)
if "CRASH" in os.environ:
    sys.exit()
server = socket.create_server(("", 8080)) if "HANG" not in os.environ else signal.pause()
while True:
    server.accept()[0].close()
PYTHON
printf 'kill_signal = "SIGUSR1"\nkill_timeout = "1m"\n' >"$app/flylight.toml"

step "each change stops the program with its signal, and may use the cores that it frees"
expect_exit 0 flyrpc deploy "$app" --volume v:/v:20MB --disk 10MB --memory 100MB --cores 3
expect_exit 0 flyrpc scale db --cores 1
expect_exit 0 sh -c 'printf "one\ntwo" | flyrpc secrets set db KEY=-'
expect_equal "$(flyrpc exec db -- printenv KEY </dev/null)" $'one\ntwo' "the secret from stdin"
saves_are 2

step "what cannot work is refused before the program stops"
refused 2 scale db --memory 60000
refused 2 scale db --cores 4
refused 64 scale db --region NRT
refused 2 deploy "$app" --disk 9TB
refused 2 deploy "$app" --volume more:/more:9TB
refused 2 deploy "$app" --arch riscv64
refused 64 deploy "$app" --volume v:/v:10MB
expect_text "$err" "cannot shrink"
refused 64 secrets set db KEY=-
KEY='' refused 64 secrets set db KEY
expect_text "$err" "would erase"
KEY='' refused 64 deploy "$app" --secret KEY
expect_text "$err" "would erase"
big=$(printf '%0100000d' 0)
refused 64 secrets set db {A,B,C,D}="$big"
expect_exit 0 flyrpc cordon a
refused 2 secrets set db KEY=other
expect_exit 0 flyrpc uncordon a
expect_exit 0 flyrpc quota set "$(replica subject)" --cores 2
refused 2 scale db --cores 3
use_edges regions,launch,run,read a
refused 77 scale db --cores 2
echo "release: false" >"$app/Procfile"
use_edges "$all" a
refused 1 deploy "$app"
rm "$app/Procfile"
saves_are 2

step "after a failure or an interrupt, the old release returns with its old size"
expect_exit 1 flyrpc deploy "$app" --env CRASH=1 --cores 2
expect_text "$err" "release 3 has 1 healthy replica"
expect_equal "$(replica cores)" 1 "cores"
flyrpc deploy "$app" --env HANG=1 >"$tmp/interrupted" 2>&1 &
deploy=$!
wait_for 60 "the new replica" sh -c 'flyrpc ps db --json | jq -e ".[0].release > 4" >/dev/null'
kill -INT "$deploy"
wait "$deploy"
expect_equal "$?" 130 "the exit code"
expect_text "$tmp/interrupted" "release 3 has 1 healthy replica"

step "a program that ignores its signal is reported as killed"
expect_exit 0 flyrpc deploy "$app" --name deaf --memory 64MB --disk 10MB --port 8080 --stop-signal WINCH --stop-timeout 1
expect_exit 0 flyrpc apps destroy deaf
expect_text "$err" "was killed"

step "a secret reaches a second host, also one that joined after the deploy"
cluster_join b --roles peer,edge --region SIN
take_vm_ports
start_member b --host --host-cores 3 --vm-ports "$vm_ports"
wait_for 60 "both hosts" two_hosts
expect_exit 0 flyrpc secrets set db KEY=new --json
refuse_text "$err" "only one host"
number=$(json_get .release)
expect_exit 0 flyrpc rpc call --json fly.v1.Edge/Releases '{"app":"db"}'
expect_json '[.releases[] | select(.release.number == $n)] | length == 2' --argjson n "$number"

step "while the volume's host is away, nothing changes"
before=$(replica id)
kill9_node a
use_edges "$all" b
wait_for 60 "node b to miss node a" members_are dead a
expect_exit 75 flyrpc deploy "$app" --env NEW=1
expect_text "$err" "may have volume 'v'"
refuse_text "$err" "runs on"

start_member a --host --host-cores 3
use_edges "$all" a
is_listed() { [ -n "$(replica id)" ]; }
wait_for 60 "a started replica" is_listed
expect_equal "$(replica id)" "$before" "the replica"
stop_node a
stop_node b
