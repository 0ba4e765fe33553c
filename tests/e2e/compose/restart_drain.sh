#!/bin/bash
# Restarts that the command line does not pace: that of a Compose service, and that after failed health checks.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"
. "$root/tests/e2e/lib/database_images.sh"
needs skopeo python3 umoci perl curl

# /N sends N rows, ten per second. /N/sick also makes the replica fail its health check. SIGTERM ends all responses.
base_tree "$tmp/shop.tar.root" /usr/bin/perl
cat >"$tmp/shop.tar.root/serve.pl" <<'PERL'
unlink "/tmp/sick";
$SIG{TERM} = sub { kill KILL => -1; exit };
socket(S, 2, 1, 0) && setsockopt(S, 1, 2, 1) && bind(S, pack("Snx12", 2, 8080)) && listen(S, 16) or die $!;
while (accept(C, S)) {
    close(C), next if fork;
    my ($rows, $sick) = <C> =~ m{ /(\d*)(/sick)?};
    while (<C>) { last if /^\r$/ }
    open(F, ">/tmp/sick") if $sick;
    syswrite C, "HTTP/1.0 200 OK\r\nContent-Length: " . 4 * $rows . "\r\n\r\n";
    syswrite(C, "row\n"), select(undef, undef, undef, 0.1) for 1 .. $rows;
    exit;
}
PERL
pack_image "$tmp/shop.tar" --config.cmd perl --config.cmd /serve.pl
mkdir "$tmp/shop" "$tmp/hub"
mv "$tmp/shop.tar.oci" "$tmp/hub/oci"
free_port
python3 "$root/tests/e2e/lib/faulty_registry.py" "$tmp/hub" "$port" >"$tmp/registry.log" 2>&1 </dev/null &
wait_for 60 "the registry" curl -s -o /dev/null "http://127.0.0.1:$port/v2/"
cat >"$tmp/shop/compose.yaml" <<YAML
services:
  web:
    image: 127.0.0.1:$port/shop:latest
    ports: ["8080"]
    scale: 2
    restart: always
    mem_limit: 100m
    stop_grace_period: 10m
    healthcheck: {test: "test ! -e /tmp/sick", interval: 1s, retries: 1}
    x-flylight: {health_restart_after: 1s}
YAML

download() { curl -sSfN -m 100 -H "Host: shop.localhost" "http://$at/$1"; }
replicas_are() { flyrpc list --name shop --json </dev/null | jq -e "$1" >/dev/null; }

cluster_init one --region SIN
start_member one --host --host-cores 8 --names "$at"
use_edges regions,launch,run,read,destroy,exec one
expect_exit 0 flyrpc deploy "$tmp/shop"
wait_for 60 "the app's name" answers shop.localhost 200

step "a service restarts one replica at a time, and cuts no download"
requests=()
for n in 1 2 3 4; do
    download 60 >"$tmp/rows$n" &
    requests+=($!)
    wait_for 30 "the download to begin" test -s "$tmp/rows$n"
done
expect_exit 0 flyrpc restart shop
for request in "${requests[@]}"; do wait "$request" || fail "the restart cut a download"; done
expect_equal "$(jq -s -c 'map(.turn)' "$tmp"/one/state/vms/*/state.json)" "[2,2]" "the turns of the replicas"

step "an unhealthy replica finishes its download while the other one serves"
download 100/sick >"$tmp/whole" || fail "the restart cut the download"
wait_for 60 "its restart" replicas_are 'any(.restarts == 1) and all(.state == "started")'

step "the only replica does not keep visitors waiting"
expect_exit 0 flyrpc scale shop web=1
wait_for 60 "one replica" replicas_are 'length == 1'
wait_for 60 "the app's name" answers shop.localhost 200
download 9000/sick >"$tmp/cut" 2>"$err"
[ $? != 28 ] || fail "the download delayed the restart until curl's time limit"
expect_text "$tmp/cut" row
stop_node one
