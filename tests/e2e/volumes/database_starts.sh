#!/bin/bash
# PostgreSQL in a Compose project. Neither another service's failure nor the timeout stops a start that writes to its
# volume, a failed upgrade says what it may have done, and the database stops after the service that uses it.
# Labels: slow cost=100 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/database_images.sh"
. "$root/tests/unpacked.sh"

needs skopeo umoci
call_s=$((3 * call_s))
shop=$tmp/shop
timeout=$((15 * ${FLY_SLOW:-1}))s

# project VERSION APP-COMMAND [DB-KEY] [APP-KEY]
project() {
    cat >"$shop/compose.yaml" <<YAML
services:
  db:
    image: $registry/postgres:$1
    command: [sh, /db.sh]
    environment: {POSTGRES_PASSWORD: secret}
    volumes: ["data:/data", "./db.sh:/db.sh:ro"]
    ${3:-}
  app:
    image: $registry/tools:1
    command: $2
    environment: {PGHOST: db, PGUSER: postgres, PGPASSWORD: secret}
    depends_on: [db]
    volumes: ["./app.sh:/app.sh:ro"]
    ${4:-}
volumes: {data: {}}
YAML
}
app_is() {
    flyrpc rpc call --json fly.v1.Apps/Get '{"name":"shop"}' >"$out" 2>"$err" </dev/null &&
        jq -e ".status | $1" "$out" >/dev/null
}
finish_migration() {
    app_is '.app.rollout.writer == "db"' || fail "the rollout does not wait for the database"
    expect_exit 0 flyrpc exec "$(json_get '.status.replicas[] | select(.process == "db") | .vm.id')" -- \
        sh -c ': >/tmp/finish'
    wait_for 90 "the rollout to end" app_is '.app.rollout == null and .settled'
}
has_events() {
    flyrpc exec shop/app -- psql -wAtc "select string_agg(what, ' ' order by id) from events" >"$out" 2>"$err" \
        </dev/null && [ "$(cat "$out")" = "$1" ]
}
expect_events() { wait_for 60 "the events '$1'" has_events "$1"; }

step "a host, a registry and the images"
cluster_init a --region SIN
start_member a --host
use_edges regions,launch,run,read,destroy,exec a
start_registry
mkdir "$shop"
postgres_image "$tmp/postgres.tar"
base_tree "$tmp/tools.tar.root" /usr/bin/sleep "$postgres_bin/psql"
pack_image "$tmp/tools.tar"
push_versions "$tmp/tools.tar" tools 1
push_versions "$tmp/postgres.tar" postgres 1 2 broken

# Like the public images, it records its version first. It then writes until the test lets it finish.
cat >"$shop/db.sh" <<'SH'
set -e
sql() { echo "$1" | postgres --single -D /data/pg postgres >/dev/null 2>&1; }
read -r version </version
[ "$version" != broken ] || exit 1
if [ ! -e "/data/version-$version" ]; then
    : >"/data/version-$version"
    if [ ! -e /data/pg ]; then
        echo "$POSTGRES_PASSWORD" >/tmp/password
        initdb -D /data/pg -U postgres --pwfile /tmp/password --auth scram-sha-256 --no-sync
        echo 'host all all all scram-sha-256' >>/data/pg/pg_hba.conf
        sql 'create table events (id serial, what text); create table filler (n int)'
    fi
    until [ -e /tmp/finish ]; do sql 'insert into filler values (1); select pg_sleep(1)'; done
    sql "insert into events (what) values ('migrated-$version')"
fi
exec postgres -D /data/pg -h '*' -k /tmp
SH
cat >"$shop/app.sh" <<'SH'
trap 'sleep 1; psql -wc "insert into events (what) values (\$\$saved\$\$)"; exit' TERM
sleep 100000 &
wait
SH

step "a failed first deploy lets the database finish"
# Without a check, a crash that is a second late goes live.
project 1 '[sh, -c, "echo a setting is missing; exit 1"]' "" 'healthcheck: {test: [CMD, sh, -c, "exit 1"]}'
expect_exit 1 flyrpc deploy "$shop" --timeout "$timeout"
expect_text "$err" "a setting is missing"
expect_text "$err" "db is still writing to its volume"
finish_migration
expect_json '.status | .state == "destroyed" and (.app.history[0].warning // "") == ""'
project 1 '[sh, /app.sh]'
expect_exit 0 flyrpc deploy "$shop"
expect_events migrated-1

step "a migration outlasts the timeout"
check='healthcheck: {test: [CMD, sh, -c, "test -e /tmp/.s.PGSQL.5432"], interval: 1s}'
project 2 '[sh, /app.sh]' "$check"
expect_exit 75 flyrpc deploy "$shop" --timeout "$timeout"
expect_text "$err" "db is still writing to its volume"
finish_migration
expect_json '.status.app.current.number == 2'
expect_events "migrated-1 migrated-2"

step "a failed upgrade says what became of the data"
project broken '[sh, /app.sh]' "$check"
expect_exit 1 flyrpc deploy "$shop"
# A busy host skips the snapshot, which would take too long.
outcome=$(grep -oE "restored volume shop_data|may have changed the data of db \(volume shop_data\)" "$err") ||
    fail "the deploy says nothing about the data"
expect_exit 0 flyrpc apps show shop
expect_text "$out" "$outcome"
expect_events "migrated-1 migrated-2"

step "the database stops last"
expect_exit 0 flyrpc stop shop --wait
expect_exit 0 flyrpc start shop --wait
expect_events "migrated-1 migrated-2 saved"
expect_exit 0 flyrpc apps destroy shop
project 2 '[sh, /app.sh]' "$check"
expect_exit 0 flyrpc deploy "$shop"
expect_events "migrated-1 migrated-2 saved saved"
expect_exit 0 flyrpc apps destroy shop
stop_node a
