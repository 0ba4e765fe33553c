#!/bin/bash
# The summary of a change in plans, commands, the HTTP API and the history, and what a change leaves as it is. The
# script has its own network.
# Labels: slow no-asan
# shellcheck disable=SC2016,SC2154
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net --mount true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net --mount bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/git_server.sh"
. "$root/tests/e2e/lib/container_image.sh"
[ -n "${FLY_OWN_NET:-}" ] || { echo "$script: skipped: needs a network of its own"; exit 77; }

dash_s=150
shop=$tmp/shop
# blob TYPE FILE - stores the file in the registry, and prints its descriptor
blob() {
    local digest
    digest=sha256:$(sha256sum <"$2" | cut -d' ' -f1)
    cp "$2" "$tmp/git/v2/tools/blobs/$digest"
    printf '{"mediaType":"application/vnd.oci.image.%s","digest":"%s","size":%s}' "$1" "$digest" "$(wc -c <"$2")"
}
# fly ARGUMENT... - all secrets contain hunter2
fly() {
    expect_exit 0 flyrpc "$@"
    refuse_text "$out" hunter2
    refuse_text "$err" hunter2
}
# summary_is PATH ENTRY... - each entry is "ACTION KIND SERVICE NAME"
summary_is() {
    local actual
    actual=$(jq -r "$1"'.change_summary[] | "\(.action) \(.kind) \(.service) \(.name)"' "$out")
    expect_equal "$actual" "$(printf '%s\n' "${@:2}")" "the summary"
}
# http METHOD ROUTE [JSON]
http() {
    dash "$1" "/v1/apps/shop$2" ${3:+--json "$3"}
    http_is 200
    refuse_text "$out" hunter2
}
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }

step "a registry and a node"
make_layer
start_git_server
mkdir -p "$tmp/git/v2/tools/"{blobs,manifests} "$shop/files"
tar -C "$layer" -cf "$tmp/layer.tar" .
printf '{"architecture":"%s","os":"linux","config":{"Env":["PATH=/usr/bin:/bin"],"Volumes":{"/cache":{}}},
    "rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
    "$(dpkg --print-architecture)" "$(sha256sum <"$tmp/layer.tar" | cut -d' ' -f1)" >"$tmp/image.json"
manifest=$tmp/git/v2/tools/manifests/1
printf '{"schemaVersion":2,"config":%s,"layers":[%s]}' "$(blob config.v1+json "$tmp/image.json")" \
    "$(blob layer.v1.tar "$tmp/layer.tar")" >"$manifest"
cp "$manifest" "${manifest%1}sha256:$(sha256sum <"$manifest" | cut -d' ' -f1)"
free_port
dash_url=http://127.0.0.1:$port
start_node a --host --host-cores 12 --region SIN --http "127.0.0.1:$port"
use a regions,launch,run,read,destroy,exec
wait_for 30 "the host" has_host
echo one | tee "$shop"/files/{old,conf} >/dev/null
cat >"$shop/compose.yaml" <<YAML
x-idle: &idle {image: "$git_host/tools:1", init: true, command: [sleep, infinity]}
services:
  app:
    <<: *idle
    environment: {COLOR: red, KEY: file}
    ports: ["127.0.0.1:15432:5432"]
    volumes: ["./files:/files", "rows:/rows:ro"]
  jobs: *idle
volumes: {rows: }
YAML
fly deploy "$shop" --secret KEY=hunter2-a --json
expect_json 'any(.change_summary[]; .name == "15432/tcp" and .action == "added" and .audience == "machine")'

step "the plan of an unchanged project has only the edit without effect"
fly deploy "$shop" --plan --json
summary_is "" "ignored variable app KEY"

step "a change keeps who may reach a port, the mode of a mount, and a stopped service"
fly stop shop/jobs
http POST "/ports?wait=2m" '{"process":"app","publish":["15433:80","15432:5433"]}'
summary_is .result "changed port app 15432/tcp" "added port app 15433/tcp"
expect_json '.result.published | map([.port, .audience]) == [[15432, "machine"], [15433, "everyone"]]'
fly apps set shop --process app --unpublish 15433 --volume shop_rows:/table --json
summary_is "" "removed port app 15433/tcp" "changed volume app shop_rows"
expect_text "$err" "app mounts volume 'shop_rows' read-only at /table"
fly ps shop/jobs --json
expect_json 'all(.healthy | not)'

step "the plan, the deploy and the history name what a deploy removes, and the edit that it does not use"
fly exec shop/app -- sh -c 'echo service >/files/conf'
echo two >"$shop/files/conf"
rm "$shop/files/old"
sed -i 's/COLOR: red, //; /jobs:/d; s/"127.0.0.1:15432:5432"/"15432:5432"/' "$shop/compose.yaml"
removed=("removed variable app COLOR" "removed service jobs jobs" "removed volume jobs shop_jobs_-cache"
    "removed secret jobs KEY" "removed file app /files/old")
fly deploy "$shop" --plan --json
removed[2]="removed volume jobs $(jq -r '.change_summary[2].name | select(startswith("shop_jobs"))' "$out")"
summary_is "" "${removed[@]}" "ignored variable app KEY" "changed volume app shop_rows" "changed port app 15432/tcp"
expect_json 'any(.change_summary_limits[]; contains("a service has changed"))'
fly deploy "$shop" --plan
expect_text "$out" "app loses /files/old"
fly deploy "$shop" --json
whole=("${removed[@]}" "ignored file app /files/conf" "ignored variable app KEY" "changed volume app shop_rows"
    "changed file app " "changed port app 15432/tcp")
summary_is "" "${whole[@]}"
expect_text "$err" "to everyone who can reach an edge, instead of port 5433 only on 127.0.0.1"
fly history shop --type app_deployed --json
summary_is ".[0]" "${whole[@]}"
fly history shop --type app_deployed
expect_text "$out" "  the change removes the service jobs"

step "changes of the record have summaries too"
fly secrets set shop/app TOKEN=hunter2-t --json
summary_is "" "added secret app TOKEN"
fly apps share shop carol --json
summary_is "" "added access  carol"
http POST "/scale?wait=2m" '{"copies":0}'
summary_is .result "changed setting app replicas"
http GET ""
summary_is ".history[0]" "changed setting app replicas"
summary_is ".history[1]" "added access  carol"

step "another user's history names no secret"
token=$FLYRPC_TOKEN
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/a/state" --subject eve --scope read,run)
for name in shop ""; do
    fly history ${name:+"$name"} --type app_deployed --json
    expect_json 'length > 1 and all(.change_summary == [] and (.change_summary_limits | length) == 1)'
done
FLYRPC_TOKEN=$token

step "a destroy names the secrets and the collaborator, and where the app is kept"
http DELETE "?wait=2m"
expect_json '.result.change_summary | all(.action == "removed") and (map(.name) | contains(["TOKEN", "carol", "app"]))'
id=$(jq -r .result.trash_id "$out")
fly trash list --json
expect_json "any(.id == \"$id\" and .kind == \"app\")"
