#!/bin/bash
# The routed network when nft fails, when an agent is down, and when two replicas get the same address. The agent of
# host 1 is in its node, and that of host 2 is a flyagent.
# Labels: long
# shellcheck disable=SC2154
[ -n "${FLY_OWN_RUN:-}" ] || ! unshare --mount true 2>/dev/null ||
    FLY_OWN_RUN=1 exec unshare --mount bash -c 'mount -t tmpfs none /run && exec bash "$0"' "$0"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
needs nft

tool=(python3 /app/routed.py)
replica() { fly ps "$1" --json </dev/null | jq -er 'select(length == 1) | .[0].id'; }
directory_of() { echo "$tmp"/home[13]/state/vms/"$1"; }
address_of() { jq -r .address "$(directory_of "$1")/vm.json"; }
enter() { nsenter --target "$(jq .pid "$(directory_of "$1")/state.json")" --net --mount "${@:2}"; }
# reaches VM NAME VM - the name leads the first VM to the second
reaches() { [ "$(enter "$1" timeout 5 "${tool[@]}" tcp "$2" 7000 2>"$err" </dev/null)" = "$3 $(address_of "$1")" ]; }
shows() { fly apps show "$1" >"$out" 2>"$err" </dev/null && grep -q "$2" "$out"; }
has_recovered() { run at 1 flyrpc doctor; grep -q " nodes " "$out" && ! grep -q "no nf_tables" "$out"; }
machine() { fly machines --json </dev/null | jq -r ".[] | select(.name | startswith(\"host$1\")) | .$2"; }
# only_on HOST - new VMs go there
only_on() {
    expect_exit 0 at 1 flyrpc uncordon "$(machine "$1" name)"
    expect_exit 0 at 1 flyrpc cordon "$(machine $((3 - $1)) name)"
}
deploy() { fly deploy "$tmp/app" --port 7000 --private --name "$@"; }

mkdir "$tmp/app" "$tmp/bin"
cp "$root/tests/e2e/lib/private/routed.py" "$tmp/app"
echo "web: python3 routed.py serve 0.0.0.0:7000" >"$tmp/app/Procfile"
printf '#!/bin/sh\n[ ! -e %s ] || { echo "Error: no nf_tables" >&2; exit 1; }\nexec %s "$@"\n' \
    "$tmp/broken" "$(command -v nft)" >"$tmp/bin/nft"
