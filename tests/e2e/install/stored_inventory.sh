#!/bin/bash
# `flynode init` and `flynode join` check and remember a peer's machines, and print steps that fit.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/hosts.sh"

has_machines() { at 1 flyrpc machines --json >"$out" 2>"$err" && [ "$(jq length "$out")" = "$1" ]; }

hosts_up 3
mkdir "$tmp/files"
cd "$tmp/files" || exit
{ echo name,region,cores,memory_gb && printf 'm%d,SIN,8,64\n' 1 2 3 4 && echo n1,NRT,8,64; } >all.csv
printf 'name,region,cores,memory_gb\nm1,SIN,many,64\n' >bad.csv

step "a mistake creates no node"
expect_exit 1 at 1 flynode init --machines bad.csv
expect_text "$err" bad.csv:2
expect_exit 1 at 1 flynode init --machines missing.csv
expect_exit 1 at 1 flynode init --machines all.csv --regions-file missing.csv
expect_exit 64 at 1 flynode init --share 1/2
expect_exit 64 at 1 flynode init --machines all.csv --share 3/2
expect_exit 64 at 1 flynode init --machines $'\xff.csv'
[ ! -e "$tmp/home1/state" ] || fail "a refused init has left a directory"

step "the steps of a peer with machines make no host, and run needs no flag, in any directory"
expect_exit 0 at 1 flynode init --advertise auto --machines all.csv --share 1/4 --regions SIN --uses 1
refuse_text "$out" --host
expect_text "$out" "--machines FILE --share K/4"
token=$(grep -o 'fly-join-1[^ ]*' "$out")
cd /
service 1
wait_for "$ready_s" "a quarter of SIN" has_machines 1

step "a later share replaces the stored one"
stop_node h1
service 1 --share 1/2
wait_for "$ready_s" "half of SIN" has_machines 2
stop_node h1
expect_exit 1 at 1 flynode run --machines "$tmp/files/bad.csv"
service 1
wait_for "$ready_s" "host 1 to serve" serves 1 3

step "a refused join uses no token"
expect_exit 64 at 2 flynode join --roles dash --machines "$tmp/files/all.csv" "$token"
expect_exit 1 at 2 flynode join --machines "$tmp/files/bad.csv" "$token"
expect_exit 0 at 2 flynode join --machines "$tmp/files/all.csv" --share 2/2 --regions SIN "$token"
refuse_text "$out" --host
service 2
wait_for "$ready_s" "all of SIN" has_machines 4

step "doctor does not ask such a cluster for a host"
run at 1 flyrpc doctor --json
expect_json 'map(select(.about == "runtimes") | .level) == ["ok"]'

step "a used-up token names the command for another"
expect_exit 77 at 3 flynode join --roles dash "$token"
read -ra command < <(grep -o 'flyrpc cluster join-token create[^`]*' "$err")
expect_exit 0 at 1 "${command[@]}"
expect_exit 0 at 3 flynode join --roles dash --region SIN "$(grep -om1 'fly-join-1[^ ]*' "$out")"
stop_node h2
stop_node h1
