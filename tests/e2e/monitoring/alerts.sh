#!/bin/bash
# A Prometheus that watches real nodes: each alert of deploy/alerts.yml is about figures that are there, none fires while
# all is well, and those fire that are meant when a node is gone.
# Labels: slow cost=100 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$root/tests/unpacked.sh"

unpacked prometheus prometheus
rules=$root/deploy/alerts.yml

free_port
status_a=$port
free_port
status_b=$port
cluster_init a
start_member a --machines "$root/data/machines.csv" --status "127.0.0.1:$status_a"
cluster_join b --region SIN
start_member b --host --host-cores 8 --status "127.0.0.1:$status_b"
use_edges regions,launch,run,read,destroy a b
wait_for 30 "both to see each other" members_are alive a b
wait_for 30 "the host" sh -c 'flyrpc machines --json | jq -e "any(.programs)" >/dev/null'
mkdir "$tmp/site"
echo hello >"$tmp/site/index.html"
expect_exit 0 flyrpc deploy "$tmp/site"

step "health for whoever asks over HTTP"
expect_exit 0 curl -fsS "http://127.0.0.1:$status_a/livez"
expect_equal "$(cat "$out")" ok livez
wait_for 30 "a to be ready" curl -fsS -o "$out" "http://127.0.0.1:$status_a/readyz" 2>/dev/null
expect_equal "$(cat "$out")" ok readyz
expect_exit 0 curl -fsS "http://127.0.0.1:$status_a/metrics"
[ "$(grep -vc '^#' "$out")" -lt 20000 ] || fail "there are too many series"
expect_exit 1 flynode run --state "$tmp/none" --status "127.0.0.1:$status_a"
expect_exit 64 flynode run --state "$tmp/none" --status anywhere

free_port
api=http://127.0.0.1:$port/api/v1
cat >"$tmp/prometheus.yml" <<YAML
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: ["$rules"]
scrape_configs: [{job_name: flylight, static_configs: [{targets: ["127.0.0.1:$status_a", "127.0.0.1:$status_b"]}]}]
YAML
"$program" --config.file="$tmp/prometheus.yml" --storage.tsdb.path="$tmp/tsdb" \
    --web.listen-address="127.0.0.1:$port" >"$tmp/prometheus.log" 2>&1 &

# asks EXPRESSION - how many series it gives
asks() { curl -fsS --get --data-urlencode "query=$1" "$api/query" 2>/dev/null | jq -e '.data.result | length'; }
rule() { curl -fsS "$api/rules" | jq -r --arg name "$1" '.data.groups[].rules[] | select(.name == $name) | .query'; }
counts() { [ "$(asks "$1")" = "$2" ]; }
gives() { [ "$(asks "$1")" -ge "${2:-1}" ] 2>/dev/null; }
wait_for 30 "both nodes to be watched" gives 'up == 1' 2
wait_for 30 "two samples of each" gives 'rate(flyrpc_server_all_excess_total[5m])' 2
wait_for 30 "the app's metrics" gives 'flynode_app_state{app="site",owner="admin",state="running",cause=""}'
# A scrape that takes longer than its interval fails, and the node's series are missing until the next one.
wait_for 30 "one node to report the app" counts 'flynode_app_replicas_healthy == 1' 1

step "each alert is about figures that are there, and none fires"
expect_exit 0 curl -fsS "$api/rules"
jq -r '.data.groups[].rules[].name' "$out" >"$tmp/names"
[ "$(wc -l <"$tmp/names")" -eq "$(grep -c 'alert:' "$rules")" ] || fail "Prometheus does not take all rules"
while read -r name; do
    expression=$(rule "$name")
    [ "$name" != FlylightVolumeBackup ] || continue # it has a series for each volume
    for figure in $(grep -oE '\b(up|flynode_[a-z_]+|flyrpc_[a-z_]+)\b' <<<"$expression"); do
        wait_for 30 "$name: the figure $figure" gives "$figure"
    done
    # without what it is compared with, it has a value
    wait_for 30 "$name: a value" gives "$(sed -E 's/ (==|<|>) [0-9. *]+$//' <<<"$expression")"
    wait_for 30 "$name to be silent in a cluster that is well" counts "$expression" 0
done <"$tmp/names"

step "a volume without a backup"
expect_equal "$(asks "$(rule FlylightVolumeBackup)")" 0 "FlylightVolumeBackup without volumes"
expect_exit 0 flyrpc deploy "$tmp/site" --name keeper --worker --volume files:/data:10MB -- sleep 1000
wait_for 30 "FlylightVolumeBackup" gives "$(rule FlylightVolumeBackup)"
wait_for 30 "the metric to name the volume" gives 'flynode_volume_backup_age_seconds{volume="files",state="missing"}'

step "a node is gone"
kill9_node b
wait_for 30 "FlylightNodeDown" gives "$(rule FlylightNodeDown)"
wait_for 30 "FlylightMemberDead" gives "$(rule FlylightMemberDead)"
wait_for 60 "FlylightAppDegraded" gives "$(rule FlylightAppDegraded)"
wait_for 30 "FlylightAppUnwell" gives "$(rule FlylightAppUnwell)"
wait_for 30 "its cause" gives 'flynode_app_state{app="site",state!="running",cause!=""}'
wait_for 90 "FlylightRevocationsUnheard" gives "$(rule FlylightRevocationsUnheard)"
