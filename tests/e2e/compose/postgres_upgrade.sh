#!/bin/bash
# `flyrpc database upgrade` moves Debian's PostgreSQL to conda-forge's, while an app inserts rows. The upgrade is
# interrupted at each step, and no acknowledged row is lost.
# Labels: long
# shellcheck disable=SC2016,SC2154
. "$(dirname "$0")/../lib/isolated.sh"
"$(dirname "$0")/../../runner/fetch" debs postgresql-client-15 >&2
run_isolated unpacked postgresql "$@"
. "$(dirname "$0")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/servers.sh"

conda=$(realpath -m "$root/build/conda/postgresql") # its programs know only this path
needs "$postgres_bin/psql" "$conda/bin/postgres"
old=$postgres_version
new=$("$conda/bin/postgres" -V | grep -oP ' \K\d+')
[ "$new" -gt "$old" ] || skip "conda-forge has no newer PostgreSQL than Debian"

# add_hold PROGRAM PATH - the program waits while the old volume's file `hold` names it, except in the trial
add_hold() {
    cat >"$tree/usr/local/bin/$1" <<SH
#!/bin/sh
if [ "\$(cat /old/hold 2>/dev/null)" = $1 ] && [ -e /upgrade/started ]; then
    echo "holding $1" >/tmp/holds
    until [ -e /upgrade/go ]; do sleep 1; done
    [ ! -s /upgrade/go ] || exit 1
fi
exec $2 "\$@"
SH
    chmod +x "$tree/usr/local/bin/$1"
}

