#!/bin/bash
# What the database commands do with a real PostgreSQL: TLS for four drivers, collations after an update, the checks
# before an upgrade, and its rollback. One server stands in for all versions; postgres_upgrade.sh has two.
# Labels: long
# shellcheck disable=SC2016,SC2154
. "$(dirname "$0")/../lib/isolated.sh"
"$(dirname "$0")/../../runner/fetch" debs postgresql-client-15 >&2
run_isolated "unpacked drivers" "" "$@"
. "$(dirname "$0")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/servers.sh"
needs "$postgres_bin/psql" node cc

new=$postgres_version
old=$((new - 1))
sql() { expect_exit 0 fly exec db/postgres -- psql -qAtc "$1"; }
expect_sql() {
    sql "$1"
    expect_equal "$(cat "$out")" "$2" "$1"
}
signs_in() { fly exec api -- sh -c "$postgres_bin/psql -w \"\$DATABASE_URL?sslmode=require\" -c 'select 1'" >"$out" 2>"$err" </dev/null; }
# upgrade_is_refused TEXT [VERSION] - and the server keeps running
upgrade_is_refused() {
    local started
    sql 'select pg_postmaster_start_time()'
    started=$(cat "$out")
    expect_exit 1 fly database upgrade db --to "${2:-$new}"
    expect_text "$err" "$1"
    expect_sql 'select pg_postmaster_start_time()' "$started"
}

step "an image, and two with a C library that sorts backwards"
stack_hosts_up 1
postgres_tree_from_debian
unpack_into "$tree" postgresql-client-15
image_add /usr/bin/truncate
mkdir -p "$tree/usr/lib/locale" "$tmp/api"
cp -r /usr/lib/locale/C.utf8 "$tree/usr/lib/locale/en_US.utf8"
printf '#!/bin/sh\nLANG=en_US.utf8 exec %s/initdb "$@"\n' "$postgres_bin" >"$tree/usr/local/bin/initdb"
chmod +x "$tree/usr/local/bin/initdb"
extension=$tree/usr/share/postgresql/$postgres_version/extension/series
echo "default_version = '1'" >"$extension.control"
echo 'create function series_pre_restore() returns bool return true;' >"$extension--1.sql" # as TimescaleDB has one
push_postgres_tree "postgres:$old.1" "$postgres_bin"
cc -shared -fPIC -x c -o "$tree/usr/lib/backwards.so" - <<'C' || fail "cannot compile the library"
#include <string.h>
const char *gnu_get_libc_version(void) { return "2.99"; }
int strcoll(const char *a, const char *b) { return strcmp(b, a); }
C
echo /usr/lib/backwards.so >"$tree/etc/ld.so.preload"
push_postgres_tree "postgres:$old.2" "$postgres_bin"
rm "$tree/usr/share/postgresql/$postgres_version/extension/citext.control"
push_postgres_tree "postgres:$new" "$postgres_bin" /var/lib/postgresql # as in the official images from 18 on
echo 'worker: exec sleep 10000' >"$tmp/api/Procfile"
stack_deploy "$tmp/api" --stop-timeout 1s
expect_exit 0 fly add postgres --to api --name db --image "postgres:$old.1"
refuse_text "$err" "may not offer TLS"
wait_for 60 "a connection with TLS" signs_in

step "libpq, SQLAlchemy with asyncpg, node-postgres and lib/pq connect with the URL as it is"
unpack_into "$tmp/drivers" python3-{asyncpg,sqlalchemy,greenlet,typing-extensions} node-{pg,split2,xtend} \
    prometheus-postgres-exporter
expect_exit 0 fly add postgres --name db --print-url
refuse_text "$out" "?"
url=$(sed s/db.internal/127.0.0.1/ "$out")
in_background "$tmp/proxy" proxy db 5432
wait_for 60 "the proxy" grep -qs forwarding "$tmp/proxy"
expect_exit 0 at "$laptop" "$postgres_bin/psql" -w "$url" -c 'select 1'
expect_exit 0 at "$laptop" env PYTHONPATH="$tmp/drivers/usr/lib/python3/dist-packages" /usr/bin/python3 -c '
import asyncio, sys
from sqlalchemy.ext.asyncio import create_async_engine
async def main():
    async with create_async_engine(sys.argv[1]).connect() as connection:
        await connection.exec_driver_sql("select 1")
