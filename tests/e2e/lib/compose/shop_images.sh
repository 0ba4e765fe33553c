# shop_images.sh - the images postgres:15, redis:7 and python:3, made of Debian's packages. After stack.sh.
# shellcheck shell=bash disable=SC2154
find_postgres
needs "$postgres_bin/pg_isready" redis-check-rdb python3:gunicorn python3:psycopg2 python3:redis

# Like the public images, these two start as root, and run their servers as another user.
push_postgres() {
    image_begin postgres postgresql-15
    rm -rf "$tree/usr/lib/postgresql/$postgres_version"/lib/{bitcode,llvmjit*}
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
    local module
    image_begin python
    image_add_python gunicorn packaging psycopg2 redis
    for module in async_timeout deprecated pkg_resources wrapt; do # only some versions import these
        [ ! -e "/usr/lib/python3/dist-packages/$module" ] || image_add "/usr/lib/python3/dist-packages/$module"
    done
    image_push python:3
}
