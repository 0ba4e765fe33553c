#!/bin/bash
# protected_hosts.sh [EVENT[:ROLE]...] - a protected Compose project takes orders while its three hosts are disturbed.
#
#   EVENT   restart    the host's node restarts
#           shutdown   the host shuts down in order, for two minutes
#           drain      the host is drained, and then uncordoned
#           cut        the host is cut off
#           power      the host loses power
#           loss       two primaries are lost for good, and each is replaced by a new host
#           local      `flyrpc store local`, and then `flyrpc store together`
#           outage     the primary and the standby lose power together, for longer than a minute
#           deploy     an ordinary deploy, while another app sleeps
#   ROLE    idle, standby or primary; by default the first five events strike all three hosts
#
# Without arguments, all events happen. Nobody types a repair command. An event on a host that runs none of the app
# fails no request, a planned event loses no write, no row names a missing upload, and no edge answers 404.
#
# Whenever orders have failed for a minute, doctor exits 1 and names the app, and the webhook hears of the outage once
# and of the recovery once. A deploy, a sleeping app and the loss of a bystander cause no alert about an app.
#
# The script prints figures for each event, and fails at the end. `tests/run --long` runs it.
# Labels: long no-ci
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"
. "$root/tests/e2e/lib/compose/shop_images.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"

events=("$@")
[ $# -gt 0 ] || events=(restart shutdown drain cut power local outage deploy loss)
for event in "${events[@]}"; do
    [[ $event =~ ^((restart|shutdown|drain|cut|power)(:(idle|standby|primary))?|loss|local|outage|deploy)$ ]] ||
        fail "no event $event"
done
shutdown_s=120
outage_s=45 # of a cut or a power cut, and at least until the app serves again
load=$root/tests/e2e/lib/compose/protected_load.py
hosts=(1 2 3)
faults=()

# --- the project ---

push_cache() {
    image_begin cache
    image_add /usr/bin/redis-check-rdb
    mv "$tree"/usr/bin/redis-{check-rdb,server}
    image_push cache:1 --config.cmd=redis-server --config.cmd=--protected-mode --config.cmd=no \
        --config.exposedports 6379/tcp
}

store_is() { fly store --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null; }
volumes_are() {
    fly volume list --json >"$out" 2>"$err" </dev/null &&
        jq -e "map(.standby | select(. != null)) | length >= 3 and all($1)" "$out" >/dev/null
}
is_protected() {
    store_is '.summary == "Any one node may die."' && stack_runs shop &&
        volumes_are ".state == \"current\" and .writable and .failover_armed and
            (.machine[4:] | tonumber | IN($(IFS=, && echo "${hosts[*]}")))"
}

# Sets `primary`, `standby` and `idle`.
await_protection() {
    local i
    wait_for 180 "the app to be protected" is_protected
    primary=$(json_get 'map(.standby | select(. != null))[0].primary[4:]')
    standby=$(json_get 'map(.standby | select(. != null))[0].machine[4:]')
    for i in "${hosts[@]}"; do [ "$i" = "$primary" ] || [ "$i" = "$standby" ] || idle=$i; done
}

# A restart for a standby is not counted in `restarts`, but it replaces the keeper.
replicas() {
    local listed id
    listed=$(fly ps shop --json 2>"$err" </dev/null | jq -c 'map([.machine, .id, .restarts]) | sort')
    echo "$listed"
    for id in $(jq -r '.[][1]' <<<"$listed"); do pgrep -of "flykeeper .*/vms/$id" || true; done
}

# --- the customers ---

acknowledged() { grep -c '"status": "200"' "$tmp/requests"; }
has_acknowledged() { [ "$(acknowledged)" -ge "$1" ]; }
more_orders() { wait_for 120 "more orders" has_acknowledged $(($(acknowledged) + ${1:-15})); }

# order_through [HOST...] - without a host, the customers wait
order_through() {
    printf '%s\n' "$@" >"$tmp/edges.new"
    mv "$tmp/edges.new" "$tmp/edges"
}

# use_edges_but [HOST] - customers learn from their DNS that this host is going away
use_edges_but() {
    order_through "$(printf '%s\n' "${hosts[@]}" | grep -vx "${1:-none}")"
    more_orders
}

state_through() {
    at "$laptop" curl -fsS -m 30 -H 'Host: shop.localhost' "http://10.74.0.$1:7480/state" >"$tmp/state" 2>"$err"
}

# app_alerts - prints the webhook's calls about apps since the event began. A repeated call has the same id.
app_alerts() {
    jq -sr --argjson heard "$heard" '.[$heard:] | map(select(.event == "app_down")) |
        reduce .[] as $call ([]; if any(.id == $call.id) then . else . + [$call] end) |
        map("\(.key[4:]) \(.status)") | join(", ")' "$tmp/events"
}
has_no_app_alert() {
    fly notify show --json >"$out" 2>"$err" </dev/null &&
        jq -e '.alerts | all(.key | startswith("app:") | not)' "$out" >/dev/null
}

# begin WHAT [HOST]
begin() {
    step "$1"
    before=$(replicas)
    bystander=
    [ -z "${2:-}" ] || [[ $before == *"\"host$2"* ]] || bystander=yes
    began=$EPOCHREALTIME
    heard=$(wc -l <"$tmp/events")
    echo "$began $1" >>"$tmp/timeline"
}

require() { jq -e "$1" "$tmp/verdict" >/dev/null || faults+=("$now_at: $2"); }

# An outage of less than a minute may be reported too, and so may that of a cut-off edge, which customers avoid.
judge_alerts() {
    local alerts once="ada/shop firing, ada/shop resolved"
    wait_for 120 "the recovery to be delivered" has_no_app_alert
    alerts=$(app_alerts)
    [ -z "$alerts" ] || echo "$script:     alerts: $alerts"
    require '.unreported == 0' "doctor did not report the outage: $(jq -sr 'map(select(.reported | not))[-1].output' \
        "$tmp/diagnoses")"
    case $alerts in
    "") require '.diagnoses == 0' "the webhook did not hear of the outage" ;;
    "$once") [[ $now_at == cut* ]] || require '.failed != {} or .outage_s > 10' "an alert without an outage" ;;
    *) faults+=("$now_at: the webhook heard: $alerts") ;;
    esac
}

