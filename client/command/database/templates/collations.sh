# collations.sh - rebuilds PostgreSQL's indexes if the image's C library or ICU may sort text in another order.
# Exits 3 if a mismatch remains. The recorded versions change last, so the next run repairs an interrupted one.
# shellcheck shell=sh
export PGUSER="${POSTGRES_USER:-postgres}" PGDATABASE=postgres
export PGOPTIONS='-c client_min_messages=error -c statement_timeout=0 -c lock_timeout=5min -c default_transaction_read_only=off'

# Each connection gets the server's advice to do what this script is doing.
sql() {
    { said=$(psql -XqwAt -v ON_ERROR_STOP=1 "$@" 2>&1 >&3); status=$?; } 3>&1
    [ -z "$said" ] || printf '%s\n' "$said" | sed '/^WARNING: .* version mismatch$/,/^HINT:/d' >&2
    return "$status"
}

stale='collprovider <> $$d$$ and collversion <> pg_collation_actual_version(c.oid)
    and collencoding in (-1, pg_char_to_encoding(getdatabaseencoding()))'
version=$(echo 'show server_version_num' | sql) || exit 1
if [ "${version:-0}" -ge 150000 ]; then
    default_is_stale='datcollversion is distinct from pg_database_collation_actual_version(d.oid)'
    records_default=true
else # only the named collation of the same locale has a version
    default_is_stale="exists (select from pg_collation c where $stale
        and replace(lower(collcollate), '-', '') = replace(lower(datcollate), '-', ''))"
    records_default=false
fi

repair() {
    affected=$(sql -c "select $default_is_stale or exists (select from pg_collation c join pg_depend
        on refclassid = 'pg_collation'::regclass and refobjid = c.oid where $stale)
        from pg_database d where datname = current_database()") || return
    if [ "$affected" = t ]; then
        echo "  the collation version of the database $PGDATABASE has changed: rebuilding its indexes" >&2
        printf '%s\n' "select format('reindex database %I', current_database()) \\gexec" | sql || return
    fi
    sql <<SQL
begin;
-- The server refuses to refresh a version from or to a C library without versions, such as musl.
\if $records_default
update pg_database set datcollversion = pg_database_collation_actual_version(oid)
    where datname = current_database() and (datcollversion is null) <> (pg_database_collation_actual_version(oid) is null);
\endif
select format('alter database %I refresh collation version', datname) from pg_database d
    where datname = current_database() and $records_default and $default_is_stale \gexec
select format('alter collation %s.%I refresh version', collnamespace::regnamespace, collname) from pg_collation c
    where $stale \gexec
commit;
SQL
}

# A database that allows no connections is listed only if it needs the repair, which then fails.
databases=$(echo "select datname from pg_database d
    where datname <> 'template0' and (datallowconn or $default_is_stale)" | sql) || exit 1
code=0
while IFS= read -r PGDATABASE; do
    [ -z "$PGDATABASE" ] || repair </dev/null || code=3
done <<LIST
$databases
LIST
exit "$code"
