#!/bin/bash
# Routes of domains: services, paths, redirects, passwords and the dashboard, on a host and a separate edge. Root only.
# Labels: slow no-asan cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/domains.sh"
. "$root/tests/e2e/lib/proxy_app.sh"
needs restic git

admin() { at 1 flyrpc "$@"; }
ada() { fly "$@" --token "$ada_token"; }
token_for() { admin token create --subject "$1" --scope launch,run,read,destroy,exec,regions,watch --ttl 1h; }
answers() { [ "$(visit "$1" "$2" "${@:4}")" = "$3" ]; }
# expect_status STATUS PATH [CURL-OPTION...] - at host 1
expect_status() {
    expect_equal "$(visit 1 "https://example.org$2" --path-as-is "${@:3}")" "$1" "the status of $2"
}
# protect ARGUMENTS of domains add
protect() { echo "$password" | ada domains add "$@" --password >"$out" 2>"$err" || fail "the password is refused"; }
# Over HTTP/2, a large push sometimes hangs in git.
expect_protocols() {
    answers 1 https://dash.example.net/v1/apps 401 || fail "the dashboard does not answer"
    expect_text "$tmp/headers" "HTTP/1.1 401"
    expect_status 401 /admin
    expect_text "$tmp/headers" "HTTP/2 401"
}
password='open: sesame, ü'
login=(-u "ada:$password")

step "an app with two processes, and a second app"
domain_hosts_up 2 7776000
ada_token=$(token_for ada) || fail "no token"
bob_token=$(token_for bob) || fail "no token"
mkdir "$tmp/shop"
cat >"$tmp/shop/serve.pl" <<'PERL'
use IO::Socket::INET;
use IO::Select;
$SIG{CHLD} = 'IGNORE';
my ($name, @ports) = @ARGV;
my $servers = IO::Select->new(map { IO::Socket::INET->new(LocalPort => $_, Listen => 16, ReuseAddr => 1) } @ports);
while (1) {
    my ($server) = $servers->can_read or next;
    my $client = $server->accept or next;
    next if fork;
    $client->sysread(my $head, 8192) or exit;
    print $client "HTTP/1.0 200 OK\r\n\r\n$name on ", $client->sockport, " for ", $client->peerhost, "\n$head";
    if ($head =~ m{/slow }) { sleep 3; print $client "the end\n" }
    exit;
}
PERL
# shellcheck disable=SC2016
procfile() { printf 'web: perl serve.pl web 9000 $PORT\n%s: perl serve.pl api 8000\n' "$1" >"$tmp/shop/Procfile"; }
procfile api
make_site blog
mkdir "$tmp/blog/blog"
echo "this is blog" >"$tmp/blog/blog/index.html"
make_site bobs
expect_exit 0 ada deploy "$tmp/shop"
expect_exit 0 ada deploy "$tmp/blog"
expect_exit 0 fly deploy "$tmp/bobs" --token "$bob_token"

step "a password protects the first route, and the challenge still passes"
protect shop example.org/admin --user ada
expect_text "$err" "its own names and automatic ports are closed"
refuse_text "$err" "does not protect"
wait_for 60 "the protected route" answers 1 https://example.org/admin 200 "${login[@]}"
refuse_text "$out" "uthorization"
expect_status 401 /admin/x -u ada:wrong-password
expect_text "$tmp/headers" 'Basic realm="/admin"'
expect_status 404 /
answers 1 http://example.org/admin 308 || fail "the proxy asks for the password over HTTP"

step "paths lead to services and apps by whole segments"
expect_exit 0 ada domains add shop example.org
expect_exit 0 ada domains add shop/api:8001 example.org/api
expect_text "$err" "example.org/api fails until shop/api listens on port 8001"
expect_exit 0 ada domains add shop/api:8000 example.org/api
refuse_text "$err" "fails until"
expect_exit 0 ada domains add blog example.org/blog
wait_for 60 "the other process" shows 1 'https://example.org/api/a%2Fb?c' "api on 8000"
expect_text "$out" "GET /api/a%2Fb?c "
expect_text "$out" "x-forwarded-proto: https"
expect_status 200 /api --compressed
expect_text "$out" "api on 8000"
expect_status 200 /admin --compressed -X POST "${login[@]}"
shows 1 https://example.org/blog/ "this is blog" || fail "the second app does not answer"
for path in / /apiary /administrator /a//b /A%2Fb /x/admin; do
    expect_status 200 "$path"
    expect_text "$out" "web on"
