#!/bin/bash
# Debian's PostgreSQL and MariaDB, with entrypoints that work like those of the public images. A failed first deploy, an
# upgrade with a two-minute migration, a rollback with data and a failed upgrade all end with a complete database.
# For `tests/run --long`.
#
#   tests/e2e/volumes/database_upgrades.sh [postgres] [mariadb]
# Labels: long
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/database_images.sh"

needs skopeo umoci
call_s=600
tables=20
migration_s=120
[ $# -gt 0 ] || set -- postgres mariadb

# Each image has /bin/serve [local], /bin/initialise, and /bin/sql, which reaches the server on $DB_HOST or its socket.
make_postgres() {
    local tree=$tmp/postgres.tar.root
    base_tree "$tree" /usr/bin/sleep "$postgres_bin/psql"
    cat >"$tree/bin/serve" <<'SH'
#!/bin/sh
[ -z "$1" ] && address='*' || address=
exec postgres -D /data/db -h "$address" -k /tmp
SH
    cat >"$tree/bin/initialise" <<'SH'
#!/bin/sh
echo secret >/tmp/password
initdb -D /data/db -U postgres --pwfile /tmp/password --auth scram-sha-256 &&
    echo 'host all all all scram-sha-256' >>/data/db/pg_hba.conf
SH
    cat >"$tree/bin/sql" <<'SH'
#!/bin/sh
PGPASSWORD=secret exec psql -h "${DB_HOST:-/tmp}" -U postgres -wqAtc "$1"
SH
    chmod +x "$tree"/bin/{serve,initialise,sql}
    postgres_image "$tmp/postgres.tar"
}

make_mariadb() {
    local tree=$tmp/mariadb.tar.root from
    unpack_once mariadb-server-core mariadb-client-core libmariadb3 libaio1 libnuma1 liburing2 libedit2 libncurses6
    from=$unpacked_root
    base_tree "$tree" /usr/bin/{sleep,mkdir}
    (cd "$from" && cp -r --parents -t "$tree" usr/sbin/mariadbd usr/bin/mariadb usr/share/mysql) ||
        fail "cannot copy MariaDB"
    mkdir -p "$tree/libraries"
    LD_LIBRARY_PATH=$(find "$from" -name '*.so*' -printf '%h:') ldd "$from"/usr/{sbin/mariadbd,bin/mariadb} |
        grep -oP '=> \K/\S+' | sort -u | xargs cp -L -t "$tree/libraries" || fail "cannot copy the libraries of MariaDB"
    cat >"$tree/bin/serve" <<'SH'
#!/bin/sh
exec /usr/sbin/mariadbd --no-defaults --datadir=/data/db --socket=/tmp/socket --pid-file=/tmp/pid --skip-name-resolve \
    --innodb-log-file-size=16M --innodb-buffer-pool-size=32M ${1:+--skip-networking} $OPTIONS
SH
    cat >"$tree/bin/initialise" <<'SH'
#!/bin/sh
mkdir /data/db && {
    printf '%s;\n' 'create database mysql' 'use mysql' 'set @auth_root_socket = null'
    cat /usr/share/mysql/mysql_system_tables.sql /usr/share/mysql/mysql_system_tables_data.sql
    echo 'flush privileges;'
    echo 'create database shop;'
    echo "create user shop identified by 'secret';"
    echo 'grant all on shop.* to shop;'
    echo "delete from global_priv where user = '';"
} | OPTIONS=--bootstrap serve
SH
    cat >"$tree/bin/sql" <<'SH'
#!/bin/sh
[ -n "$DB_HOST" ] && way="--host=$DB_HOST" || way=--socket=/tmp/socket
exec mariadb --no-defaults "$way" -u shop -psecret -NBe "$1" shop
SH
    chmod +x "$tree"/bin/{serve,initialise,sql}
    pack_image "$tmp/mariadb.tar" --config.env LD_LIBRARY_PATH=/libraries
}

# project APP VERSION WEB-COMMAND - the app has the name of its database
project() {
    mkdir -p "$tmp/$1"
    cp "$tmp/entrypoint" "$tmp/$1/"
    cat >"$tmp/$1/compose.yaml" <<YAML
services:
  db:
    image: $registry/$1:$2
    command: [sh, /entrypoint]
    environment: {TABLES: $tables, MIGRATION_S: $migration_s}
    healthcheck: {test: [CMD, sh, -c, "test -e /tmp/ready && sql 'select 1'"], interval: 2s, start_period: 10s}
    volumes: ["data:/data", "./entrypoint:/entrypoint:ro"]
  web:
    image: $registry/$1:1
    command: [sh, -c, "$3"]
    environment: {DB_HOST: db}
    stop_grace_period: 1s
volumes: {data: {}}
YAML
}

# It takes its first files as proof that the work is done, and uses a temporary server without TCP.
cat >"$tmp/entrypoint" <<'SH'
set -e
read -r version </version
temporarily() {
    serve local &
    until sql 'select 1' >/dev/null 2>&1; do sleep 1; done
    "$1"
    kill $! && wait
}
seed() {
    sql 'create table orders (id int primary key); create table progress (step int)'
    n=0
    while [ $((n += 1)) -le "$TABLES" ]; do sql "create table seed_$n (n int)" && sleep 0.5; done
}
migrate() {
    sql 'alter table orders add column price int'
    n=0
    while [ $((n += 1)) -le "$MIGRATION_S" ]; do sql "insert into progress values ($n)" && sleep 1; done
    sql 'update orders set price = 10'
}
damage() { sql 'drop table seed_1; delete from orders'; }
if [ ! -e "/data/version-$version" ]; then
    : >"/data/version-$version"
    case $version in
    1) initialise && temporarily seed ;;
    2) temporarily migrate ;;
    broken) temporarily damage && exit 1 ;;
    esac
