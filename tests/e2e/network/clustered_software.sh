#!/bin/bash
# Software that passes addresses on, or judges its callers by them, runs as Compose projects on one host and across
# two: Redis Sentinel fails over, MongoDB's replica sets elect primaries, and PostgreSQL accepts `samenet`.
# Labels: long
. "$(dirname "$0")/../lib/isolated.sh"
run_isolated "unpacked clustered" mongodb "$@"
. "$(dirname "$0")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"

find_postgres
needs redis-check-rdb "$postgres_bin/psql" python3:redis strip

make_images() {
    image_begin tools postgresql-15 python3-pymongo python3-bson
    rm -r "$tree/usr/lib/postgresql/$postgres_version"/lib/{bitcode,llvmjit*}
    image_add_python redis async_timeout deprecated packaging wrapt
    image_add "$postgres_bin/psql"
    cp /usr/bin/redis-check-rdb "$tree/usr/bin/redis-server" # one program, which Debian ships in redis-tools
    mkdir -p "$tree/usr/share/zoneinfo"
    image_user postgres 999
    image_push tools:1 --config.env "PATH=/usr/bin:$postgres_bin"

    has_mongo=
    if ! said=$("$root/tests/runner/fetch" conda mongodb); then
        skip_part "MongoDB ${said##*skipped: }"
        return
    fi
    has_mongo=1
    local from=$root/build/conda/mongodb
    image_begin mongo
    mkdir "$tree/usr/local/lib"
    strip -o "$tree/usr/local/bin/mongod" "$from/bin/mongod" || fail "cannot copy mongod"
    ldd "$from/bin/mongod" | grep -oP '=> \K.*/conda/mongodb/\S+' | xargs -d '\n' cp -L -t "$tree/usr/local/lib"
    image_push mongo:1
}

# deploy PROJECT SERVICE... - as $app. The services take turns on the first $hosts hosts, so neighbours are apart.
deploy() {
    local services=("${@:2}") i
    app=$1$hosts
    cp -r "$root/tests/e2e/lib/compose/clustered/$1" "$tmp/$app"
    for i in "${!services[@]}"; do stack_place_volume "${app}_${services[i]}" $((i % hosts + 1)); done
    stack_deploy "$tmp/$app"
    for i in "${!services[@]}"; do stack_runs_on "$app" "${services[i]}" $((i % hosts + 1)); done
}
client() { fly exec "$app/client" -- "$@"; }

# client_says PATTERN - its last line matches; sets `server`
client_says() {
    fly logs "$app/client" 2>"$err" </dev/null | tail -n 5 >"$out"
    [[ $(tail -n 1 "$out") =~ $1 ]] && server=${BASH_REMATCH[1]}
}

sentinel() {
    local first other
    step "$where: Redis Sentinel fails over, and a client follows"
    deploy sentinel redis1 redis2 sentinel1 sentinel2 client sentinel3
    wait_for 120 "the sentinels to know the replica and each other" client_says '(redis[12]) [0-9]+ 1 watched$'
    first=$server other=redis$((3 - ${server#redis}))
    expect_exit 0 fly stop "$app/$first"
    wait_for 180 "the client to write to $other" client_says "($other) [0-9]+ 0 "

    step "$where: the former primary returns as a replica"
    expect_exit 0 fly start "$app/$first"
    wait_for 180 "$first to copy the writes of $other" client_says "($other) [0-9]+ 1 watched$"
    expect_exit 0 fly apps destroy "$app"
}

mongo() {
    local seeds=mongo1,mongo2,mongo3 first second words
    step "$where: a MongoDB replica set of service names elects a primary"
    deploy mongo mongo1 mongo2 mongo3 plain1 plain2 client
    expect_exit 0 client python3 /client.py initiate named "$seeds"
    expect_exit 0 client python3 /client.py write named "$seeds" 3 one
    read -r first words <"$out"
    expect_equal "$words" one "the stored words"

    step "$where: it elects another when that one stops"
    expect_exit 0 fly stop "$app/$first"
    expect_exit 0 client python3 /client.py write named "$seeds" 2 two
    read -r second words <"$out"
    [[ $second == mongo[123] && $second != "$first" ]] || fail "the primary after $first is $second"
    expect_equal "$words" "one two" "the stored words"

    step "$where: a plain rs.initiate() uses generated host names, which clients and members resolve"
    first=$(stack_ids "$app" plain1) second=$(stack_ids "$app" plain2)
    expect_exit 0 client python3 /client.py initiate-plainly plain plain1 plain2
    expect_equal "$(<"$out")" "$first:27017 $second:27017" "the members"
    expect_exit 0 client python3 /client.py write plain plain1 2 one
    [[ $(<"$out") =~ ^($first|$second)\ one$ ]] || fail "the primary has no generated host name"
    expect_exit 0 fly apps destroy "$app"
}

database_answers() { run client psql -h db -U postgres -wAtc 'select inet_client_addr()' && [ "$code" -eq 0 ]; }
laptop_is_refused() {
    run at "$laptop" "$postgres_bin/psql" -h 10.74.0.1 -U postgres -wc 'select 1'
    grep -qF "no pg_hba.conf entry for host \"10.74.0.$laptop\"" "$err"
}

samenet() {
    local seen
    step "$where: PostgreSQL's samenet admits another service, and refuses the LAN"
    deploy samenet db client
    wait_for 120 "PostgreSQL to admit the client" database_answers
    seen=$(<"$out")
    expect_exit 0 client python3 -c 'import socket; print(socket.gethostbyname(socket.gethostname()))'
    expect_equal "$seen" "$(<"$out")" "the client's address"
    wait_for 60 "PostgreSQL to refuse the laptop" laptop_is_refused
    expect_exit 0 fly apps destroy "$app"
}

step "two hosts and the images"
stack_hosts_up 2
make_images
for hosts in 1 2; do
    where="on $hosts of 2 hosts"
    samenet
    sentinel
    [ -z "$has_mongo" ] || mongo
done
