#!/bin/bash
# A database server never runs twice on its files, whichever command or service starts the second one.
# Labels: slow
# shellcheck disable=SC2016,SC2154
. "$(dirname "$0")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/servers.sh"
needs "$postgres_bin/psql" redis-cli

denial="a second server would destroy the database"
data=/var/lib/postgresql/data

# write_project SERVER... - each is a service that runs PostgreSQL on the same volume, two levels below its root
write_project() {
    local name
    {
        cat <<YAML
volumes: {data: {}, cache: {}, memory: {}, late: {}}
services:
  tools: {image: "servers:1", entrypoint: [sleep, "1000"], init: true, volumes: ["data:$data", "cache:/cache"]}
  cache:
    image: servers:1
    entrypoint: [redis-server, --dir, /cache]
    volumes: ["cache:/cache"]
  memory:
    image: servers:1
    entrypoint: [/usr/bin/redis-server]
    command: --dir /cache --save "" --appendonly no
    volumes: ["memory:/cache"]
  late:
    image: servers:1
    entrypoint: [redis-server, --dir, /cache, --save, "", --save, "3600", "1"]
    volumes: ["late:/cache"]
YAML
        for name; do
            cat <<YAML
  $name:
    image: servers:1
    restart: always
    environment: {POSTGRES_USER: app, POSTGRES_DB: app, POSTGRES_PASSWORD: x, PGUSER: app, PGDATA: $data/1/main}
    healthcheck: {test: [CMD, pg_isready, -h, 127.0.0.1]}
    volumes: ["data:$data"]
YAML
        done
    } >"$tmp/shop/compose.yaml"
}

# expect_rows SERVICE COUNT - after one more
expect_rows() {
    expect_exit 0 fly exec "shop/$1" -- psql -qAt -c 'insert into t values (1)' -c 'select count(*) from t'
    expect_equal "$(cat "$out")" "$2" "the number of rows"
}

stack_hosts_up 1
postgres_tree_from_debian
image_add /usr/bin/{flock,redis-cli}
cp /usr/bin/redis-check-rdb "$tree/usr/bin/redis-server"
push_postgres_tree servers:1 "$postgres_bin"
mkdir "$tmp/shop"
write_project db
stack_deploy "$tmp/shop"
expect_exit 0 fly exec shop/db -- psql -c 'create table t (n int)'

step "the cluster refuses a second replica of a server, also after it has had none"
wait_for 30 "the host to recognize the servers" stack_is shop \
    '[.replicas[] | select(.runsDatabase // .runs_database) | .process] | sort == ["cache", "db", "late"]'
expect_exit 64 fly scale shop cache=2
expect_text "$err" "shop/cache is limited to one replica"
expect_exit 0 fly scale shop db=0
expect_exit 64 fly scale shop db=2
expect_exit 0 fly scale shop db=1

step "a temporary replica cannot start a server, but other programs read and write the files"
expect_exit 1 fly run shop/db -- entrypoint postgres
expect_text "$err" "$denial"
expect_exit 0 fly run shop/db -- sh -c 'cat $PGDATA/PG_VERSION >$PGDATA/note && PGPASSWORD=x psql -h db -c "table t"'
expect_rows db 1

step "a second Redis ends, whether or not its container is older than the data"
expect_exit 0 fly exec shop/cache -- redis-cli save
is_locked() { ! fly exec shop/cache -- flock -n /cache sh -c : >"$out" 2>"$err" </dev/null; }
wait_for 30 "the keeper to notice the data" is_locked
for command in "run shop/cache" "exec shop/tools"; do
    # shellcheck disable=SC2086
    expect_exit 0 fly $command -- sh -c '! redis-server --dir /cache'
    expect_text "$err" "$denial"
done

step "replicas of another service share the volumes"
expect_exit 0 fly scale shop tools=2
expect_text "$err" "from 1 to 2, which share the volume shop_data"

step "a Redis that saves nothing can have several replicas"
expect_exit 0 fly scale shop memory=2
expect_exit 0 fly restart shop/memory --wait
expect_exit 0 fly scale shop memory=1

step "a start without --wait does not report the earlier stop"
expect_exit 0 fly stop shop/memory --wait
expect_exit 0 fly start shop/memory --json
expect_json '.app.state == "starting" or .app.state == "running"'

step "a second service on the same files fails its deploy"
write_project db twin
expect_exit 1 fly deploy "$tmp/shop"
expect_text "$err" "$denial"
expect_rows db 2

step "a renamed service takes over"
write_project renamed
stack_deploy "$tmp/shop"
expect_rows renamed 3

step "a temporary replica may run the server of a stopped service, which then cannot start"
expect_exit 0 fly stop shop/renamed --wait
in_background "$tmp/repair" run shop/renamed -- entrypoint postgres
wait_for 60 "the temporary server" grep -qs "ready to accept connections" "$tmp/repair"
fly start shop/renamed >"$out" 2>"$err" </dev/null
is_denied() { fly logs shop/renamed >"$out" 2>&1 </dev/null && grep -qF "$denial" "$out"; }
wait_for 60 "the refusal" is_denied
kill -INT -- "-$client"
wait "$client"
expect_exit 0 fly restart shop/renamed --wait
wait_for 120 "the server" stack_runs shop
expect_rows renamed 4
