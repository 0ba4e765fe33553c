#!/bin/bash
# The answers of docs/QUESTIONS.md hold on one host, for a user on another computer. The commands come from the page.
# Labels: long
# shellcheck disable=SC2016,SC2154,SC2317
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/servers.sh"
. "$root/tests/e2e/lib/manual.sh"
needs "$postgres_bin/pg_dump" node npm openssl logger
page=$root/docs/QUESTIONS.md

run_line() { expect_exit 0 at "$laptop" bash -o pipefail -c "$2"; }
# answer TEXT - runs the commands below the question that contains the text
answer() {
    awk -v text="$1" '/^#/ { within = index($0, text) } within' "$page" >"$tmp/answer.md"
    follow_page "$tmp/answer.md" ''
}
visit() { at "$laptop" curl -sSf --connect-to ::10.74.0.1: --cacert fullchain.pem "$@"; }
# expect_visit FILTER CURL-ARGUMENT...
expect_visit() { wait_for 120 "$1 at ${*:2}" visit_shows "$@"; }
visit_shows() { visit "${@:2}" >"$out" 2>"$err" && jq -e "$1" "$out" >/dev/null; }
has_status() { [ "$(visit -o /dev/null -w '%{http_code}' "$2" 2>"$err")" = "$1" ]; }
postgres() { expect_exit 0 fly exec shop-postgres -- psql -tAc "$1"; }
maria() { expect_exit 0 fly exec shop-mariadb -- sh -c 'mariadb -u app -p"$MARIADB_PASSWORD" app -Ne "$0"' "$1"; }
has_logged() { fly logs shop >"$out" 2>"$err" && grep -q "$1" "$out"; }

step "a host with an IPv6 address beside its advertised one, and the app"
stack_hosts_up 1
for i in 1 2; do ip -n "$(space "$i")" addr add "fd74::$i/64" dev eth0 nodad; done
mkdir -p "$tmp/work/shop"
cd "$tmp/work" || fail "no directory"
expect_exit 0 openssl req -x509 -newkey rsa:2048 -nodes -days 30 -subj /CN=shop.example.org \
    -addext subjectAltName=DNS:shop.example.org -keyout privkey.pem -out fullchain.pem
cp "$root/tests/e2e/lib/questions_app.js" shop/server.js
echo 'console.log("migrated")' >shop/migrate.js
echo 'web: node server.js' >shop/Procfile
printf '[cron]\nclean = "* * * * * echo cleaned $PORT"\n' >shop/flylight.toml
stack_deploy shop --json
address=$(json_get .url)

ask_about_requests() {
    local slow
    expect_visit '.["x-forwarded-for"] == "10.74.0.2" and .peer == .proxy' -H 'X-Forwarded-For: 10.9.9.9' shop.local
    visit shop.local/slow >"$tmp/slow" 2>&1 &
    slow=$!
    expect_visit '.peer == "10.74.0.2"' "$address"
    truncate -s 1200M upload
    expect_visit '.bytes == 1200 * 1024 * 1024' -T upload shop.local
    run_line "" "node -e \"
        const headers = { host: 'shop.local', connection: 'Upgrade', upgrade: 'websocket',
            'sec-websocket-version': 13, 'sec-websocket-key': Buffer.alloc(16).toString('base64') }
        http.get('http://10.74.0.1/', { headers }).on('upgrade', (_, socket) => socket
            .on('data', (data) => { console.log(String(data.subarray(6))); socket.destroy() })
            .write('\\x81\\x85\\0\\0\\0\\0hello', 'latin1'))\""
    expect_text "$out" hello
    expect_exit 28 visit -N --compressed --max-time 15 shop.local/events
    expect_text "$out" "data: first"

    answer "own certificate"
    expect_visit '.["x-forwarded-proto"] == "https"' https://shop.example.org
    expect_exit 0 fly domains add shop www.example.org --redirect example.org --no-https
    wait_for 60 "the redirect" has_status 308 www.example.org
    run_line "" 'echo open-sesame | flyrpc domains add shop shop.example.org --password --user ada'
    wait_for 60 "the password" has_status 401 https://shop.example.org
    expect_visit '.bytes == 0' -u ada:open-sesame https://shop.example.org
    wait_for 60 "the name to close" has_status 403 shop.local
    expect_exit 0 fly apps set shop --public
    wait_for 60 "the name to open" has_status 200 shop.local
    wait "$slow" || fail "the slow request failed: $(cat "$tmp/slow")"
}

ask_about_logs() {
    local enter=(nsenter --net="/run/netns/$(space "$laptop")") visitor
    wait_for 120 "the schedule" has_logged "cleaned 8080"
    "${enter[@]}" node -e 'dgram.createSocket("udp4", (data) => console.log(String(data))).bind(514)' >"$tmp/syslog" &
    call_s=3000 at "$laptop" sh -c "$(sed -n '/| logger/s/logs.example.org/127.0.0.1/p' "$page")" >"$tmp/logger" 2>&1 &
    is_forwarded() { visit -o /dev/null "shop.local$1" && grep -q "shop.*GET $1" "$tmp/syslog"; }
    wait_for 60 "a line at the syslog server" is_forwarded /before
    (until [ -e "$tmp/changed" ]; do visit -o /dev/null shop.local || exit; sleep 0.2; done) &
    visitor=$!
    answer "other than HTTP"
    touch "$tmp/changed"
    wait "$visitor" || fail "a request failed during the rollout"
    wait_for 60 "a line of the next release" is_forwarded /checkout
    answer "access log"
    expect_text "$out" "GET /checkout"
    wait_for 60 "the datagram's echo" at "$laptop" \
        bash -c 'exec 3<>/dev/udp/10.74.0.1/5000; echo x >&3; read -r -n 1 -t 5 <&3'
}