done
for path in /admin /admin/ '/admin?x' /admin//x; do expect_status 401 "$path"; done
for path in /ADMIN //admin /%61dmin /%2561dmin /admin%2Fx /%2fadmin '/admin;x' '/;x/admin' /x/../admin /./admin \
    /x/%2e%2e/admin '/x/..;/admin' /x%5c..%5cadmin /admin%00 /admin%3f /api/.. /%zz; do
    expect_status 400 "$path"
done
expect_exit 0 ada apps show shop
expect_text "$out" "domain example.org/api of api"

step "a visitor cannot try passwords quickly, and keeps the other routes"
protect shop example.org/vault --user ada
wait_for 60 "the protected route" answers 1 https://example.org/vault 401
guesses_end() { [[ $(visit 1 'https://example.org/vault/[1-50]' -u ada:wrong-password) == *429 ]]; }
wait_for 60 "the proxy to refuse more attempts" guesses_end
expect_text "$out" "Too many wrong passwords"
expect_status 200 /admin "${login[@]}"
expect_exit 0 ada domains remove example.org/vault

step "refusals"
expect_exit 64 fly domains add bobs example.org/bob --token "$bob_token"
expect_exit 0 ada apps share blog bob
expect_exit 64 fly domains add blog example.org/login --token "$bob_token"
expect_text "$err" "cannot take a name"
expect_exit 0 ada domains add shop '*.example.net' --no-https --detach
expect_exit 64 fly domains add blog login.example.net --no-https --token "$bob_token"
expect_text "$err" "leads to the app shop"
expect_exit 0 ada domains remove shop '*.example.net'
expect_exit 0 fly domains add blog login.example.net --no-https --token "$bob_token"
expect_exit 0 admin token revoke --subject bob
expect_text "$err" "domain login.example.net, added by bob"
expect_exit 0 ada domains remove blog login.example.net
expect_exit 1 ada domains add shop example.org/admin/open
expect_text "$err" "--no-password"
expect_exit 64 ada domains add shop 'example.org/a b'
expect_exit 64 ada domains add shop example.org/x --password </dev/null
expect_exit 77 ada domains add --dashboard dash.example.net
expect_exit 0 ada domains add shop open.example.org --no-https
expect_text "$err" "the password of example.org/admin does not protect open.example.org/ (everyone)"

step "redirects"
expect_exit 0 ada domains add shop open.example.org --redirect example.org
expect_exit 0 ada domains add shop example.org/old/x --redirect https://example.org/new
answers 1 'http://open.example.org/a/b/?c=%20' 308 || fail "no redirect"
expect_text "$tmp/headers" $'location: https://example.org/a/b/?c=%20\r'
expect_status 308 /old/x
expect_text "$tmp/headers" $'location: https://example.org/new\r'
expect_status 308 /old/x/y/z
expect_text "$tmp/headers" $'location: https://example.org/new/y/z\r'

step "the dashboard gets a certificate"
expect_exit 0 admin domains add --dashboard dash.example.net
wait_for 60 "the dashboard" answers 1 https://dash.example.net/v1/session 200 -H "Origin: https://dash.example.net" \
    -H "Content-Type: application/json" -d "{\"token\": \"$ada_token\"}"
expect_text "$tmp/headers" "; Secure"
expect_protocols
answers 1 https://dash.example.net/v1/apps/shop 200 -H "Authorization: Bearer $ada_token" || fail "no app"
expect_exit 0 at "$laptop" env FLYRPC_TOKEN="$ada_token" TERMINAL_CA="$trusted" TERMINAL_ADDRESS=10.74.0.1 \
    python3 -B "$root/tests/e2e/lib/terminal.py" https://dash.example.net "$(json_get '.replicas[0].id')" session
expect_exit 1 ada domains remove dash.example.net

