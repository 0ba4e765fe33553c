#!/bin/bash
# A Compose project with a web service, a worker, a migration, PostgreSQL and Redis runs on three hosts. Only changed
# services restart, and the data survives a redeploy, a rollback and a power cut.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
. "$root/tests/e2e/compose/stack.sh"

shop=$tmp/shop
postgres_bin=/usr/lib/postgresql/15/bin
needs "$postgres_bin/pg_isready" redis-check-rdb python3:gunicorn python3:psycopg2 python3:redis

# Like the public images, these two start as root, and run their servers as another user.
push_postgres() {
    image_begin postgres postgresql-15
    rm -rf "$tree"/usr/lib/postgresql/15/lib/{bitcode,llvmjit*}
    image_add "$postgres_bin/pg_isready"
    image_user postgres 999
    mkdir -p "$tree"/{usr/share/zoneinfo,var/lib/postgresql/data}
    cat >"$tree/entrypoint" <<'SH'
set -e
data=/var/lib/postgresql/data
if [ "$(id -u)" = 0 ]; then
    chown postgres $data && chmod 700 $data
    exec setpriv --reuid 999 --regid 999 --clear-groups sh /entrypoint "$@"
fi
if [ ! -e $data/PG_VERSION ]; then
    initdb -D $data --pwfile "$POSTGRES_PASSWORD_FILE" --auth trust --no-sync
    echo 'host all all all scram-sha-256' >>$data/pg_hba.conf
fi
exec "$@" -D $data -h '*' -k /tmp
SH
    image_push postgres:15 --config.env "PATH=/usr/bin:$postgres_bin" --config.entrypoint sh \
        --config.entrypoint /entrypoint --config.cmd postgres --config.volume /var/lib/postgresql/data \
        --config.exposedports 5432/tcp --config.stopsignal SIGINT
}

# The project names no volume for Redis, whose data is in the image's VOLUME.
push_redis() {
    image_begin redis
    image_add /usr/bin/redis-check-rdb
    mv "$tree"/usr/bin/redis-{check-rdb,server}
    image_user redis 999
    install -d -o 999 -g 999 "$tree/data"
    echo 'exec setpriv --reuid 999 --regid 999 --clear-groups redis-server "$@"' >"$tree/entrypoint"
    image_push redis:7 --config.entrypoint sh --config.entrypoint /entrypoint --config.workingdir /data \
        --config.volume /data --config.exposedports 6379/tcp
}

push_python() {
    image_begin python
    image_add /usr/bin/python3 /usr/lib/python3.11 \
        /usr/lib/python3/dist-packages/{async_timeout,gunicorn,packaging,pkg_resources,psycopg2,redis}
    image_add /usr/lib/python3/dist-packages/{deprecated,wrapt}
    rm -rf "$tree"/usr/lib/python3.11/{config-*,test,lib2to3,pydoc_data}
    image_push python:3
}

page_is() { [ "$(stack_get shop / 2>"$err")" = "$1" ]; }
expect_page() { wait_for 60 "the page '$1'" page_is "$1"; }
post_order() { stack_get shop "/$1" -X POST >"$out" 2>"$err"; }
write_order() { wait_for 60 "the shop to take an order" post_order "$1"; }
has_order() { stack_get shop "/$1" >"$out" 2>"$err"; }
change_all() { printf 'RELEASE=r3\nTZ=GMT\n' >"$shop/.env"; }
ids() { for service in "$@"; do stack_ids shop "$service"; done; }

step "three hosts, a registry and three images"
stack_hosts_up
push_postgres
push_redis
push_python

step "the project is deployed unchanged"
cp -r "$root/tests/e2e/compose/shop" "$shop"
echo RELEASE=r1 >"$shop/.env"
stack_deploy "$shop" --file compose.yaml
expect_text "$out" "migrate: completed"
expect_page "hello r1 first motto"
write_order first
wait_for 60 "the worker to ship the order" has_order first

step "unpublished ports stay private"
stack_is shop '[.replicas[] | select(.vm.port) | .process] == ["web"]' || fail "only web should have a host port"
expect_json '[.status.app.current.processes[].publish // empty] == []'

step "an unchanged project restarts nothing, and a changed file only its service"
before=$(ids web worker db cache)
stack_deploy "$shop" --json
expect_json '.release == 1'
expect_equal "$(ids web worker db cache)" "$before" "the replicas"
before=$(ids worker db cache)
echo "second motto" >"$shop/motto.txt"
stack_deploy "$shop"
expect_text "$err" "new or changed services: web"
expect_page "hello r1 second motto"
expect_equal "$(ids worker db cache)" "$before" "the other replicas"

step "commands take one service"
expect_exit 0 fly logs shop/worker
expect_text "$out" "the worker is ready"
refuse_text "$out" gunicorn
expect_exit 0 fly exec shop/db -- cat /var/lib/postgresql/data/PG_VERSION
expect_equal "$(cat "$out")" 15 "the version of the database"
expect_exit 0 fly run shop/worker -- python3 shop.py migrate
expect_exit 0 fly rollback shop/web
expect_page "hello r1 first motto"
expect_equal "$(ids worker db cache)" "$before" "the other replicas after a rollback"

stack_keeps_data "$shop" write_order has_order change_all
expect_page "hello r1 first motto"
has_order first || fail "the first order is lost"
