# tls.sh - makes PostgreSQL offer TLS, unless a user has configured `ssl`. $pem has a key and its certificate.
#
# The server itself writes the file, because it accepts only a key that it owns. The file and the settings are in the
# data directory, so every copy of the volume has both. The include is optional, because the major upgrade of flyrpc 0.15
# copies postgresql.conf without these files.
# shellcheck shell=sh disable=SC2154
export PGUSER="${POSTGRES_USER:-postgres}" PGDATABASE=postgres PGPASSWORD="${POSTGRES_PASSWORD:-}"
sql() { psql -XqwAt -v ON_ERROR_STOP=1 -v VERBOSITY=terse "$@"; }

source=$(echo "select source from pg_settings where name = 'ssl'" | sql) || exit
[ "$source" = default ] || exit 0
sql <<SQL || exit
set log_statement = none; set log_min_duration_statement = -1; set log_min_error_statement = panic;
copy (select unnest(string_to_array('$pem', chr(10))))
    to program 'umask 077 && cat >flylight-tls.pem && sync flylight-tls.pem';
copy (values ('ssl = on'), ('ssl_cert_file = ''flylight-tls.pem'''), ('ssl_key_file = ''flylight-tls.pem'''))
    to program 'cat >flylight-tls.conf && sync flylight-tls.conf';
copy (select unnest(array['', 'include_if_exists = ''flylight-tls.conf'''])
    where strpos(pg_read_file('postgresql.conf'), 'flylight-tls.conf') = 0)
    to program 'cat >>postgresql.conf && sync postgresql.conf';
select pg_reload_conf();
SQL
for pause in 0.1 0.4 1 2 4 8; do
    error=$(sql -d 'host=127.0.0.1 sslmode=require' -c 'select 1' 2>&1) && exit
    sleep "$pause"
done
echo "$error" >&2
# A server that cannot load its certificate would not start again.
sql -c "copy (select where false) to program ': >flylight-tls.conf'" -c 'select pg_reload_conf()'
exit 1