# judge planned|sudden [harmless] - ends an event. A harmless one, like any on a bystander, leaves the replicas alone.
judge() {
    local ended
    await_protection
    use_edges_but
    ended=$EPOCHREALTIME
    wait_for 60 "the shop's state" state_through "$primary"
    python3 "$load" judge "$tmp" "$began" "$ended" <"$tmp/state" >"$tmp/verdict" || fail "the judge failed"
    echo "$script:     $(cat "$tmp/verdict"), load $(awk '{ print $1 }' /proc/loadavg)"
    require '.rows_without_uploads == 0' "rows name missing uploads"
    require '.failed["404"] == null' "an edge answered 404"
    require '.acknowledged > 0 and .shipped > 0' "the shop did no work"
    replicas | jq -e 'map(.[0]) | unique | length == 1' >/dev/null || faults+=("$now_at: the services have parted")
    [ "$1" != planned ] || require '.lost == 0' "acknowledged writes were lost"
    [ -z "$bystander" ] || require '.failed == {} and .lost == 0' "requests failed, or writes were lost"
    [ -z "$bystander${2:-}" ] || [ "$(replicas)" = "$before" ] || faults+=("$now_at: replicas restarted")
    judge_alerts
}

# --- events ---

stop_host_node() {
    kill -TERM "${node_pid[h$1]}"
    wait_for 60 "the node of host $1 to stop" node_stopped "h$1"
}

# The hosts share a kernel, so the script does what a new boot ID and an empty mount table would.
boot() {
    reboot_mounts "$1"
    expect_exit 0 "$root/deploy/stop-vms" --resume "$tmp/home$1/state"
    power_on "$1"
    wait_for 60 "the edge of host $1" at "$laptop" curl -s -o /dev/null "http://10.74.0.$1:7480/"
}

# stay_off SECONDS - the time is part of the event, and no condition
stay_off() {
    sleep "$1"
    more_orders
}

event_restart() {
    stop_host_node "$1"
    start_host "$1"
    stay_off 15 # longer than a lease
    judge planned harmless
}

event_shutdown() {
    use_edges_but "$1"
    expect_exit 0 "$root/deploy/stop-vms" --evacuate "$tmp/home$1/state"
    expect_exit 0 "$root/deploy/stop-vms" "$tmp/home$1/state"
    stop_host_node "$1"
    power_off "$1"
    stay_off "$shutdown_s"
    boot "$1"
    judge planned
}

event_drain() {
    expect_exit 0 fly drain "host$1"
    more_orders
    [[ $(replicas) != *"\"host$1"* ]] || faults+=("$now_at: a replica stayed")
    expect_exit 0 fly uncordon "host$1"
    judge planned
}

event_cut() {
    use_edges_but "$1"
    cut "$1"
    stay_off "$outage_s"
    mend "$1"
    judge sudden
}

event_power() {
    use_edges_but "$1"
    power_off "$1"
    stay_off "$outage_s"
    boot "$1"
    judge sudden
}

