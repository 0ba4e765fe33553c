#!/bin/bash
# `flyrpc database update` and `password`, with stand-ins for the servers. add.sh and postgres_upgrade.sh have real ones.
# Labels: slow no-asan
# shellcheck disable=SC2016,SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/database_images.sh"

needs skopeo umoci
call_s=$((3 * call_s))
scopes=regions,launch,run,read,destroy,exec

# push TAG VERSION - its psql appends the statements to a file in the volume, and fails while /tmp/broken exists
push() {
    echo "$2" >"$tmp/version"
    expect_exit 0 umoci insert --image "$tmp/db.tar.oci:latest" --tag next "$tmp/version" /version
    expect_exit 0 umoci config --image "$tmp/db.tar.oci:next" --config.user 0 --config.env "PG_VERSION=$2-1" \
        --config.cmd sh --config.cmd -c --config.cmd 'trap exit TERM; sleep 100000 & wait'
    expect_exit 0 skopeo copy -q --dest-tls-verify=false "oci:$tmp/db.tar.oci:next" "docker://$registry/vector:$1"
}
expect_output() {
    expect_exit 0 flyrpc exec "$2" -- sh -c "$3"
    expect_equal "$(cat "$out")" "$1" "$3 in $2"
}
# refuses TEXT ARGUMENT... - of `flyrpc database`
refuses() {
    expect_exit 1 flyrpc database "${@:2}"
    expect_text "$err" "$1"
}
url_of_db() { flyrpc add postgres --name db --print-url 2>/dev/null; }

step "a database with another image, and an app"
cluster_init a --region SIN
start_member a --host
use_edges "$scopes" a
start_registry
mkdir -p "$tmp/db.tar.root/bin" "$tmp/api"
echo '#!/bin/sh' >"$tmp/db.tar.root/bin/pg_isready"
printf '#!/bin/sh\n[ ! -e /tmp/broken ] && cat >>$PGDATA/statements\n' >"$tmp/db.tar.root/bin/psql"
chmod +x "$tmp"/db.tar.root/bin/*
busybox_image "$tmp/db.tar"
push pg17 17.2
echo 'worker: exec sleep 1000' >"$tmp/api/Procfile"
expect_exit 0 flyrpc deploy "$tmp/api" --stop-timeout 1s
expect_exit 0 flyrpc add postgres --to api --name db --image "$registry/vector:pg17"
refuse_text "$err" "flyrpc scale:"
expect_exit 0 flyrpc databases --json
expect_json 'map([.name, .database_kind, .database_of]) == [["db", "postgres", "api"]]'
expect_exit 0 flyrpc databases
grep -qE '^db +postgres +api ' "$out" || fail "the table lacks the database"
first=$(url_of_db)
[[ $first == */app ]] || fail "the URL has a query"
expect_output "$first" api 'echo $DATABASE_URL'
expect_exit 0 flyrpc add postgres --print-compose --name db
expect_text "$out" "image: $registry/vector:pg17"

step "an update follows the tag forwards only, and keeps the variant"
push pg17 17.1
refuses "the older version 17.1" update db
refuses "another variant" update db --image postgres:17
refuses "flyrpc databases upgrade db --to 18" update db --to 18
refuses "is not a database" update api
push pg17 17.3
expect_exit 0 flyrpc database update db --require-snapshot
expect_text "$err" "took a snapshot of volume db_data"
expect_output 17.3 db 'cat /version'
push pg17.4 17.4
expect_exit 0 flyrpc database update db --to 17.4
expect_output 17.4 db 'cat /version'

step "a URL with the user's own query stays"
expect_exit 0 flyrpc secrets set api "DATABASE_URL=$first?connect_timeout=9" "DB_PASSWORD=$(sed -E 's,.*:(\w+)@.*,\1,' <<<"$first")"
expect_exit 0 flyrpc add postgres --to api --name db --json
expect_json '.started == 0'

step "a password changes only for the owner, and only if the server can take it"
expect_exit 0 flyrpc exec db -- sh -c ': >/tmp/broken'
refuses "nothing was changed" password db
refuses "cannot ask db whether its image sorts text differently" update db
expect_equal "$(url_of_db)" "$first" "the URL"
expect_exit 0 flyrpc apps share db bob
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/a/state" --subject bob --scope "$scopes") \
    expect_exit 77 flyrpc database password db
expect_exit 0 flyrpc exec db -- busybox rm /tmp/broken
expect_exit 0 flyrpc volume snapshot db_data

step "a change that is killed before it reaches the app is repaired by the next one"
flyrpc database password db >"$tmp/killed" 2>&1 </dev/null &
client=$!
has_new_url() { [ "$(url_of_db)" != "$first" ]; }
wait_for 120 "the database's new secret" has_new_url
kill -KILL "$client" 2>/dev/null
wait "$client"
expect_exit 0 flyrpc secrets set db POSTGRES_PASSWORD=unused
expect_text "$err" "flyrpc databases password db"
expect_text "$err" "in api"
expect_exit 0 flyrpc database password db --json
expect_json '. == {"database": "db", "apps": ["api"]}'
url=$(url_of_db)
password=$(sed -E 's,.*:(\w+)@.*,\1,' <<<"$url")
refuse_text "$err" "$password"
expect_output "$url?connect_timeout=9 $password" api 'echo $DATABASE_URL $DB_PASSWORD'
expect_exit 0 flyrpc exec db -- sh -c 'cat $PGDATA/statements'
expect_text "$out" "password '$password'"

step "a return to older data names the earlier password"
expect_exit 1 flyrpc volume restore db_data --yes # the warning precedes the refusal of a volume in use
expect_text "$err" "the snapshot has an earlier password of db"
expect_exit 0 flyrpc rollback db 2 --with-data --yes
expect_text "$err" "cannot sign in until you run \`flyrpc databases password db\`"

step "an app's snapshot is said to lack its database"
deploy_site() { expect_exit 0 flyrpc deploy "$registry/vector:$1" --name site --worker --volume site:/store:20MB; }
push one 1
push two 2
deploy_site one
expect_exit 0 flyrpc add postgres --to site --image "$registry/vector:pg17"
deploy_site two
expect_text "$err" "the snapshot does not include the database site-postgres"
expect_exit 0 flyrpc rollback site 2 --with-data --yes
expect_text "$err" "the snapshot does not include the database site-postgres"
expect_exit 0 flyrpc apps destroy site --with-databases

step "a database of 0.15.0, which has PGSSLMODE, keeps the query of its URL"
expect_exit 0 flyrpc env set db PGSSLMODE=disable
expect_equal "$(url_of_db)" "$url?sslmode=disable" "the URL"

step "a database stays while a launched VM links to it"
expect_exit 0 flyrpc launch --region SIN --name reader --link db --cores 1 --memory 64MB -- sleep 1000
has_reader() { flyrpc apps --json 2>"$err" | jq -e 'any(.[].database_users[]; endswith("/reader"))' >/dev/null; }
wait_for 60 "the VM among the users" has_reader
expect_exit 0 flyrpc apps destroy api --with-databases
expect_text "$err" "the database db stays"