asyncio.run(main())' "${url/postgresql:/postgresql+asyncpg:}"
expect_exit 0 at "$laptop" env NODE_PATH="$tmp/drivers/usr/share/nodejs" node -e '
const pool = new (require("pg").Pool)({ connectionString: process.argv[1] })
pool.query("select 1").then(() => pool.end())' "$url"
# The exporter uses lib/pq.
expect_exit 0 at "$laptop" env DATA_SOURCE_NAME="$url" sh -c '"$0" --web.listen-address 127.0.0.1:9187 &
    curl -s --retry 20 --retry-delay 1 --retry-connrefused http://127.0.0.1:9187/metrics; kill $!' \
    "$tmp/drivers/usr/bin/prometheus-postgres-exporter"
expect_text "$out" "pg_up 1"
kill "$client"

step "an update rebuilds the indexes, and shows the server's error where it cannot"
sql "create table words (word text primary key); insert into words select md5(n::text) from generate_series(1, 999) n"
sql 'create database closed allow_connections false'
expect_exit 1 fly database update db --to "$old.2"
expect_text "$err" 'database "closed" is not currently accepting connections'
expect_text "$err" "collation mismatch"
expect_sql "select count(*) from words where word = md5('1') and 'b' < 'a'::text" 1
sql 'alter database closed allow_connections true'
sql "update pg_database set datcollversion = null where datname = 'postgres'" # as under musl
expect_exit 0 fly database update db
expect_text "$err" "the database closed has changed"
expect_text "$err" "the database postgres has changed"
refuse_text "$err" "collation mismatch"
refuse_text "$err" "the database app has changed"
sql 'create database reports'
refuse_text "$err" mismatch

step "an upgrade stops nothing if an extension needs its own restore steps"
expect_exit 0 fly exec db -- psql -d reports -c 'create extension series'
upgrade_is_refused "the extension series in the database reports needs its own restore steps"
expect_exit 0 fly exec db -- psql -d reports -c 'drop extension series'

step "an upgrade stops nothing if the image, the space, an extension or a file is missing"
upgrade_is_refused "postgres:99 cannot be fetched" 99
expect_exit 0 fly exec db -- sh -c 'truncate -s 15T $PGDATA/base/1/large'
upgrade_is_refused "MB left for volumes"
expect_exit 0 fly exec db -- sh -c 'rm $PGDATA/base/1/large'
sql 'create extension citext'
upgrade_is_refused 'ERROR:  extension "citext" is not available'
sql 'drop extension citext'
sql 'create table damaged as select 1'
sql checkpoint
sql "select pg_relation_filepath('damaged')"
expect_exit 0 fly exec db -- sh -c 'rm "$PGDATA/$0"' "$(cat "$out")"
upgrade_is_refused 'ERROR:  could not open file'
sql 'drop table damaged'

step "rows that cannot be restored show the server's error"
sql 'create function one() returns int return 1;
    create function checks(n int) returns bool language plpgsql as $$ begin return n = one(); end $$;
    create table checked (n int check (checks(n))); insert into checked values (1)'
expect_exit 1 fly database upgrade db --to "$new"
expect_text "$err" "ERROR:  function one() does not exist"
expect_text "$err" "the old version runs again"
sql 'drop table checked'

step "an upgrade keeps TLS, and ignores a database's statement timeout"
sql "alter database reports set statement_timeout = 1"
expect_exit 0 fly database upgrade db --to "$new"
refuse_text "$err" "could not run"
wait_for 60 "a connection with TLS" signs_in

step "neither an upgraded nor a new database gets a volume for its data's parent directory"
expect_exit 0 fly add postgres --name fresh --image "postgres:$new" --print-url
expect_exit 0 fly volume list --json
expect_json "map(.name) | sort == [\"db_data-pg$new\", \"fresh_data\"]"

step "a rollback skips the temporary release, takes nothing from the trash, and keeps the newer password"
expect_exit 0 fly releases db
expect_exit 64 fly rollback db "$(awk '/temporary/ { print $1 }' "$out")"
expect_text "$err" "temporary step"
expect_exit 0 fly database password db
sql 'delete from words'
expect_exit 64 fly rollback db
expect_text "$err" "flyrpc trash restore db_data"
expect_exit 0 fly trash restore db_data
expect_exit 0 fly rollback db
expect_sql 'select count(*) from words' 999
wait_for 60 "a connection with the newer password" signs_in
