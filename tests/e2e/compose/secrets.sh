#!/bin/bash
# The secrets of a Compose project: what they fill, who keeps them, and that nothing prints them. A rollback keeps the
# current migration. The script has its own network.
# Labels: slow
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
# fly STATUS ARGUMENT... - all secrets contain hunter2
fly() {
    expect_exit "$1" flyrpc "${@:2}"
    refuse_text "$out" hunter2
    refuse_text "$err" hunter2
}
# http METHOD ROUTE [JSON]
http() {
    dash "$1" "/v1/apps/shop/$2" ${3:+--json "$3"}
    http_is 200
    refuse_text "$out" hunter2
}
# inside SERVICE SCRIPT EXPECTED
inside() {
    expect_exit 0 flyrpc exec "shop/$1" -- sh -c "$2"
    expect_equal "$(cat "$out")" "$3" "the output of '$2' in $1"
}
replica_of() { flyrpc ps "shop/$1" --json | jq -r '.[0].id'; }
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }

step "a registry and a node"
make_layer
start_git_server
mkdir -p "$tmp/git/v2/tools/"{blobs,manifests} "$shop"
tar -C "$layer" -cf "$tmp/layer.tar" .
printf '{"architecture":"%s","os":"linux","rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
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
printf 'IMAGE=%s/tools:1\nSCHEMA=1\nTOKEN=plain\n' "$git_host" >"$shop/.env"
cat >"$shop/compose.yaml" <<'YAML'
x-idle: &idle {image: "${IMAGE}", init: true, command: [sleep, infinity]}
services:
  app:
    <<: *idle
    command: sh -c 'echo "$$0" >/tmp/argument; exec sleep infinity' ${PW}
    environment: {URL: "db://${PW:?}@db", API: "key-${TOKEN}", SCHEMA: "${SCHEMA}"}
    secrets: [password]
    depends_on: {migrate: {condition: service_completed_successfully}}
  migrate:
    <<: *idle
    command: [sh, -c, '[ "$$(cat /db/schema || echo 0)" -le ${SCHEMA} ] && echo ${SCHEMA} >/db/schema && echo >>/db/runs']
    volumes: ["schema:/db"]
  db:
    <<: *idle
    profiles: [db]
    environment: {OWN: changeme}
    volumes: ["rows:/rows", "schema:/db:ro"]
volumes: {rows: , schema: }
secrets: {password: {environment: PW}}
YAML

step "a secret fills variables, commands and files"
fly 1 secrets set shop PW=hunter2-a
expect_text "$err" "flyrpc deploy --secret"
fly 64 deploy "$shop"
expect_text "$err" "PW is required"
fly 0 deploy "$shop" --profile db --secret PW=hunter2-a
inside app 'echo $URL $(cat /tmp/argument /run/secrets/password)' "db://hunter2-a@db hunter2-a hunter2-a"
inside app 'env | grep -c FLYLIGHT_SEALED; true' 0
stored=$(find "$tmp/a/state" -xdev -type f -size -4M -exec grep -l hunter2 {} + | grep -v '/data/\|/upper/')
expect_equal "$stored" "" "the files that store the secret unencrypted"
fly 0 deploy "$shop" --json
expect_json '.release == 1'
fly 0 deploy "$shop" --plan --json
expect_json '.compose.services.app.environment.URL == "db://<secret PW>@db"'
fly 0 env list shop/app
expect_text "$out" API=key-plain
fly 64 secrets unset shop URL
PW='' fly 64 deploy "$shop" --secret PW
expect_text "$err" "would erase"

step "a new secret reaches what it fills, and the command names what it cannot reach"
http POST "secrets?wait=2m" '{"set":{"PW":"hunter2-b","TOKEN":"hunter2-t"}}'
expect_text "$out" 'a file that app mounts keeps the earlier value of ${PW}'
inside app 'echo $URL $API $(cat /tmp/argument)' "db://hunter2-b@db key-hunter2-t hunter2-b"
http GET config
expect_json '.processes[0] | .command == null and (.secrets | index("URL")) != null'
http GET "diff?from=1&to=2"
fly 0 secrets unset shop TOKEN
expect_text "$err" '${TOKEN} in app falls back'
inside app 'echo $API' key-plain

step "a service keeps its secret while its profile is off, and no other service sees it"
fly 0 secrets set shop/db OWN=hunter2-db GONE=hunter2-gone
fly 0 deploy "$shop" --unset profile --plan
expect_text "$out" "removed service db are kept for its return"
fly 0 deploy "$shop" --unset profile
expect_text "$err" "removed service db are kept for its return"
fly 0 restart shop/app
inside app 'cat /run/secrets/password; env | grep -c -e hunter2-db -e FLYLIGHT_SE; true' hunter2-b0
app=$(replica_of app)
fly 0 secrets unset shop/db GONE
fly 0 secrets list shop
expect_text "$err" "kept for the removed service db: OWN"
fly 0 deploy "$shop" --profile db
expect_text "$err" "services.db.environment.OWN: has no effect"
inside db 'echo $OWN ${GONE-gone}' "hunter2-db gone"
expect_equal "$(replica_of app)" "$app" "the replica of the unchanged service"

step "a rename keeps the secret, and so does its rollback, which leaves the migration alone"
sed -i 's/^  db:/  postgres:/' "$shop/compose.yaml"
sed -i s/SCHEMA=1/SCHEMA=2/ "$shop/.env"
fly 0 deploy "$shop" --secret PW=hunter2-c
inside postgres 'echo $OWN' hunter2-db
expect_exit 0 flyrpc exec shop/postgres -- grep -c '' /db/runs
runs=$(cat "$out")
http POST "rollback?wait=2m" '{}'
expect_text "$out" "migrate keeps its current version"
expect_text "$out" "has the earlier value of the secret PW"
inside db 'echo $OWN $(cat /db/schema) $(grep -c "" /db/runs)' "hunter2-db 2 $runs"
inside app 'echo $SCHEMA $URL $(cat /tmp/argument) ${OWN-none}' "1 db://hunter2-c@db hunter2-c none"
fly 0 apps show shop --json

step "a migration that nothing waits for keeps its version too"
sed -i /depends_on/d "$shop/compose.yaml"
fly 0 deploy "$shop"
sed -i s/SCHEMA=2/SCHEMA=3/ "$shop/.env"
has_migrated() { flyrpc rpc call --json fly.v1.Apps/Get '{"name":"shop"}' | jq -e '.status.app.current.processes | any(.completed)' >/dev/null; }
wait_for 60 "the migration" has_migrated
fly 0 deploy "$shop"
wait_for 60 "the next migration" has_migrated
fly 0 rollback shop
inside app 'echo $SCHEMA' 2

step "the project becomes an app with two processes, and returns with its secrets"
mkdir "$tmp/plain"
printf 'app: sleep 1000\nmigrate: sleep 1000\n' >"$tmp/plain/Procfile"
fly 0 deploy "$tmp/plain" --name shop --unset compose --worker --stop-timeout 1s --env TOKEN=1 --env PW=open
expect_text "$err" "removed service postgres are kept"
expect_text "$err" "the secret PW takes precedence"
fly 0 deploy "$shop" --name shop --profile db --secret PW=hunter2-d -f compose.yaml
inside postgres 'echo $OWN' hunter2-db
inside app 'echo ${OWN-none}' none