cat >"$tmp/bin/flynode" <<END
#!/bin/sh
[ "\$HOME" = "$tmp/home2" ] || exec "$FLY_BIN/flynode" "\$@"
chown -R nobody "\$HOME"
exec setpriv --reuid nobody --regid nogroup --clear-groups "$FLY_BIN/flynode" "\$@"
END
chmod 755 "$tmp" "$tmp"/bin/*
PATH=$tmp/bin:$PATH
start_agent() {
    rm -f /run/flyagent/socket
    setsid nsenter --net="/run/netns/$(space 2)" flyagent --user nobody --state "$tmp/home3/state" \
        </dev/null >>"$tmp/agent.log" 2>&1 &
    agent=$!
    disown
    wait_for "$ready_s" "flyagent" test -S /run/flyagent/socket
}
eval "node_$(declare -f launch_host)"
launch_host() {
    [ "$1" != 2 ] || start_agent
    node_launch_host "$1"
}
app_hosts_up 2

step "a deploy fails if nft does, and the running release stays reachable"
only_on 1
touch "$tmp/broken"
expect_exit 2 deploy shop --link db --env DELAY=2
expect_text "$err" "no nf_tables"
wait_for 60 "doctor's warning" eval 'run at 1 flyrpc doctor; grep -q "no nf_tables" "$out"'
rm "$tmp/broken"
wait_for 60 "the router to recover" has_recovered
expect_exit 0 deploy shop --link db
only_on 2
expect_exit 0 deploy db
shop=$(replica shop) db=$(replica db)
wait_for 60 "db to answer" reaches "$shop" db "$db"
touch "$tmp/broken"
expect_exit 2 fly env set db ROUND=1
expect_text "$err" "no nf_tables"
wait_for 60 "the old replica to be alone" eval '[ "$(replica db)" = "$db" ]'
reaches "$shop" db "$db" || fail "the old replica is unreachable"
wait_for 60 "the old replica to count as healthy" shows db "1 of 1 healthy"

step "a replica that the router does not know is not healthy"
expect_exit 0 fly destroy "$db" --yes
wait_for 60 "the cause" shows db "0  .*cannot connect replicas to the private network"
rm "$tmp/broken"
wait_for 60 "the new replica to count as healthy" shows db "1 of 1 healthy"
db=$(replica db)
wait_for 60 "the new replica to answer" reaches "$shop" db "$db"

step "doctor names hosts whose carriers cannot connect, although their nodes can"
for host in 1 2; do
    expect_exit 0 at "$host" nft "table ip own { chain input { type filter hook input priority 0;
        meta l4proto tcp @ih,0,96 0x$(printf 'flylight car' | xxd -p) reject with tcp reset; }; }"
done
kill -KILL "$(carrier_of 1)"
names_carrier() { run at 1 flyrpc doctor; grep -q "replicas on host[12].* cannot reach those on host[12]" "$out"; }
wait_for 60 "doctor's finding" names_carrier
for host in 1 2; do expect_exit 0 at "$host" nft delete table ip own; done
wait_for 60 "db to answer again" reaches "$shop" db "$db"
wait_for 60 "the finding to end" eval '! names_carrier'

step "traffic between hosts needs no flyagent, and a connection survives its restart"
enter "$shop" "${tool[@]}" hold db 7000 >"$tmp/held" 2>&1 </dev/null &
held=$!
wait_for 60 "the first answer" grep -qs "$db" "$tmp/held"
kill -KILL "$agent"
wait_for 60 "the node to notice" grep -q ' agent\.away .*has exited' "$tmp/h2/log"
wait_for 30 "a new connection" reaches "$shop" db "$db"
start_agent
wait_for 60 "the node to run commands" eval 'fly exec "$db" -- true 2>"$err"'
expect_exit 0 fly exec "$shop" -- touch /tmp/again
wait "$held" || fail "the connection did not survive: $(cat "$tmp/held")"

step "a UDP flow leaves a replica that was replaced while the sender's agent was down"
enter "$shop" "${tool[@]}" steady udp db 7000 >"$tmp/flow" 2>&1 </dev/null &
flow=$!
wait_for 60 "the first answer" grep -qsx "$db" "$tmp/flow"
kill -KILL "${node_pid[h1]}"
expect_exit 0 fly env set db ROUND=2
wait_for 60 "the old replica to end" eval 'next=$(replica db) && [ "$next" != "$db" ]'
db=$next
start_host 1
wait_for 60 "an answer of the new replica" grep -qsx "$db" "$tmp/flow"
wait_for 60 "the node to run commands" fly exec "$shop" -- touch /tmp/enough
wait "$flow" || fail "the sender failed: $(cat "$tmp/flow")"

step "the younger of two replicas with one address is replaced, and keeps its volume"
slice_of() { fly status "$1" --json </dev/null | jq -r .slice; }
has_no_allocations() { [ "$(fly list --name skip --json </dev/null | jq length)" = 0 ]; }
# skip COUNT - uses up VM numbers
skip() {
    local left
    for ((left = $1; left > 0; left -= 200)); do
        expect_exit 0 fly launch --region SIN --name skip --cores shared --memory shared:64MB --ttl 1s \
            --count $((left < 200 ? left : 200))
        wait_for 60 "the allocations to end" has_no_allocations
    done
}
expect_exit 0 deploy young --link shop --volume rows:/data:20MB
young=$(replica young)
expect_exit 0 fly exec "$young" -- sh -c 'echo kept >/data/row'
read -r first second shared following < <(python3 "$root/tests/e2e/lib/private/twins.py" \
    "$(slice_of "$shop")" "$(address_of "$shop")" "$(slice_of "$young")" "$(address_of "$young")")
only_on 1
skip "$first"
expect_exit 0 deploy old --link db
old=$(replica old)
only_on 2
skip "$second"
expect_exit 0 fly env set young ROUND=1
wait_for 60 "one replica" eval 'young=$(replica young)'
expect_equal "$(address_of "$old") $(address_of "$young")" "$shared $following" "the addresses"
expect_equal "$(replica old)" "$old" "the older replica"
wait_for 60 "the older replica to answer" reaches "$db" old "$old"
wait_for 60 "the younger one's successor to answer" reaches "$shop" young "$young"
expect_exit 0 fly exec "$young" -- cat /data/row
expect_text "$out" kept