step "git pushes a chunked pack through the dashboard's domain"
expect_exit 0 admin apps remote pushed --json
expect_json '.url == "https://dash.example.net/git/pushed.git"'
make_site pushed
head -c 2000000 /dev/urandom >"$tmp/pushed/large"
git init -q -b main "$tmp/pushed"
git -C "$tmp/pushed" add .
git -C "$tmp/pushed" -c user.name=t -c user.email=t@example.com commit -qm one
expect_exit 0 at "$laptop" env -u https_proxy -u HTTPS_PROXY GIT_SSL_CAINFO="$trusted" git -C "$tmp/pushed" \
    -c http.curloptResolve=dash.example.net:443:10.74.0.1 push "https://x:$ada_token@dash.example.net/git/pushed.git" main
expect_text "$err" "release 1 of pushed is live"
expect_exit 0 ada apps destroy pushed --purge --yes

step "an edge without replicas reaches the unpublished port"
expect_exit 0 at 2 flynode join --region SIN --roles edge "$join_token"
start_edge 2
wait_for 60 "the route on host 2" shows 2 https://example.org/api "api on 8000"
answers 2 https://example.org/admin 401 || fail "host 2 needs no password"
! grep -rqF sesame "$tmp"/home[12]/state "$tmp"/h[12]/log || fail "a node stores the password"