push_images() {
    local program
    postgres_tree_from_debian
    unpack_into "$tree" postgresql-client-15 # pg_dump must be as new as its server
    add_hold cp /usr/bin/cp
    add_hold pg_dumpall "$postgres_bin/pg_dumpall"
    push_postgres_tree "postgres:$old-test" "$postgres_bin"
    image_begin newer
    image_add "$conda"/bin/{postgres,initdb,psql,pg_isready,vacuumdb} \
        "$conda"/lib/{plpgsql,dict_snowball}.so "$conda"/share/{extension,timezonesets,tsearch_data,zoneinfo} \
        "$conda"/share/*.{sql,bki,sample,txt}
    ldd "$conda"/bin/{postgres,psql} | grep -oP "=> \K$conda/\S+" | xargs realpath -s | sort -u |
        xargs cp -L -t "$tree$conda/lib"
    for program in initdb vacuumdb; do add_hold "$program" "$conda/bin/$program"; done
    push_postgres_tree "postgres:$new-test" "$conda/bin" /var/lib/postgresql # as in the official images from 18 on
}

sql() { fly exec db/postgres -- psql -qAtc "$1" 2>"$err" </dev/null; }
runs_version() { stack_runs db && [ "$(sql 'select current_setting($$server_version_num$$)::int / 10000')" = "$1" ]; }
acknowledged() { fly exec api -- cat /log/rows 2>"$err" </dev/null; }
writes_after() { [ "$(acknowledged | wc -l)" -gt "$1" ]; }

# expect_whole VERSION - that version takes new rows, and has every row that any version has acknowledged
expect_whole() {
    wait_for 400 "PostgreSQL $1" runs_version "$1"
    wait_for 120 "a new row" writes_after "$(acknowledged | wc -l)"
    acknowledged | sort >"$tmp/wanted"
    sql 'select id from orders' | sort >"$tmp/found"
    expect_equal "$(comm -23 "$tmp/wanted" "$tmp/found" | xargs)" "" "the lost rows"
    [ -s "$tmp/wanted" ] || fail "the app has stored nothing"
}

upgrade_until() {
    in_background "$tmp/upgrade" database upgrade db --to "$new"
    wait_for 600 "$1" "${@:2}"
}
says() { grep -qsF "$1" "$tmp/upgrade" || ! kill -0 "$client" 2>/dev/null; }
# Sets `replica` to the one in which a program waits.
holds() {
    for replica in $(stack_ids db upgrade) $(stack_ids db postgres); do
        ! fly exec "$replica" -- cat /tmp/holds >/dev/null 2>/dev/null </dev/null || return 0
    done
    return 1
}
upgrade_until_hold() {
    expect_exit 0 fly exec db -- sh -c "echo $1 >\$PGDATA/hold && chmod 644 \$PGDATA/hold"
    upgrade_until "the upgrade to reach $1" holds
}
kill_client() {
    kill -KILL -- "-$client" 2>/dev/null
    wait "$client"
}
expect_client_fails() {
    ! wait "$client" || fail "the upgrade has succeeded"
    expect_text "$tmp/upgrade" "$1"
}

step "a database with several roles and databases, and an app that keeps inserting rows"
stack_hosts_up 1
push_images
mkdir "$tmp/api"
echo 'worker: exec sh insert.sh' >"$tmp/api/Procfile"
cat >"$tmp/api/insert.sh" <<SH
while sleep 0.3; do
    id=\$(date +%s%N)
    PGCONNECT_TIMEOUT=5 $postgres_bin/psql "\$DATABASE_URL" -qc "insert into orders values (\$id)" && echo \$id >>/log/rows
done 2>/dev/null
SH
stack_deploy "$tmp/api" --stop-timeout 1s --volume log:/log
expect_exit 0 fly add postgres --to api --name db --image "postgres:$old-test"
for statement in 'create table orders (id bigint primary key)' 'create role reader' 'grant select on orders to reader' \
    'create database "second one"' "create table notes as select 'CREATE ROLE app;' as text" \
    "alter system set work_mem = '7MB'" 'create database closed allow_connections false'; do
    sql "$statement" || fail "cannot run: $statement"
done
expect_whole "$old"
mkdir "$tmp/stale"
fly add postgres --print-compose --name db >"$tmp/stale/compose.yaml"

step "an update does not change the major version"
expect_exit 1 fly database update db --to "$new"
expect_text "$err" "flyrpc databases upgrade db --to $new"

step "Ctrl-C while the old files are copied"
upgrade_until_hold cp
kill -INT "$client"
expect_client_fails "the upgrade was interrupted"
expect_whole "$old"

step "the host loses power while the new cluster is created"
upgrade_until_hold initdb
power_off 1
kill_client
power_on 1
expect_whole "$old"

step "the dump fails"
upgrade_until_hold pg_dumpall
expect_exit 0 fly exec "$replica" -- sh -c 'echo fail >/upgrade/go'
expect_client_fails "the old version runs again"
expect_text "$tmp/upgrade" "the dump has failed"
expect_whole "$old"

step "another user cancels the rollout"
upgrade_until_hold initdb
expect_exit 0 fly rollback db --detach
expect_client_fails "the old version runs again"
expect_whole "$old"

step "flyrpc is killed just before the copy is complete"
upgrade_until_hold vacuumdb
kill_client
expect_exit 0 fly exec "$replica" -- touch /upgrade/go
expect_whole "$old"

step "flyrpc is killed between the two releases, and the new version serves without it, also after a power cut"
upgrade_until_hold vacuumdb
kill_client
expect_exit 0 fly exec "$replica" -- touch /upgrade/go
# This is the last thing that flyrpc does before the second release.
confirms() { fly exec "$replica" -- sh /flylight-upgrade.sh follow >/dev/null 2>&1 </dev/null; }
wait_for 120 "the complete copy" confirms
expect_whole "$new"
stack_is db '.app.current.processes | length == 2' || fail "the second release has started"
power_off 1
power_on 1
expect_whole "$new"
expect_exit 1 fly database password db
expect_text "$err" "flyrpc databases upgrade db --to $new"

step "the second release is cancelled, and the new version keeps serving"
upgrade_until "the second release" stack_is db '.app.rollout != null'
kill -INT "$client"
wait "$client"
expect_whole "$new"

step "flyrpc is killed before the old volume is removed"
upgrade_until "the removal" says "removing the volume db_data"
kill_client
expect_exit 0 fly database upgrade db --to "$new" --json
expect_json ".version == $new and .volume == \"db_data-pg$new\""
expect_whole "$new"
expect_equal "$(sql "select (select text from notes), has_table_privilege('reader', 'orders', 'select'),
    current_setting('work_mem'), (select count(*) from pg_database where datname = 'second one')")" \
    "CREATE ROLE app;|t|7MB|1" "the other contents"
expect_equal "$(sql "select datallowconn from pg_database where datname = 'closed'")" f "the closed database"
expect_exit 0 fly volume list --json
expect_json "map(.name | select(startswith(\"db_data\"))) == [\"db_data-pg$new\"]"

step "neither the old file nor a rollback starts an empty database"
expect_exit 64 fly deploy "$tmp/stale" --name db
expect_text "$err" "would start empty"
expect_exit 64 fly rollback db
expect_text "$err" "would start empty"
expect_exit 1 fly database update db --to "$old"
expect_whole "$new"

step "the old volume returns from the trash, with the old version"
expect_exit 0 fly trash list --json
expect_exit 0 fly trash restore "$(json_get '.[] | select(.name == "db_data" and .kind == "volume") | .id')"
stack_deploy "$tmp/stale" --name db
expect_text "$err" "all later rows stay behind in 'db_data-pg$new'"
wait_for 120 "the old version" runs_version "$old"
expect_equal "$(sql 'select text from notes')" "CREATE ROLE app;" "the old data"
