# database_images.sh - OCI images made of Debian's PostgreSQL and Redis, configured like the public images. After lib.sh:
#
#   postgres_image "$tmp/postgres.tar"; redis_image "$tmp/redis.tar"
# shellcheck shell=bash disable=SC2154
. "$root/tests/unpacked.sh"

find_postgres

# copy_libraries TREE FILE... - the shared libraries that these files load
copy_libraries() {
    image_ldd "${@:2}" | grep -oP '\s\K/\S+' | sort -u | xargs cp -L --parents -t "$1" || fail "cannot copy libraries"
}

# base_tree TREE PROGRAM... - a shell, the programs, and the user "service", who owns /data
base_tree() {
    mkdir -p "$1"/{etc,tmp,data}
    cp -L --parents -t "$1" /bin/{sh,cat} "${@:2}" || fail "cannot copy programs"
    copy_libraries "$1" /bin/{sh,cat} "${@:2}"
    printf 'root:x:0:0::/:/bin/sh\nservice:x:999:999::/data:/bin/sh\n' >"$1/etc/passwd"
    chown 999:999 "$1/data"
    chmod 1777 "$1/tmp"
}

# pack_image FILE CONFIG-OPTION... - of the tree FILE.root
pack_image() {
    expect_exit 0 umoci init --layout "$1.oci"
    expect_exit 0 umoci new --image "$1.oci:latest"
    expect_exit 0 umoci insert --image "$1.oci:latest" "$1.root" /
    expect_exit 0 umoci config --image "$1.oci:latest" --config.user service --config.workingdir /data \
        --config.env "PATH=/bin:/usr/bin:$postgres_bin" "${@:2}"
    expect_exit 0 tar -C "$1.oci" -cf "$1" .
}

# The server trusts localhost and asks all other addresses for POSTGRES_PASSWORD. Its log is /data/log. Like the public
# image, it reads PGDATA, POSTGRES_USER and POSTGRES_DB. Further arguments are installed programs that the image gets.
postgres_image() {
    local from=/ files=("usr/lib/postgresql/$postgres_version"/{bin/{postgres,initdb},lib/{plpgsql,dict_snowball,amcheck}.so})
    if [ ! -x "$postgres_bin/postgres" ]; then # installing the package would start a server
        unpack_once postgresql-15
        from=$unpacked_root
    fi
    base_tree "$1.root" "${@:2}"
    install -d -o 999 -g 999 "$1.root/var/lib/postgresql/data"
    (cd "$from" && cp -r --parents -t "$1.root" "${files[@]}" "usr/share/postgresql/$postgres_version") ||
        fail "cannot copy PostgreSQL"
    copy_libraries "$1.root" "${files[@]/#/$from/}"
    mkdir -p "$1.root/usr/share/zoneinfo"
    cat >"$1.root/start" <<'SH'
set -e
export PGDATA="${PGDATA:-/data/pg}"
if [ ! -e "$PGDATA/PG_VERSION" ]; then
    echo "$POSTGRES_PASSWORD" >/tmp/password
    initdb -U "${POSTGRES_USER:-postgres}" --pwfile /tmp/password --auth trust --no-sync
    echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
    [ -z "${POSTGRES_DB:-}" ] || echo "create database $POSTGRES_DB" | postgres --single postgres
fi
exec postgres -h '*' -k /tmp 2>>/data/log
SH
    pack_image "$1" --config.cmd sh --config.cmd /start --config.exposedports 5432/tcp --config.stopsignal SIGINT
}

# Sets `registry` to a new registry, from which flyrpc and skopeo pull without TLS. It changes HOME.
start_registry() {
    free_port
    registry=127.0.0.1:$port
    unpacked docker-registry docker-registry
    unset LD_LIBRARY_PATH
    printf 'version: 0.1\nstorage: {filesystem: {rootdirectory: %s/blobs}}\nhttp: {addr: "%s"}\n' "$tmp" "$registry" \
        >"$tmp/registry.yml"
    "$program" serve "$tmp/registry.yml" >"$tmp/registry.log" 2>&1 </dev/null &
    export HOME=$tmp/home
    mkdir -p "$HOME/.config/containers"
    printf '[[registry]]\nlocation = "%s"\ninsecure = true\n' "$registry" >"$HOME/.config/containers/registries.conf"
    wait_for 60 "the registry" curl -sf -o /dev/null "http://$registry/v2/"
}

# push_versions FILE NAME VERSION... - the image FILE as NAME:VERSION, each with its version in the file /version
push_versions() {
    local version
    for version in "${@:3}"; do
        echo "$version" >"$tmp/version"
        expect_exit 0 umoci insert --image "$1.oci:latest" --tag "$version" "$tmp/version" /version
        expect_exit 0 skopeo copy -q --dest-tls-verify=false "oci:$1.oci:$version" "docker://$registry/$2:$version"
    done
}

# busybox_image FILE
busybox_image() {
    local applet
    unpack_once busybox-static
    mkdir -p "$1.root"/{bin,etc,tmp,data,wal}
    cp "$(find "$unpacked_root" -path '*/bin/busybox' -type f)" "$1.root/bin/"
    for applet in sh cat sleep nc tr; do ln -s busybox "$1.root/bin/$applet"; done
    printf 'root:x:0:0::/:/bin/sh\nservice:x:999:999::/data:/bin/sh\n' >"$1.root/etc/passwd"
    chown 999:999 "$1.root"/{data,wal}
    pack_image "$1"
}

# The server has Redis's default persistence: recent writes reach the disk only in a graceful shutdown.
redis_image() {
    base_tree "$1.root" /usr/bin/redis-check-rdb
    mv "$1.root"/usr/bin/redis-{check-rdb,server} # one program, which Debian ships in redis-tools
    pack_image "$1" --config.cmd=redis-server --config.cmd=--protected-mode --config.cmd=no \
        --config.exposedports 6379/tcp
}

# stand_in_postgres - starts the registry, with versions 17.1 and 17.2 of a server that only sleeps. Sets `image`.
# shellcheck disable=SC2034
stand_in_postgres() {
    start_registry
    mkdir -p "$tmp/db.tar.root/bin"
    echo '#!/bin/sh' | tee "$tmp"/db.tar.root/bin/{pg_isready,psql} >/dev/null
    chmod +x "$tmp"/db.tar.root/bin/*
    busybox_image "$tmp/db.tar"
    expect_exit 0 umoci config --image "$tmp/db.tar.oci:latest" --config.user 0 \
        --config.cmd sh --config.cmd -c --config.cmd 'trap exit TERM; sleep 100000 & wait'
    push_versions "$tmp/db.tar" server 17.1 17.2
    image=$registry/server:17.1
}