step "that port needs no node, and programs see the proxy's usual addresses"
# The new node's HAProxy first uses the node's socket.
avoids_node() {
    (cd "$tmp/home$1/state/names" && echo "show servers state" | python3 -c 'import socket, sys
s = socket.socket(socket.AF_UNIX)
s.connect("edge.sock")
s.sendall(sys.stdin.buffer.read())
print(s.makefile().read())') >"$out" && grep -q -- '[-.]8000-r ' "$out" && ! grep -qE ' c[0-9]+-T[0-9a-f]+-r [^ ]+ [12] ' "$out"
}
for edge in 1 2; do
    wait_for 60 "the direct path on host $edge" avoids_node "$edge"
done
for node in 2 1; do
    kill -KILL "${node_pid[h$node]}"
    wait_for 60 "the node to end" node_stopped "h$node"
done
for edge in 1 2; do
    shows "$edge" https://example.org/api "api on 8000 for 10.0.3.2" || fail "the route on host $edge needs a node"
    shows "$edge" https://example.org/ " for 10.74.0.1" || fail "the web port sees another address on host $edge"
done
start_host 1
start_edge 2
for edge in 1 2; do
    wait_for 60 "the route on host $edge" shows "$edge" https://example.org/api "api on 8000"
done

step "passthrough keeps the visitor's address at both edges"
make_proxy_app forum forum.example.com
expect_exit 0 ada deploy "$tmp/forum" --publish 18443:8443
expect_exit 0 ada domains add forum forum.example.com --passthrough
expect_exit 64 admin domains add bobs:8443 forum.example.com --passthrough
expect_text "$err" "belongs to ada's app forum"
passes_through() { trusted=$tmp/forum.crt shows "$1" https://forum.example.com/ "\"peer\":\"10.74.0.$laptop\""; }
for edge in 1 2; do
    wait_for 60 "passthrough on host $edge" passes_through "$edge"
    answers "$edge" http://forum.example.com/ 308 || fail "plain HTTP reaches the web port"
    shows "$edge" https://example.org/api "x-real-ip: 10.74.0.$laptop" || fail "another domain loses the address"
done
expect_exit 0 ada apps show forum
expect_text "$out" "domain forum.example.com of web"

step "a rollout lets a request finish, and a renamed process is reported"
at "$laptop" curl -sSN -m 60 --cacert "$trusted" --connect-to ::10.74.0.1: https://example.org/api/slow >"$tmp/slow" &
request=$!
wait_for 30 "the slow response to begin" grep -q "api on" "$tmp/slow"
procfile backend
expect_exit 0 ada deploy "$tmp/shop"
expect_text "$err" "a domain leads nowhere, because the app has no service api"
expect_text "$err" "its own names and automatic ports are closed"
wait "$request" || fail "the rollout broke a request"
expect_text "$tmp/slow" "the end"
wait_for 60 "the route to fail" answers 1 https://example.org/api 503
expect_exit 1 ada doctor
expect_text "$out" "example.org/api leads nowhere"
expect_exit 0 ada rollback shop
wait_for 60 "the route to return" shows 1 https://example.org/api "api on 8000"
expect_status 401 /admin

step "a request for a second port wakes a replica"
expect_exit 0 ada domains add shop/web:9000 example.org/second
procfile api
expect_exit 0 ada deploy "$tmp/shop" --sleep 1s --link blog
is_asleep() { ada apps show shop --json >"$out" && jq -e '.sleeping == 1' "$out" >/dev/null; }
wait_for 60 "the replica to sleep" is_asleep
shows 1 https://example.org/second "web on 9000" || fail "the replica does not wake"

step "a restore keeps the passwords, and refuses to drop a newer one"
expect_exit 0 python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/repository" staple
expect_exit 0 at 1 env RESTIC_PASSWORD=staple flyrpc backup setup "$tmp/repository"
for name in removed taken; do expect_exit 0 ada domains add shop "$name.example.org" --no-https; done
expect_exit 0 admin backup now
protect shop open.example.org
expect_exit 0 ada apps destroy shop
shows 1 https://example.org/blog/ "this is blog" || fail "the certificate went with the other app"
run admin backup restore --app shop
grep -qF "a password that the backup lacks" "$out" "$err" || fail "the restore does not mention the password"
answers 1 http://open.example.org/ 404 || fail "the restore dropped a password"
wait_for 60 "the restored route" answers 1 https://example.org/admin 200 "${login[@]}"
expect_status 401 /admin

step "passthrough returns from the trash and from a backup"
expect_exit 0 ada apps destroy forum
expect_exit 0 ada trash list --json
expect_exit 0 ada trash restore "$(json_get 'map(select(.kind == "app" and .name == "forum"))[0].id')"
wait_for 60 "passthrough from the trash" passes_through 2
expect_exit 0 ada apps destroy forum --purge --yes
is_gone() { ! passes_through 2; }
wait_for 60 "passthrough to end" is_gone
expect_exit 0 admin backup restore --app forum
wait_for 60 "passthrough from the backup" passes_through 2
expect_exit 0 ada apps destroy forum --purge --yes

step "a restore over the app first names what it opens again, and a skipped app keeps its removals"
for name in removed taken; do expect_exit 0 ada domains remove "$name.example.org"; done
expect_exit 0 ada domains add blog taken.example.org --no-https
expect_exit 0 ada apps set shop --unlink blog
expect_exit 0 admin backup restore --app shop --dry-run --json
for note in "gets the domain removed.example.org again, without a password, although it was removed" \
    "does not get the domain taken.example.org again: another app" "gets the link to blog again"; do
    expect_text "$out" "$note"
done
run admin backup restore --app shop --skip-existing
expect_text <(cat "$out" "$err") "the domain removed.example.org of app shop stays removed"
expect_exit 0 ada domains list
refuse_text "$out" removed.example.org

step "the routes survive a restart, and the trash names them"
power_off 1
power_on 1
wait_for 120 "the route after the restart" shows 1 https://example.org/api "api on 8000"
expect_protocols
expect_exit 0 ada domains remove example.org/api
wait_for 60 "the shorter path to serve" shows 1 https://example.org/api "web on"
expect_exit 0 ada apps destroy shop
expect_exit 0 ada trash list --json
expect_exit 0 ada trash restore "$(json_get 'map(select(.kind == "app")) | max_by(.deleted_at) | .id')"
expect_text "$err" "the domain example.org is restored"
wait_for 60 "the restored route" answers 1 https://example.org/admin 200 "${login[@]}"
expect_status 401 /admin

step "a restore does not take the open domain of a later app with the same name"
expect_exit 0 ada apps destroy shop
expect_exit 0 ada trash list --json
protected=$(json_get 'map(select(.kind == "app")) | max_by(.deleted_at) | .id')
expect_exit 0 ada deploy "$tmp/blog" --name shop
expect_exit 0 ada domains add shop example.org/admin
expect_exit 0 ada apps destroy shop
expect_exit 0 ada trash restore "$protected"
expect_text "$err" "has replaced the settings of example.org"