ask_about_apps() {
    answer "environment variables"
    answer "one-off command"
    expect_text "$out" migrated
    mkdir built socket
    cp shop/server.js built/
    echo '{"scripts": {"build": "echo $PLAIN,$HIDDEN. >seen", "start": "node server.js"}}' >built/package.json
    stack_deploy built --env PLAIN=plain --secret HIDDEN=hidden --sleep 2s
    wait_for 120 "the app to sleep" stack_is built '.state == "sleeping"'
    expect_visit '.bytes == 0' built.local
    expect_exit 0 fly exec built -- cat seen
    expect_text "$out" plain,.
    echo 'services: {a: {image: a, volumes: ["/var/run/docker.sock:/var/run/docker.sock"]}}' >socket/compose.yaml
    ! fly deploy socket >"$out" 2>"$err" || fail "a service got Docker's socket"
    expect_text "$err" Docker
}

ask_about_files() {
    answer "keep uploads"
    expect_exit 0 fly exec shop -- sh -c 'echo logo >uploads/logo.png'
    answer "download my"
    expect_equal "$(cat logo.png) $(tar -xOf uploads.tar --wildcards '*logo.png')" "logo logo" "the downloads"
    ! fly scale shop 2 >"$out" 2>"$err" || fail "two replicas share a volume"
    expect_text "$err" volume
}

ask_about_databases() {
    local url
    postgres_tree_from_debian
    image_add "$postgres_bin"/pg_{dump,restore}
    push_postgres_tree "$(image_name postgres)" "$postgres_bin"
    unpack_into "$tmp/tools" mariadb-client
    install -D -t "$tmp/images/mariadb/usr/bin" "$tmp/tools/usr/bin/mariadb-dump"
    push_mariadb
    expect_exit 0 fly databases add postgres --to shop
    expect_exit 0 fly databases add mariadb --name shop-mariadb --print-url
    postgres 'create table orders as select 42 as id'
    maria 'create table orders as select 42 as id'
    answer "save a database dump"
    postgres 'drop table orders'
    maria 'drop table orders'
    answer "load a database dump"
    maria 'select id from orders'
    expect_text "$out" 42
    run_line "" 'flyrpc exec shop-postgres -- pg_dump -Fc >shop.dump'
    postgres 'drop table orders'
    run_line "" 'flyrpc exec shop-postgres -- pg_restore --no-owner --no-acl -d app <shop.dump'
    answer "desktop tool"
    url=$(cat "$out")
    in_background "$tmp/proxy" proxy shop-postgres 5432
    wait_for 60 "the proxy" grep -qs forwarding "$tmp/proxy"
    expect_exit 0 at "$laptop" "$postgres_bin/psql" "${url/shop-postgres.internal/127.0.0.1}" -tAc 'table orders'
    expect_text "$out" 42
}

ask_about_addresses() {
    local settings=$tmp/home1/.config/flylight/flynode.json
    nsenter --net="/run/netns/$(space "$laptop")" python3 -m http.server -b fd74::2 -d shop 8000 >/dev/null 2>&1 &
    wait_for 60 "an outgoing IPv6 request" fly exec shop -- curl -sSfo /dev/null 'http://[fd74::2]:8000/'
    expect_exit 7 at "$laptop" curl -sS -H 'Host: shop.local' 'http://[fd74::1]/'
    sed -i 's/^{/{"names": "[::]:80", "names-tls": "[::]:443", "trusted-proxies": "10.74.0.2", /' "$settings"
    kill "${node_pid[h1]}"
    start_host 1
    expect_visit '.["x-forwarded-for"] == "10.9.9.9"' -H 'X-Forwarded-For: 10.9.9.9' shop.local
    expect_visit '.bytes == 0' -u ada:open-sesame https://shop.example.org
    expect_exit 0 at "$laptop" curl -sSfL --location-trusted --connect-to '::[fd74::1]:' --cacert fullchain.pem \
        -u ada:open-sesame shop.example.org
    expect_json '.["x-forwarded-for"] == "fd74::2"'
}

ask_about_copies() {
    answer "staging copy"
    expect_exit 0 fly deploy shop --plan --json
    expect_json '.name == "shop"'
    expect_exit 0 at 1 flyrpc token create --subject shop-ci --scope regions,launch,run,exec,read,destroy --ttl 90d
    expect_exit 0 fly apps share staging shop-ci
    refuse_text "$err" "knows no user"
    expect_exit 0 fly apps destroy staging
    answer "by mistake"
    expect_exit 0 fly exec staging -- printenv DATABASE_URL
    expect_text "$out" @staging-postgres
    answer "rename an app"
    expect_exit 0 fly exec store -- sh -c 'cat uploads/logo.png; "$0" "$DATABASE_URL" -tAc "table orders"' \
        "$postgres_bin/psql"
    expect_equal "$(xargs <"$out")" "logo 42" "the renamed app's data"
}

for subject in requests logs apps files databases addresses copies; do
    step "questions about $subject"
    "ask_about_$subject"
done
