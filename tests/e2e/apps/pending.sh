#!/bin/bash
# An app without a release has an owner, holds its name, and is shared, destroyed and restored like any other.
# Labels: slow
# shellcheck disable=SC2016,SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/database_images.sh"

needs skopeo umoci curl restic
call_s=$((3 * call_s))
dash_s=$call_s
scopes=regions,launch,run,read,destroy,exec

cluster_init a --region SIN
free_port
dash_url=http://127.0.0.1:$port
start_member a --host --http "127.0.0.1:$port"
use_edges "$scopes" a
stand_in_postgres
bob_token=$(flyrpc token create --state "$tmp/a/state" --subject bob --scope "$scopes")
admin_token=$(flyrpc token create --state "$tmp/a/state" --subject boss --scope "$scopes,admin")
bob() { FLYRPC_TOKEN=$bob_token "$@"; }
admin() { FLYRPC_TOKEN=$admin_token "$@"; }
# lists NAMES [OPTION]
lists() { expect_exit 0 flyrpc apps --json "${@:2}" && expect_equal "$(json_get 'map(.name) | join(" ")')" "$1" "the apps"; }
mkdir "$tmp/shop"
echo 'worker: echo "lacks $((6 * 7))"; test -n "$DATABASE_URL" && exec sleep 1000' >"$tmp/shop/Procfile"

step "a created app is listed, and takes values and a database"
expect_exit 1 flyrpc secrets set shop KEY=one
expect_text "$err" "flyrpc apps create"
expect_exit 0 flyrpc apps create shop --json
expect_json '.state == "pending" and .created'
expect_exit 64 flyrpc apps create shop
dash GET /v1/apps/shop/config
http_is 200
expect_exit 0 flyrpc secrets set shop KEY=one
expect_exit 0 flyrpc add postgres --to shop --name db --image "$image"
lists "db shop"
expect_json '.[1].databases == ["db"]'
for command in status ps logs history; do expect_exit 0 flyrpc "$command" shop; done
for command in stop start restart; do
    expect_exit 1 flyrpc "$command" shop
    expect_text "$err" "has no release yet"
done
dash GET /v1/apps/shop/config
expect_json '.links == ["db"] and (tojson | contains("KEY") and (contains("\"one\"") | not))'

step "it holds its name"
bob expect_exit 64 flyrpc apps create shop
bob expect_exit 64 flyrpc deploy "$tmp/shop"
bob expect_exit 64 flyrpc secrets list shop
bob expect_exit 64 flyrpc launch --region SIN --cores 1 --memory 64MB --name shop -- sleep 100
bob dash GET /v1/apps/shop/config
http_is 403
admin expect_exit 64 flyrpc deploy "$tmp/shop"

step "a collaborator changes its values, but opens nothing"
expect_exit 0 flyrpc apps share shop bob
bob expect_exit 0 flyrpc env set shop MODE=two
bob expect_exit 77 flyrpc deploy "$tmp/shop" --name shop --open
bob expect_exit 77 flyrpc apps destroy shop

step "the trash and a backup bring it back"
expect_exit 0 flyrpc apps destroy shop --json
entry=$(json_get .trash_id)
lists db --all
bob expect_exit 64 flyrpc apps create shop
expect_exit 0 flyrpc trash restore "$entry"
lists "db shop"
python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/backups" hush-restic
RESTIC_PASSWORD=hush-restic admin expect_exit 0 flyrpc backup setup "$tmp/backups"
is_idle() { admin run flyrpc backup status --json && jq -e '.running_on | not' "$out" >/dev/null; }
wait_for 120 "the first backup" is_idle
admin expect_exit 0 flyrpc backup now
expect_exit 0 flyrpc apps destroy shop --purge --with-databases
lists "" --all
admin expect_exit 0 flyrpc backup restore --app shop --with-databases --yes
lists "db shop"
bob expect_exit 0 flyrpc deploy "$tmp/shop" --name shop --min-uptime 1s
expect_exit 0 flyrpc exec shop -- sh -c 'echo $KEY $MODE'
expect_text "$out" "one two"
admin expect_exit 1 flyrpc backup restore --app shop --yes
expect_text "$err" "had no release at the time"
expect_exit 0 flyrpc apps destroy shop --purge --with-databases

step "a failed first deploy has a history and a log, but holds no name"
bob expect_exit 1 flyrpc deploy "$tmp/shop" --name draft
bob lists ""
expect_text "$err" "without a release: draft"
bob lists draft --all
lists "" --all
bob expect_exit 1 flyrpc status draft
bob dash GET /v1/apps/draft
http_is 404
bob dash GET '/v1/apps/draft?all=true'
expect_json '.history[0].type == "app_failed" and (.holds_name | not)'
has_log() { bob dash GET /v1/apps/draft/logs && grep -q "lacks 42" "$out"; }
wait_for 30 "the log" has_log
dash PUT '/v1/apps/draft?wait=1m'
http_is 200

step "an admin sees and removes such apps, also those of a removed user"
admin expect_exit 0 flyrpc users remove bob
expect_text "$err" "flyrpc apps destroy draft --owner bob"
admin lists "draft draft" --all
admin expect_exit 0 flyrpc apps destroy draft --owner bob
lists draft
admin dash DELETE '/v1/apps/draft?wait=1m'
http_is 200
admin lists "" --all

step "for other users, saved values change no exit code and no database's JSON"
expect_exit 1 flyrpc deploy "$tmp/shop" --name later
expect_exit 0 flyrpc add postgres --to later --name later-db --image "$image"
lists later-db
expect_json '.[0].database_of == null'
eve_token=$(flyrpc token create --state "$tmp/a/state" --subject eve --scope "$scopes")
for words in "env list later" "secrets set later A=b" "apps destroy later" "apps share later" "apps share later eve" \
    "add postgres --to later" "scale later 2" "rollback later" "status later" "logs later"; do
    # shellcheck disable=SC2086
    FLYRPC_TOKEN=$eve_token expect_exit 1 flyrpc $words
done
# A caller that does not set with_pending gets the answers for a destroyed app.
for owner in "" eve; do
    FLYRPC_TOKEN=$eve_token expect_exit 0 flyrpc rpc call --json fly.v1.Apps/Get "{\"name\": \"later\", \"owner\": \"$owner\"}"
    expect_json '.status.app.owner == "eve" and (tojson | contains("belongs to") | not)'
done
expect_exit 0 flyrpc rpc call --json fly.v1.Apps/Get '{"name": "later"}'
expect_json '.status.state == "destroyed"'
expect_exit 0 flyrpc apps destroy later --purge --with-databases
lists "" --all

step "a destroyed app hides no service"
mkdir "$tmp/blog"
echo "services: {draft: {image: '$image'}}" >"$tmp/blog/compose.yaml"
cd "$tmp/blog" || exit
expect_exit 0 flyrpc deploy --min-uptime 1s
expect_exit 0 flyrpc exec draft -- cat /version
expect_exit 0 flyrpc apps destroy blog
