#!/bin/bash
# A program in a VM as a person has it: launched, reached, read, stopped and started by flyrpc.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

free_port
http=127.0.0.1:$port
start_node a --host --region SIN --http "$http"
use a launch,run,read,destroy,watch
small=(--region SIN --memory 100MB --cores 1)
serve=(python3 -u -m http.server --bind 127.0.0.1 8080)

answers() { curl -sSf -m 60 "$1" >"$out" 2>"$err"; }
silent() { ! answers "$1"; }
# vm_is FILTER ID - whether status says so of the VM
vm_is() { flyrpc status "$2" --json 2>"$err" | tee "$out" | jq -e "$1" >/dev/null 2>&1; }

step "launch --wait answers with the url of a program that answers"
expect_exit 0 flyrpc launch "${small[@]}" --name web --port 8080 --health / --key web --wait --json -- "${serve[@]}"
expect_json '.state == "started" and .health == "healthy" and .want == "run" and (.node | length) > 0 and .restarts == 0 and .exit_code == null'
id=$(json_get .id)
url=$(json_get .url)
# a browser would send the dashboard's cookie to any port of 127.0.0.1
expect_json '.url | startswith("http://127.0.0.2:")'
expect_exit 0 curl -sSf "$url"
expect_text "$out" "Directory listing"

step "the same key is the same VM, and another program with it is refused"
expect_exit 0 flyrpc launch "${small[@]}" --name web --port 8080 --health / --key web -- "${serve[@]}"
expect_text "$out" "$id"
expect_text "$out" "flyrpc logs $id"
expect_text "$out" "this key already created the VM"
expect_exit 1 flyrpc launch "${small[@]}" --name web --key web -- sleep 1
expect_exit 0 flyrpc list --json
expect_json 'length == 1'

step "list, status, open and watch --for say where and how it is"
expect_exit 0 flyrpc list
expect_text "$out" "$url"
expect_exit 0 flyrpc status "$id"
expect_text "$out" "$url"
expect_exit 0 env -u DISPLAY -u WAYLAND_DISPLAY flyrpc open "$id"
expect_text "$out" "$url"
expect_exit 0 flyrpc watch --for name=web --timeout 2m

step "logs: all, the last, from a time or byte on"
expect_exit 0 flyrpc logs "$id"
expect_text "$out" "GET / HTTP"
expect_exit 0 flyrpc logs "$id" --lines 1 --json
expect_json '.from == "err" and (.text | test("GET")) and .next > 0'
next=$(tail -n 1 "$out" | jq .next)
expect_exit 0 flyrpc logs "$id" --since "$next" --json
jq -se --argjson next "$next" 'all(.next > $next)' "$out" >/dev/null || fail "it shows again what was before $next"
expect_exit 0 flyrpc logs "$id" --since 1h
expect_text "$out" "GET / HTTP"

step "who follows the last lines, as the page does, waits for a keeper that does not listen yet"
ctl=$(vms_of a)/$id/ctl
mv "$ctl" "$ctl.away" || fail "its keeper has no socket"
curl -sN -D "$tmp/head" -H "Authorization: Bearer $FLYRPC_TOKEN" "http://$http/v1/vms/$id/logs?follow=true&lines=9" \
    >"$tmp/lines" &
follower=$!
wait_for 30 "the answer's head" test -s "$tmp/head"
mv "$ctl.away" "$ctl"
expect_text "$tmp/head" "200 OK"
wait_for 30 "its lines" grep -q "GET / HTTP" "$tmp/lines"
kill "$follower"

step "a log that is followed ends with its token"
FLYRPC_TOKEN=$(token_of a run 2s) expect_exit 77 flyrpc logs "$id" --follow
expect_text "$err" "expired"

step "stop, start, restart"
unread() { "$@" >/dev/full; }
expect_exit 1 unread flyrpc stop "$id"
expect_text "$err" "VM $id was asked to stop"
wait_for 30 "the VM to stop" vm_is '.state == "stopped"' "$id"
expect_exit 7 curl -sS "$url"
expect_exit 0 flyrpc start "$id"
wait_for 30 "the VM to start" vm_is '.state == "started"' "$id"
wait_for 30 "its page" answers "$url"
expect_exit 0 flyrpc restart "$id"
wait_for 30 "the VM to start again" vm_is '.state == "started"' "$id"
wait_for 30 "its page" answers "$url"

