#!/bin/bash
# PostgreSQL, Redis, a gunicorn app and a worker on three hosts. Customers send slow POSTs during deploys, secret
# changes, rollbacks and refused commands. No acknowledged order is lost, no request fails while the web app is
# replaced, PostgreSQL never recovers from a crash, and another host needs its password.
# Then the client and each host in turn are killed during a deploy, and the cluster converges by itself.
# Labels: slow cost=200 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/database_images.sh"
needs umoci redis-cli gunicorn "$postgres_bin/psql" python3:psycopg2 python3:redis

call_s=$((3 * call_s))
password=correct-horse

page_is() { [ "$(at 1 curl -s -H 'Host: shop.localhost' http://127.0.0.1:7480/)" = "$1" ]; }
expect_page() { wait_for 30 "the page '$1'" page_is "$1"; }
replicas() { fly list --json | jq -c 'map([.id, .state, .restarts]) | sort'; }

# find_port APP - sets `address` to the -h and -p options that reach its host port
find_port() {
    expect_exit 0 fly status "$1" --json
    address=(-h "10.74.0.$(json_get '.node[4:]')" -p "$(json_get .port)")
}
query() { at "$laptop" env PGPASSWORD="$password" "$postgres_bin/psql" "${address[@]}" -U postgres -wAtc "$1"; }
# has_all COMMAND... - it prints every acknowledged order
has_all() {
    "$@" >"$tmp/stored" 2>"$err" && ! grep -vxFf "$tmp/stored" "$tmp/acknowledged" >"$out"
}

acknowledged_over() { [ "$(wc -l <"$tmp/acknowledged")" -gt "$1" ]; }
more_orders() { wait_for 90 "more orders" acknowledged_over "$(wc -l <"$tmp/acknowledged")"; }
# customers_come PHASE [HOST]
customers_come() {
    rm -f "$tmp/enough" "$tmp/failed"
    touch "$tmp/acknowledged"
    call_s=1000 at "${2:-1}" python3 "$root/tests/e2e/lib/shop/customers.py" 127.0.0.1:7480 "$tmp" "$1" &
    customers=$!
    more_orders
}
customers_leave() {
    more_orders
    touch "$tmp/enough"
    wait "$customers" || fail "the customers' script failed"
}
change() {
    expect_exit 0 fly "$@"
    more_orders
}
refused() {
    local before
    before=$(replicas)
    run fly "$@"
    [ "$code" -ne 0 ] || fail "the command was not refused"
    expect_equal "$(replicas)" "$before" "the replicas after a refused command"
}

