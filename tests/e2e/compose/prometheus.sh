#!/bin/bash
# Prometheus with a mounted configuration, from a Compose file: its samples survive a redeploy, a rollback and a power
# cut, and the configuration follows the release.
# Labels: long
. "$(dirname "$0")/../lib/isolated.sh"
run_isolated "unpacked stacks" "" "$@"
. "$(dirname "$0")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"

stack_hosts_up
image_begin prometheus prometheus
install -d -o 65534 -g 65534 "$tree/prometheus"
image_push prom/prometheus:v2 --config.entrypoint prometheus --config.user nobody --config.volume /prometheus \
    --config.exposedports 9090/tcp
image_begin node-exporter prometheus-node-exporter
image_push prom/node-exporter:v1 --config.entrypoint prometheus-node-exporter --config.user nobody
cp -r "$root/tests/e2e/lib/compose/prometheus" "$tmp"

query() { at "$laptop" curl -sSf --max-time 20 http://10.74.0.2:9090/api/v1/query --data-urlencode "query=$1" >"$out" 2>"$err"; }
has_word() { query "count_over_time(word{text=\"$1\"}[1h])" && jq -e '.data.result != []' "$out" >/dev/null; }
in_exporter() { fly exec prometheus/node-exporter -- sh -c "$1" </dev/null; }
# The exporter forgets the word again, so that only the database has it. Prometheus does not sync its log by itself.
write_word() {
    in_exporter "echo 'word{text=\"$1\"} 1' >/textfiles/word.prom" && wait_for 60 "a scrape" has_word "$1" &&
        in_exporter 'rm /textfiles/word.prom' && fly exec prometheus/prometheus -- sync </dev/null
}
has_edition() { stack_get prometheus /api/v1/status/config 2>"$err" | grep >/dev/null "edition: $1"; }
edit_project() { sed -i 's/edition: .*/edition: second/' "$tmp/prometheus/prometheus.yml"; }

step "Prometheus scrapes the exporter by its name"
stack_deploy "$tmp/prometheus"
wait_for 60 "the configuration" has_edition first
exporter=$(stack_ids prometheus node-exporter)

stack_keeps_data "$tmp/prometheus" write_word has_word edit_project
has_edition first || fail "the rollback did not restore the configuration"

step "an edit of the configuration restarts only Prometheus"
stack_deploy "$tmp/prometheus"
wait_for 60 "the new configuration" has_edition second
[ "$(stack_ids prometheus node-exporter)" = "$exporter" ] || fail "the exporter was replaced"
