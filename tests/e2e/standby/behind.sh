#!/bin/bash
# A primary is lost while its standby is behind the bound. The app waits, the webhook gives the command that promotes,
# and the owner rescues the lost writes from the old copy, although its host is nearly full.
# Labels: slow no-asan cost=200
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"
. "$root/tests/e2e/lib/disk_faults.sh"
. "$root/tests/e2e/lib/dash.sh"

call_s=$((3 * call_s))
volumes=(db)
dash_url=https://10.74.0.1:7403 dash_ca=$tmp/home1/state/tls-ca.pem dash_to=::: dash_s=150

inside() { fly exec db -- sh -c "$1" >"$out" 2>"$err" </dev/null; }
write() { wait_for 90 "a write" inside "echo $1 >/v/word && sync -f /v"; }
post() { FLYRPC_TOKEN=$token dash POST "/v1/apps/db/$1" --json "$2"; }
machine_of() { fly machines --json | jq -r --arg host "host$1" '.[].name | select(split("-")[0] == $host)'; }
# heard EVENT STATUS [PATTERN] - the first such event is then in $out
heard() {
    jq -se --arg event "$1" --arg status "$2" --arg pattern "${3:-}" \
        'map(select(.event == $event and .status == $status and (.summary | test($pattern))))[0]' "$tmp/events" >"$out"
}
# record_is FILTER - of the group's entry in the app's record
record_is() {
    fly rpc call --json fly.v1.Apps/Get '{"name":"db"}' >"$out" 2>"$err" </dev/null &&
        jq -e ".status.app.standbys[0] | $1" "$out" >/dev/null
}

step "a protected app on host2, with its standby on host3"
with_etcd
ext4_disk "$tmp/home2" 2G
app_hosts_up 3
expect_mounts
dash_at=(at "$laptop")
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,run,read,destroy,watch,exec,admin
expect_exit 0 fly login "$(cat "$out")"
expect_exit 0 fly token create --subject ada --scope regions,launch,run,read,destroy
token=$(cat "$out")
await_quorum
start_webhook
mkdir "$tmp/app"
echo 'worker: sleep 10000' >"$tmp/app/Procfile"
for i in 1 3; do expect_exit 0 fly cordon "$(machine_of "$i")"; done
expect_exit 0 fly deploy "$tmp/app" --name db --memory 100MB --volume db:/v:20MB
expect_exit 0 fly uncordon "$(machine_of 3)"
write early
expect_exit 0 fly protect db
await_current
expect_equal "$primary $standby" "2 3" "the primary and the standby"

step "the HTTP API and the command set the bound"
post 'protection?wait=2m' '{"enabled":true,"max_loss_ms":40000}'
http_is 200
await_group '.max_loss_ms == 40000'
post standby '{"volume":"db","action":"on","max_loss_ms":50000}'
http_is 200
await_group '.max_loss_ms == 50000'
post standby '{"volume":"db","action":"move","max_loss_ms":50000}'
http_error 400 INVALID_ARGUMENT
post standby '{"volume":"db","action":"on","force":true}'
http_error 400 INVALID_ARGUMENT
expect_exit 0 fly volume standby db --max-loss 8s
await_group '.max_loss_ms == 8000 and .failover_s == 15'
await_current

step "the standby falls behind, the primary is lost, and the app waits"
power_off 3
wait_for 120 "the record to know of the lag" record_is '(.excessLagMs // 0 | tonumber) > 8000'
write late
power_off 2
reboot_mounts 2
power_on 3
wait_for 240 "the alert" heard app_down firing 'whose standby was behind: `flyrpc .*` loses up to [0-9]+ s of writes$'
read -ra advice <<<"$(json_get '.summary | split("`")[1]')"
expect_equal "${advice[*]}" "flyrpc volume promote db" "the alert's command"
await_group '.primary == "host2"'
! heard standby_promoted firing || fail "the cluster has promoted a standby that was behind"

step "the alert's command promotes the standby, and the webhook gets the span"
expect_exit 0 fly "${advice[@]:1}" --yes
wait_for 120 "the app" inside 'cat /v/word'
expect_equal "$(cat "$out")" early "the promoted copy"
wait_for 120 "the event" heard standby_promoted firing 'a user promoted the standby of volume db on host3'
expect_json '.summary | capture("up to (?<span>[0-9]+) s of writes after 2").span | tonumber > 8'

step "the former primary returns, and the alert about its old copy stays open"
power_on 2
wait_for 240 "the alert" heard old_copy_ahead firing 'on host2 may have up to [0-9]+ s .* exceeds the bound of 8 s'
expect_json '.fix | contains("flyrpc volume remove db --old --machine host2")'
await_current
tar -c -T /dev/null -f "$tmp/empty.tar"
expect_exit 0 fly volume import loose "$tmp/empty.tar" --size 20MB --machine "$(machine_of 2)"
fallocate -l "$(($(df --output=avail -m "$tmp/home2" | tail -n 1) - 300))M" "$tmp/home2/filler"
wait_for 120 "a later alert" heard disk_low firing host2
! heard old_copy_ahead resolved || fail "the alert has ended before the copy was removed"

step "the nearly full host takes no later entry into its trash, but keeps the old copy for the rescue"
expect_exit 0 fly volume remove db --old --machine host2 --json
expect_text "$err" "keeps that entry even if it needs the disk space"
entry=$(json_get '.[0].trash_ids[0]')
expect_exit 1 fly volume remove loose
expect_text "$err" "--purge"
expect_exit 0 fly trash restore "$entry" --name rescued
rm "$tmp/home2/filler"
expect_exit 0 fly volume export rescued "$tmp/rescued.tar"
expect_equal "$(tar -xOf "$tmp/rescued.tar" --wildcards '*word')" late "the rescued copy"

step "the HTTP API forces a promotion past a primary that answers, once the loss is accepted"
await_current
post standby '{"volume":"db","action":"promote","force":true}'
http_error 409 FAILED_PRECONDITION
expect_text "$out" "loses its latest writes"
FLYRPC_TOKEN=$token dash GET /v1/apps/db/volumes
post standby "{\"volume\":\"db\",\"action\":\"promote\",\"force\":true,\"accept_time_ms\":$(json_get '.volumes[0].standby.time_ms')}"
http_is 200
wait_for 240 "the event" heard standby_promoted firing 'a user promoted the standby of volume db on host2'
wait_for 120 "the end of the alert about the removed copy" heard old_copy_ahead resolved