app_is() {
    fly rpc call --json fly.v1.Apps/Get "{\"name\":\"$1\"}" >"$out" 2>"$err" </dev/null &&
        jq -e ".status | $2" "$out" >/dev/null
}
converged() {
    # shellcheck disable=SC2016
    app_is "$1" '.app.current.number as $live | .state == "running" and .settled and .app.rollout == null and
        (.unreachable // []) == [] and (.replicas | length) == .desired and all(.replicas[]; .release == $live)'
}
seen_dead() { grep "member node=host$2 " "$tmp/h$1/log" | tail -n 1 | grep >/dev/null state=dead; }
# deploy_and_die VERSION PHASE - kills the client once its rollout is in that phase. Sets `number` to its release.
deploy_and_die() {
    echo "$1" >"$tmp/shop/version"
    fly deploy "$tmp/shop" --count 3 >"$tmp/deploy.log" 2>&1 </dev/null &
    local client=$!
    wait_for 120 "the rollout to reach $2" app_is shop ".app.rollout.phase == \"APP_PHASE_$2\""
    number=$(json_get .status.app.rollout.release.number)
    kill_processes_of "$laptop"
    wait "$client" 2>/dev/null || true
}

step "three hosts and a laptop"
app_hosts_up 3

step "two databases, a web app and a worker"
postgres_image "$tmp/postgres.tar"
redis_image "$tmp/redis.tar"
cp -r "$root/tests/e2e/lib/shop" "$tmp/shop"
echo v1 >"$tmp/shop/version"
uses=(--link db:5432 --link cache:6379 --secret "POSTGRES_PASSWORD=$password")
expect_exit 0 fly deploy "$tmp/postgres.tar" --name db --volume db:/data --secret "POSTGRES_PASSWORD=$password"
expect_exit 0 fly deploy "$tmp/redis.tar" --name cache --volume cache:/data:rw
expect_exit 0 fly deploy "$tmp/shop" --count 2 "${uses[@]}"
expect_exit 0 fly deploy "$tmp/shop" --name shop-worker "${uses[@]}" -- python3 worker.py
expect_page "v1 none"

step "PostgreSQL asks another host and a linked app for the password"
find_port db
password='' expect_exit 2 query 'select 1'
expect_text "$err" "no password supplied"
expect_exit 0 query 'select inet_client_addr()'
expect_equal "$(cat "$out")" "10.74.0.$laptop" "the client's address"
expect_exit 2 fly exec shop-worker -- "$postgres_bin/psql" -h db -U postgres -wc 'select 1'
expect_text "$err" "no password supplied"

step "no request fails while the web app and the worker are replaced"
customers_come web
echo v2 >"$tmp/shop/version"
change deploy "$tmp/shop"
expect_page "v2 none"
change deploy "$tmp/shop" --name shop-worker
change secrets set shop API_KEY=fresh
expect_page "v2 fresh"
change rollback shop 1
expect_page "v1 fresh"
change scale shop 3
change scale shop 1

step "nor during refused commands"
refused scale db 1 --memory 512
refused scale db 2
refused scale cache 1 --cores 64
refused deploy "$tmp/postgres.tar" --name db --volume db:/data:fast
refused rollback db 99
sed -i 's/^release:.*/release: false/' "$tmp/shop/Procfile"
refused deploy "$tmp/shop"
customers_leave
[ ! -e "$tmp/failed" ] || fail "requests failed: $(head -n 5 "$tmp/failed")"

step "the databases are replaced during writes"
customers_come databases
change secrets set db NOTE=1
change secrets set cache NOTE=1
change deploy "$tmp/postgres.tar" --name db --env TZ=GMT
change scale cache 1 --memory 256MB
change rollback db
expect_exit 1 fly deploy "$tmp/redis.tar" --name cache -- redis-server --no-such-option
customers_leave

step "every acknowledged order is stored and shipped"
find_port cache
has_all at "$laptop" redis-cli "${address[@]}" smembers orders || fail "Redis lost orders"
find_port db
has_all query 'select id from orders' || fail "PostgreSQL lost orders"
wait_for 60 "the worker to ship all orders" has_all query 'select id from shipped'
expect_exit 0 fly exec db -- cat /data/log
expect_equal "$(grep -c 'database system was shut down at' "$out")" 4 "clean starts of PostgreSQL"
refuse_text "$out" "automatic recovery"
refuse_text "$out" "was interrupted"

step "Redis switches to a log that survives a crash"
find_port cache
expect_exit 0 at "$laptop" redis-cli "${address[@]}" config set appendonly yes
log_written() { at "$laptop" redis-cli "${address[@]}" info persistence | grep >/dev/null '^aof_base_size:[1-9]'; }
wait_for 30 "Redis to write its log" log_written
expect_exit 0 fly deploy "$tmp/redis.tar" --name cache -- redis-server --protected-mode no --appendonly yes \
    --appendfsync always

step "the cluster finishes a deploy whose client is killed"
cp "$root/tests/e2e/lib/shop/Procfile" "$tmp/shop"
deploy_and_die v3 COMMAND
wait_for 120 "shop to converge" converged shop
expect_json ".status.app.current.number == $number"
live=v3
expect_page "$live fresh"

for victim in 1 2 3; do
    step "the client and host $victim are killed during a deploy"
    survivor=$((victim % 3 + 1))
    customers_come "host$victim" "$survivor"
    deploy_and_die "v3.$victim" START
    power_off "$victim"
    wait_for 30 "host $survivor to notice" seen_dead "$survivor" "$victim"
    power_on "$victim"
    for app in db cache shop-worker shop; do
        wait_for 180 "$app to converge" converged "$app"
    done
    if [ "$(json_get .status.app.current.number)" = "$number" ]; then
        live=v3.$victim
    else
        expect_json "any(.status.app.history[]; .kind == \"APP_EVENT_FAILED\" and .release == $number)"
    fi
    expect_page "$live fresh"
    customers_leave
done

step "the crashes lost no acknowledged order"
find_port cache
has_all at "$laptop" redis-cli "${address[@]}" smembers orders || fail "Redis lost orders"
find_port db
has_all query 'select id from orders' || fail "PostgreSQL lost orders"
echo "$script: $(wc -l <"$tmp/acknowledged") acknowledged orders"