# replace_host LOST NEW - the steps of docs/guides/MACHINES.md
replace_host() {
    local slice
    slice=$(jq -r --arg node "host$1" '.slices[] | select(.node == $node) | .slice' "$tmp/store")
    expect_exit 0 fly members revoke "host$1"
    expect_text "$err" "the failover of shop is suspended"
    [ "$1" = 1 ] || expect_exit 0 fly slice forget "$slice" --yes
    expect_exit 0 fly join-token create
    join_token=$(grep -om1 'fly-join-1[^" ]*' "$out")
    host_count=$2
    host "$2"
    expect_exit 0 at "$2" flynode join --host --region SIN "$join_token"
    start_host "$2"
    mapfile -t hosts < <(printf '%s\n' "${hosts[@]}" "$2" | grep -vx "$1")
    for volume in "${volumes[@]}"; do image_on "$2" "$volume"; done >>"$tmp/mounts"
}

event_loss() {
    local lost
    for _ in 1 2; do
        lost=$primary
        begin "host $lost, the primary, is lost for good, and host $((host_count + 1)) replaces it"
        fly store --json >"$tmp/store" </dev/null
        use_edges_but "$lost"
        power_off "$lost"
        stay_off 2 # for the answers that were on their way
        replace_host "$lost" $((host_count + 1))
        judge sudden
    done
}

event_local() {
    begin "the slices leave etcd, and return"
    expect_exit 0 fly store local --addr 10.74.0.2
    expect_text "$err" "the failover of shop is suspended first"
    wait_for 60 "the slices to be local" store_is '.suspended_apps == ["shop"] and all(.slices[]; .together | not)'
    volumes_are '.failover_suspended and (.failover_armed | not)' || fail "failover is not suspended"
    stay_off 15
    expect_exit 0 fly store together --addr 10.74.0.3
    judge planned harmless
}

has_diagnoses() { [ "$(wc -l <"$tmp/diagnoses")" -ge "$1" ]; }

event_outage() {
    local off=("$primary" "$standby") diagnosed i
    begin "hosts $primary and $standby, the primary and the standby, lose power"
    diagnosed=$(wc -l <"$tmp/diagnoses")
    order_through "$idle"
    for i in "${off[@]}"; do power_off "$i"; done
    wait_for 240 "the observer to run doctor three times" has_diagnoses $((diagnosed + 3))
    [ "$(app_alerts)" = "ada/shop firing" ] || faults+=("$now_at: during the outage, the webhook heard: $(app_alerts)")
    for i in "${off[@]}"; do boot "$i"; done
    judge sudden
}

nap_sleeps() { fly ps nap --json >"$out" 2>"$err" </dev/null && jq -e '.[0].state == "sleeping"' "$out" >/dev/null; }

event_deploy() {
    begin "an ordinary deploy, while another app sleeps"
    mkdir -p "$tmp/nap"
    echo hello >"$tmp/nap/index.html"
    expect_exit 0 fly deploy "$tmp/nap" --sleep 5s
    wait_for 120 "the other app to sleep" nap_sleeps
    echo "# $began" >>"$tmp/shop/app.py"
    stack_deploy "$tmp/shop" --file compose.yaml --json
    expect_json '.started > 0'
    stay_off 90 # longer than a replica's time limit and the next check
    nap_sleeps || faults+=("$now_at: the other app has woken")
    run fly doctor
    ! grep "^WRONG *apps " "$out" || faults+=("$now_at: doctor reports an app")
    expect_exit 0 fly apps destroy nap
    judge planned
    [ -z "$(app_alerts)" ] || faults+=("$now_at: the webhook heard: $(app_alerts)")
}

# strike EVENT [ROLE] - the primary comes last, so that each host has kept its role when its turn comes
strike() {
    local role
    local -A host_of=([idle]=$idle [standby]=$standby [primary]=$primary)
    for role in ${2:-idle standby primary}; do
        begin "$1 of host ${host_of[$role]} ($role)" "${host_of[$role]}"
        "event_$1" "${host_of[$role]}"
    done
}

step "three hosts with default settings, and the project"
with_etcd
stack_hosts_up
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,run,exec,read,destroy,watch,admin
expect_exit 0 fly login "$(cat "$out")"
push_postgres
push_redis
push_cache
push_python
cp -r "$root/tests/e2e/lib/compose/protected" "$tmp/shop"
stack_deploy "$tmp/shop" --file compose.yaml
expect_exit 0 fly volume list --json
mapfile -t volumes < <(json_get '.[].name')
expect_mounts

step "one command protects the app"
wait_for 300 "a quorum" store_is '.summary == "Any one node may die."'
expect_exit 0 fly protect shop
await_protection
start_webhook
order_through "${hosts[@]}"
touch "$tmp/requests" "$tmp/diagnoses"
call_s=86400 at "$laptop" python3 "$load" write "$tmp" &
more_orders 50

for event in "${events[@]}"; do
    case $event in
    loss | local | outage | deploy) "event_$event" ;;
    *:*) strike "${event%:*}" "${event#*:}" ;;
    *) strike "$event" ;;
    esac
done
now_at=
[ "${#faults[@]}" -eq 0 ] || fail "$(printf '\n  %s' "${faults[@]}")"