fi
: >/tmp/ready
exec serve
SH

app_is() {
    flyrpc rpc call --json fly.v1.Apps/Get "{\"name\":\"$app\"}" >"$out" 2>"$err" </dev/null &&
        jq -e ".status | $1" "$out" >/dev/null
}
await_rollout() { wait_for 600 "the rollout to end" app_is '.app.rollout == null and .settled'; }
query() { flyrpc exec "$app/web" -- sql "$1" >"$out" 2>"$err" </dev/null; }
expect_query() {
    wait_for 120 "an answer of the database" query "$1"
    expect_equal "$(xargs <"$out")" "$2" "$1"
}
# expect_complete ORDERS STEPS
expect_complete() {
    expect_query "select count(*) from information_schema.tables where table_name like 'seed\\_%'" "$tables"
    expect_query 'select * from orders order by id' "$1"
    expect_query 'select count(*) from progress' "$2"
}

run_database() {
    local sleeps='sleep 100000' priced='1 10 2 10'
    app=$1
    [ "$app" = mariadb ] || priced='1|10 2|10'
    "make_$app"
    push_versions "$tmp/$app.tar" "$app" 1 2 broken

    step "$app: a failed first deploy"
    project "$app" 1 'sleep 3; exit 1'
    expect_exit 1 flyrpc deploy "$tmp/$app"
    expect_text "$err" "failed: web:"
    await_rollout
    project "$app" 1 "$sleeps"
    expect_exit 0 flyrpc deploy "$tmp/$app"
    expect_complete "" 0
    expect_query 'insert into orders values (1), (2)' ""

    step "$app: an upgrade with a migration of $migration_s s"
    project "$app" 2 "$sleeps"
    expect_exit 75 flyrpc deploy "$tmp/$app"
    await_rollout
    expect_json '.status.app.history[0].note | test("took a snapshot")'
    expect_complete "$priced" "$migration_s"
    expect_query 'insert into orders values (3, 30)' ""

    step "$app: a rollback with data"
    expect_exit 0 flyrpc rollback "$app" --with-data
    expect_complete "1 2" 0

    step "$app: an upgrade that damages the data and fails"
    project "$app" broken "$sleeps"
    expect_exit 1 flyrpc deploy "$tmp/$app"
    expect_text "$err" "the cluster restored volume ${app}_data"
    expect_complete "1 2" 0

    step "$app: the newer data has survived in the trash"
    expect_exit 0 flyrpc rollback "$app" 2 --with-data
    expect_query 'select price from orders order by id' "10 10 30"
    expect_exit 0 flyrpc apps destroy "$app"
}

cluster_init a --region SIN
start_member a --host
use_edges regions,launch,run,read,destroy,exec a
start_registry
for database; do run_database "$database"; done
stop_node a
