#!/bin/bash
# Three hosts lose power and one returns. Without a quorum it starts its programs and serves their names; when the
# quorum returns, the log wins. With LONE_FLYAGENT=1 that host's node has no root (runtime/lone_host_agent.sh).
# Labels: slow no-asan cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/names.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/three_peers.sh"
own_etcd

declare -A ports=() ids=()
vms=$tmp/p3/state/vms
mkdir "$tmp/bin" "$tmp/agent" "$tmp/site"
if [ -n "${LONE_FLYAGENT:-}" ]; then
    vms=$tmp/agent/state/vms
    printf '#!/bin/sh\nXDG_CONFIG_HOME=/nonexistent exec setpriv --reuid nobody --regid nogroup --clear-groups %s/flynode "$@"\n' "$FLY_BIN" \
        >"$tmp/bin/flynode"
    chmod 755 "$tmp" "$tmp/bin/flynode"
fi

start_agent() {
    rm -f /run/flyagent/socket
    setsid flyagent --user nobody --state "$tmp/agent/state" </dev/null >>"$tmp/agent/log" 2>&1 &
    node_pid[agent]=$!
    wait_for "$ready_s" "flyagent" test -S /run/flyagent/socket
}
boot() {
    local options=(--host --host-cores 8 --vm-ports "${ports[$1]}")
    [ "$1" = p3 ] || { launch_member "$1" "${options[@]}"; return; }
    if [ -n "${LONE_FLYAGENT:-}" ]; then
        chown -R nobody "$tmp/p3"
        start_agent
    fi
    PATH=$tmp/bin:$PATH launch_member p3 "${options[@]}" --names "$at"
}
keeper_of() { cat "$vms/${ids[$1]}/lock" 2>/dev/null; }
has_keeper() { [ "/proc/$(keeper_of "$1")/cwd" -ef "$vms/${ids[$1]}" ]; }
no_keeper() { ! has_keeper "$1"; }
power_off() {
    local name session=${node_pid[$1]}
    kill9_node "$1"
    session_members "$session" | xargs -r kill -KILL 2>/dev/null || true
    [ "$1" = p3 ] || return 0
    [ -z "${LONE_FLYAGENT:-}" ] || kill9_node agent
    proxies p3 | xargs -r kill -KILL 2>/dev/null || true
    for name in "${!ids[@]}"; do
        no_keeper "$name" || kill -KILL "$(keeper_of "$name")"
        wait_for 30 "the keeper of $name to exit" no_keeper "$name"
    done
}
deploy() {
    expect_exit 0 flyrpc deploy "$tmp/site" --region NRT --memory 64MB --disk 50MB --name "$@"
    expect_exit 0 flyrpc list --name "$1" --json
    ids[$1]=$(json_get '.[0].id')
}
quietly() { "$@" >"$out" 2>"$err" </dev/null; }
says() { [ "$(ask "$1.localhost" "$2")" = 200 ] && [ "$(cat "$out")" = "$3" ]; }
uncached() { ! grep -qa "$1" "$tmp/p3/state/vm-cache"; }

# /word is a secret, /starts has a mark for each start on the volume, and /db asks the linked VM for its /starts.
echo 'web: perl server.pl' >"$tmp/site/Procfile"
cat >"$tmp/site/server.pl" <<'PERL'
use IO::Socket::INET;
$SIG{PIPE} = 'IGNORE';
system 'printf x >>/data/starts && sync /data/starts' if -d '/data';
my $server = IO::Socket::INET->new(LocalPort => $ENV{PORT}, Listen => 16, ReuseAddr => 1) or die $!;
while (my $client = $server->accept) {
    local $/ = "\r\n\r\n";
    my $request = <$client>;
    my $body = $request =~ m{^GET /starts} ? `cat /data/starts` : $ENV{WORD};
    if ($request =~ m{^GET /db} and my $db = IO::Socket::INET->new('db:5000')) {
        print $db "GET /starts HTTP/1.0$/";
        $body = (<$db>)[1];
    }
    print $client "HTTP/1.0 200 OK$/$body";
}
PERL

step "three hosts with their own etcd, and apps on the third"
cluster_init p1 --region SIN
for node in p1 p2 p3; do
    [ "$node" != p2 ] || cluster_join p2 --roles peer,edge --region SIN
    [ "$node" != p3 ] || cluster_join p3 --roles peer,edge --region NRT
    take_vm_ports
    ports[$node]=$vm_ports
    boot "$node"
    wait_for "$ready_s" "$node to serve" member_serves "$node"
done
use_edges regions,launch,run,read,destroy,admin p1
start_move
wait_for 200 "all logs to be in etcd" shared 3
wait_for 60 "all to serve" members_are alive p1 p2 p3
deploy db --port 5000 --volume data:/data:50MB
deploy shop --secret WORD=hush --link db:5000
deploy leased --failover 1h
for name in stopped destroyed missed; do
    deploy "$name"
done
wait_for 30 "the link" says shop db x
expect_exit 0 flyrpc stop "${ids[stopped]}"
expect_exit 0 flyrpc apps destroy destroyed
wait_for 30 "the cache to be written" uncached destroyed

step "the host loses power, misses a destroy, and then the others lose power too"
power_off p3
is_destroyed() {
    flyrpc apps destroy missed --timeout 5s
    flyrpc status "${ids[missed]}" --json | jq -e '.state == "destroyed"'
}
wait_for 90 "a standby to destroy the VM" quietly is_destroyed
power_off p1
power_off p2
: >"$vms/${ids[shop]}/state.json" # not synced while a program runs

step "alone, it serves its apps with their secrets, volumes and links"
boot p3
wait_for 60 "the app and its secret" says shop word hush
wait_for 60 "the link and the volume" says shop db xx
wait_for 60 "the VM whose destruction it missed" answers missed.localhost 200
for name in leased stopped destroyed; do
    no_keeper "$name" || fail "$name was started without a quorum"
done
answers destroyed.localhost 404 || fail "a destroyed VM has its name"
keeper=$(keeper_of shop)
use_edges regions,launch,run,read,destroy,admin p3
expect_exit 75 flyrpc stop shop --timeout 8s
expect_text "$err" quorum
use_edges regions,launch,run,read,destroy,admin p1

if [ -n "${LONE_FLYAGENT:-}" ]; then
    step "a new flyagent takes over"
    kill9_node agent
    start_agent
    wait_for 60 "the link" says shop db xx
fi

step "with a quorum the log wins, and what it confirms is not restarted"
boot p1
boot p2
wait_for 120 "the destroyed VM to be removed" test ! -e "$vms/${ids[missed]}"
wait_for 30 "its name to be free" answers missed.localhost 404
wait_for 60 "the app with a lease" answers leased.localhost 200
vm=${ids[db]}
settles '.healthy and .restarts == 1'
wait_for 30 "the link" says shop db xx
expect_equal "$(keeper_of shop)" "$keeper" "the keeper of shop"
no_keeper stopped || fail "the stopped VM was started"

step "a host that was declared lost starts nothing, and deletes its cache"
expect_exit 0 flyrpc list --name shop --json
slice=$(json_get '.[0].slice')
power_off p3
wait_for 90 "the slice to be forgotten" quietly flyrpc slice forget "$slice" --yes
boot p3
wait_for 60 "the cache to be deleted" test ! -e "$tmp/p3/state/vm-cache"
no_keeper shop || fail "a quarantined host started a program"
for node in p3 p2 p1; do
    stop_node "$node"
done
[ -z "${LONE_FLYAGENT:-}" ] || kill9_node agent
