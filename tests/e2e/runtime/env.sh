#!/bin/bash
# Variables of a program: it has their values, whatever was killed, and nobody else does. They come through an
# edge to a host that is not their key's home.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

small=(--region SIN --memory 100MB --cores 1)
value=$(head -c 12 /dev/urandom | base64 | tr '+/' 'xy')
hash=$(printf %s "$value" | sha256sum | cut -d' ' -f1)
tell=(sh -c 'while :; do printf %s "$SECRET" | sha256sum; echo "$PATH $OTHER"; sleep 1000; done')
mkdir "$tmp/own"
printf '%s' "$value" >"$tmp/own/value"
printf '\xef\xbb\xbf# what it needs\r\nexport SECRET="%s"\r\nOTHER=other $%s\n' "$value" x >"$tmp/own/bad.env"
printf '\xef\xbb\xbf# what it needs\r\nexport SECRET="%s"\r\nOTHER=from a file\n' "$value" >"$tmp/own/good.env"

knows_all() {
    flyrpc rpc call --json fly.v1.Edge/Regions >"$out" 2>"$err" </dev/null &&
        jq -e '[.regions[].machines // 0] | add == 2' "$out" >/dev/null
}

# told TIMES - so often the program has told the right value
told() {
    flyrpc logs "$vm" >"$out" 2>"$err" </dev/null && [ "$(grep -c "$hash" "$out")" -eq "$1" ]
}

# a node has a value in its memory, and no other place has it
is_nowhere() {
    grep -rlF -f "$tmp/own/value" --exclude-dir=own "$tmp" >"$tmp/own/found" &&
        fail "the value stands in $(cat "$tmp/own/found")"
    grep -lF -f "$tmp/own/value" /proc/[0-9]*/cmdline >"$tmp/own/found" 2>/dev/null &&
        fail "ps shows the value: $(cat "$tmp/own/found")"
    return 0
}

step "a cluster whose host is not the home of hashed keys"
{
    echo name,region,address,cores,memory_bytes,status
    echo "sin-0,SIN,10.0.0.1:1,64,256000000000,available"
} >"$tmp/machines.csv"
cluster_init rows --region SIN --roles-for-join peer,edge
start_member rows --machines "$tmp/machines.csv"
cluster_join host --roles peer --region SIN
start_member host --host
cluster_join edge --roles edge
start_member edge
use_edges regions,launch,run,read,exec,watch,destroy edge
wait_for 30 "the edge to know both" knows_all
flyrpc watch --json >"$tmp/watched" 2>&1 </dev/null &

step "a program finds its variables; --env wins over a file, and a line with two meanings is refused"
expect_exit 64 flyrpc launch "${small[@]}" --env-file "$tmp/own/bad.env" -- "${tell[@]}"
expect_text "$err" "bad.env:3: OTHER"
expect_exit 64 flyrpc launch "${small[@]}" --env RAW=$'\xff' -- "${tell[@]}"
expect_text "$err" "the value of RAW is not valid UTF-8"
expect_exit 0 flyrpc launch "${small[@]}" --env-file "$tmp/own/good.env" --env PATH="/mine:$PATH" \
    --key one --wait --json -- "${tell[@]}"
vm=$(json_get .id)
wait_for 30 "the value" told 1
expect_text "$out" "/mine:$PATH from a file"
expect_exit 0 flyrpc exec "$vm" -- sh -c 'printf %s "$SECRET" | sha256sum'
expect_text "$out" "$hash"

step "the same key with the same variables is the same VM, and with others it is refused"
expect_exit 0 env SECRET="$value" PATH="/mine:$PATH" flyrpc launch "${small[@]}" --env PATH --env SECRET \
    --env OTHER='from a file' --key one --json -- "${tell[@]}"
expect_json ".id == \"$vm\" and .replayed and .region == \"SIN\" and .cores == 1"
expect_exit 1 flyrpc launch "${small[@]}" --env-file "$tmp/own/good.env" --env PATH=/other --key one -- "${tell[@]}"
expect_text "$err" "key belongs to"

step "it has them when its node was killed, and when its host was started again"
kill9_node host
start_member host --host
expect_exit 0 flyrpc restart "$vm"
wait_for 60 "the value after a restart" told 2
keeper=$(cat "$tmp/host/state/vms/$vm/lock")
kill9_node host
kill -KILL "$keeper"
rm /run/flylight/"$vm"-*
start_member host --host
wait_for 60 "the value after the loss of all processes" told 3

step "no state folder, log or answer has the value"
expect_exit 0 flyrpc status "$vm" --json
expect_exit 0 flyrpc list --json
is_nowhere

step "nothing is left of them when the VM is gone"
expect_exit 0 flyrpc destroy "$vm"
wait_for 60 "the VM's end" nothing_left host
no_variables() { ! compgen -G "/run/flylight/$vm-*" >/dev/null; }
wait_for 10 "its variables to go" no_variables
wait_for 30 "the watch to see the VM" grep -q "$vm" "$tmp/watched"
stop_node edge
stop_node host
stop_node rows
