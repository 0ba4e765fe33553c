#!/bin/bash
# A first start that the host refuses fails the VM. A later one is repeated until its cause has passed.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/keeper.sh"

take_port() {
    python3 -m http.server -b 0.0.0.0 -d "$tmp" "$port" >/dev/null 2>&1 &
    rival=$!
    wait_for 30 "the other server" curl -so /dev/null "http://127.0.0.1:$port/"
}
release_port() {
    kill "$rival"
    wait "$rival"
}
sleeper='{command: ["sleep", "1000"], port: 8080, host_port: $port, health: "none", restart: "always"}'

step "a first start fails while another program has the port"
free_port
take_port
start_vm "$sleeper"
settles '.state == "failed"'
release_port
ctl '{"do":"restart","turn":1}'
settles '.state == "started"'

step "the next keeper waits for the port"
kill -KILL "$(cat "$vm/lock")"
wait_for 30 "the keeper to end" keeper_ended
take_port
expect_exit 0 flykeeper "$vm"
settles '.state == "creating" and .refused'
release_port
settles '.state == "started"'
end_keeper
