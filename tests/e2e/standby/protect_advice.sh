#!/bin/bash
# What users hear about protection, on three hosts: without etcd, as another user, from the webhook while a standby is
# gone, and from doctor while a primary is. A primary that returns after a restore runs nothing.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"
. "$root/tests/e2e/lib/standby/advice.sh"
needs restic

volumes=(shop_db shop_uploads)

admin() { at 1 flyrpc "$@"; }
backup() { at 1 env RESTIC_PASSWORD=staple flyrpc backup "$@"; }
as_bob() { at "$laptop" env FLYRPC_TOKEN="$bob" flyrpc "$@"; }
inside() { fly exec "shop/$1" -- sh -c "$2" >"$out" 2>"$err" </dev/null; }
write() { wait_for 90 "a write" inside db "echo $1 >/v/word && sync -f /v"; }
expect_word() {
    wait_for 120 "the database" inside db 'cat /v/word'
    expect_equal "$(cat "$out")" "$1" "the volume"
}
has_heard() { jq -se "any(.event == \"standby_missing\" and .status == \"$1\")" "$tmp/events" >/dev/null; }
doctor_says() {
    fly doctor >"$out" 2>"$err" </dev/null
    grep -qF "$1" "$out"
}
is_dead() { admin members --json </dev/null | jq -e "any(.name == \"host$1\" and .state == \"dead\")" >/dev/null; }
lose() {
    power_off "$1"
    reboot_mounts "$1"
}

step "without etcd, protect names it"
unpacked etcd etcd-server
etcd=$program
mkdir "$tmp/installed" "$tmp/shop"
command -v etcd >/dev/null || etcd_members=3
PATH=$PATH:$tmp/installed
stack_hosts_up
expect_mounts
image_begin tools
image_push tools:1 --config.cmd sleep --config.cmd 100000
echo "{services: {db: {image: 'tools:1', init: true, volumes: ['db:/v'], restart: always,
                       command: [sh, -c, 'echo start >>/v/starts; sync -f /v; exec sleep 100000']},
                  web: {image: 'tools:1', init: true, volumes: ['uploads:/v'], depends_on: [db]}},
       volumes: {db: {}, uploads: {}}}" >"$tmp/shop/compose.yaml"
expect_exit 0 admin cordon host1
stack_deploy "$tmp/shop"
expect_exit 75 fly protect shop
expect_text "$err" "etcd is missing or disabled on host"
expect_text "$err" "apt install etcd-server"
refuse_text "$err" "three peers"
ln -s "$etcd" "$tmp/installed/etcd"
for ((i = 1; etcd_members == 0 && i <= 3; i++)); do # this machine has etcd, so it was disabled instead
    sed -i 's/"members": 0/"members": 3/' "$tmp/home$i/.config/flylight/flynode.json"
    kill "${node_pid[h$i]}"
    start_host "$i"
done

step "another user cannot protect the app, and a collaborator can"
expect_exit 0 admin token create --subject bob --scope regions,launch,run,read
bob=$(cat "$out")
run as_bob protect shop --failover 30s
[ "$code" -ne 0 ] || fail "another user has protected the app"
expect_exit 0 fly apps show shop --json
expect_json '.protection.failover_s == 15'
expect_exit 0 fly apps share shop bob
await_quorum
await_group '.failover_armed'
expect_exit 0 as_bob protect shop --failover 30s --json
expect_json '.protection.failover_s == 30 and .host_loss.survives'
expect_exit 77 as_bob protect shop --off

step "the webhook hears of a missing standby"
: >"$tmp/events"
nsenter --net="/run/netns/$(space "$laptop")" python3 -c 'import http.server, sys
class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        with open(sys.argv[1], "ab") as file:
            file.write(self.rfile.read(int(self.headers["Content-Length"])) + b"\n")
        self.send_response(204)
        self.end_headers()
http.server.HTTPServer(("", 9000), Hook).serve_forever()' "$tmp/events" >"$tmp/hook.log" 2>&1 </dev/null &
disown
expect_exit 0 admin notify set "http://10.74.0.$laptop:9000/"
await_current
away=$standby
power_off "$away"
wait_for 240 "the alert" has_heard firing
power_on "$away"
wait_for 240 "the end of the alert" has_heard resolved

step "during a failover, doctor advises waiting"
write one
await_current
wait_for 120 "equal images" images_are_equal
from=$primary
lose "$from"
wait_for 60 "the advice" doctor_says "wait: the cluster is promoting"
refuse_text "$out" "volume promote"
await_group ".primary != \"host$from\" and .writable"
expect_word one
power_on "$from"
await_current
has_heard_of_promotion() {
    jq -se 'any(.event == "standby_promoted" and (.summary | test("a failover promoted .* up to [0-9]+ s")))' \
        "$tmp/events" >/dev/null
}
wait_for 240 "the event of the promotion" has_heard_of_promotion

step "without failover, doctor advises each promotion, and none waits for another"
expect_exit 0 fly protect shop --off
expect_exit 0 admin uncordon host1
expect_exit 0 fly volume standby shop_uploads --to host1
expect_exit 0 fly volume standby shop_db --to "host$from" --interval 1s
await_current
to=$from from=$primary
lose "$from"
wait_for 60 "the advice" doctor_says "flyrpc volume promote shop_"
expect_exit 0 fly volume promote shop_uploads --yes
expect_text "$err" "does not run completely yet"
wait_for 60 "the advice" doctor_says "flyrpc volume promote shop_db"
expect_exit 0 fly volume promote shop_db --yes
expect_word one
wait_for 120 "the web service" inside web :
power_on "$from"
await_current

step "a primary that returns after a restore elsewhere runs nothing, and keeps its data"
expect_exit 0 python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/repository" staple
expect_exit 0 backup setup "$tmp/repository"
expect_exit 0 backup now
write unsaved
lose "$to"
wait_for 60 "the host to count as dead" is_dead "$to"
expect_exit 1 backup restore --app shop --yes
follow_advice
expect_exit 0 backup restore --app shop --yes
expect_word one
write restored
before=$(stat -c %y "$(image_on "$to" shop_db)")
waits=$(grep -c agent.volume_waits "$tmp/h$to/log")
serves() { :; } # it boots alone, and so without a quorum
start_host "$to"
has_waited() { [ "$(grep -c agent.volume_waits "$tmp/h$to/log")" -gt "$waits" ]; }
wait_for 120 "the host to hold its VMs back" has_waited
mend "$to"
wait_for 120 "the refusal of the revoked node" grep -q 'credential was revoked;' "$tmp/h$to/log"
await_group '.state == "current" and .writable'
expect_word restored
volumes=(shop_db) # the uploads have their own group
wait_for 120 "equal images" images_are_equal
expect_equal "$(stat -c %y "$(image_on "$to" shop_db)")" "$before" "the time of the last write on the former primary"