step "destroy ends the program, and whoever follows its log"
flyrpc logs -f "$id" >"$tmp/followed" 2>&1 &
follower=$!
wait_for 30 "the log that is followed" test -s "$tmp/followed"
expect_exit 0 flyrpc destroy "$id"
wait "$follower" || fail "logs -f ended with $?: $(tail -n 1 "$tmp/followed")"
wait_for 30 "the page to go" silent "$url"

# the machine may have room for one VM only, so each goes before the next
step "a program that fails: why, with its last lines"
expect_exit 1 flyrpc launch "${small[@]}" --restart no --rm --port 80 --wait -- \
    sh -c 'echo no such database >&2; exit 3'
expect_text "$out" "failed: exit code 3"
expect_text "$err" "no such database"
expect_exit 0 flyrpc destroy "$(awk '$1 == "id" { print $2 }' "$out")"
expect_exit 1 flyrpc launch "${small[@]}" --restart no --port 80 --wait -- \
    python3 -c 'x = [bytearray(10**7) for i in range(100)]'
expect_text "$out" "killed: exceeded its 100 MB of memory"
expect_exit 0 flyrpc destroy "$(awk '$1 == "id" { print $2 }' "$out")"

step "what a program prints is text on a terminal, and itself in a pipe"
expect_exit 0 flyrpc launch "${small[@]}" --restart no --json -- printf 'a\033[2Jb\n'
id=$(json_get .id)
wait_for 30 "it to end" vm_is '.state == "stopped" and .exit_code == 0' "$id"
expect_exit 0 flyrpc logs "$id"
expect_text "$out" $'a\033[2Jb'
expect_exit 0 python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' flyrpc logs "$id"
expect_text "$out" 'a^[[2Jb'
expect_exit 0 flyrpc destroy "$id"

step "a program has the variables that its user gives it"
expect_exit 0 env GREETING='good morning' flyrpc launch "${small[@]}" --restart no --env GREETING --env HOME=/tmp \
    --json -- sh -c 'echo "$GREETING from $HOME"'
id=$(json_get .id)
wait_for 30 "it to end" vm_is '.state == "stopped" and .exit_code == 0' "$id"
expect_exit 0 flyrpc logs "$id"
expect_text "$out" "good morning from /tmp"
expect_exit 0 flyrpc destroy "$id"

step "a useless machine tells where it runs, and needs no more than an empty VM does"
use a launch,read,destroy
expect_exit 0 flyrpc launch "${small[@]}" --useless --wait --json
id=$(json_get .id)
expect_exit 0 curl -sSf "$(json_get .url)"
expect_text "$out" "SIN"
expect_exit 0 flyrpc destroy "$id"
expect_exit 64 flyrpc launch "${small[@]}" --useless -- true
expect_exit 77 flyrpc launch "${small[@]}" -- true
expect_text "$err" "token lacks scope run"
expect_exit 77 flyrpc launch "${small[@]}" --useless --restart always
use a launch,run,read,destroy,watch

step "a folder is sent to the node itself"
mkdir "$tmp/site"
echo "my site" >"$tmp/site/index.html"
expect_exit 0 flyrpc launch "${small[@]}" --dir "$tmp/site" --wait
expect_text "$out" "a static site"
id=$(awk '$1 == "id" { print $2 }' "$out")
expect_exit 0 curl -sSf "$(awk '$1 == "url" { print $2 }' "$out")"
expect_text "$out" "my site"
expect_exit 0 flyrpc destroy "$id"

step "--rm leaves nothing; an allocation is one, and nothing runs in it"
expect_exit 0 flyrpc launch "${small[@]}" --restart no --rm --json -- true
wait_for 30 "the VM to go" vm_is '.state == "destroyed"' "$(json_get .id)"
expect_exit 0 flyrpc launch "${small[@]}" --json
expect_json '.state == "started" and (has("url") or has("want") | not)'
empty=$(json_get .id)
expect_exit 0 flyrpc status "$empty"
expect_text "$out" "nothing"
expect_exit 1 flyrpc open "$empty"
expect_exit 1 flyrpc stop "$empty"
stop_node a
