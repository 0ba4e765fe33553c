#!/bin/bash
# Stripped prefixes, exempt paths, TLS passthrough and sticky sessions, on one loopback node.
# Labels: heavy no-asan cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"
. "$root/tests/e2e/lib/proxy_app.sh"

free_port
tls=$port
start() { start_node one --host --region SIN --names "$at" --names-tls "127.0.0.1:$tls" --host-cores 16; }
# visit URL [CURL-OPTION...] - prints the status
visit() {
    local port=$names
    [[ $1 != https:* ]] || port=$tls
    curl -sS -m 60 --noproxy '*' --path-as-is --connect-to "::127.0.0.1:$port" -o "$out" -D "$tmp/headers" \
        -w '%{http_code}' "$@" 2>"$err"
}
expect_status() { expect_equal "$(visit "${@:2}")" "$1" "the status of $2"; }
# expect_answer FILTER URL [CURL-OPTION...]
expect_answer() {
    expect_status 200 "${@:2}"
    expect_json "$1"
}
protect() { echo "open sesame" | flyrpc domains add "$@" --password >"$out" 2>"$err" || fail "the password is refused"; }
login=(-u "admin:open sesame")
# A POST over HTTP/2 passes a second frontend, which looks the route up again.
second_hop=(--http2-prior-knowledge -d x)

make_proxy_app shop loop.example.org '*.example.net'
make_certificate edge loop.example.org example.com a.example.net
mkdir -p "$tmp/docs/guide"
echo "the first page" >"$tmp/docs/index.html"
echo "the guide" >"$tmp/docs/guide/index.html"
start
use one regions,launch,run,exec,read,destroy,watch
expect_exit 0 flyrpc deploy "$tmp/shop" --disk 20MB --port 80
expect_exit 0 flyrpc deploy "$tmp/docs" --disk 20MB

step "a static site lives below a path"
expect_exit 0 flyrpc domains add docs example.org/docs --no-https
expect_text "$err" "repeat the command with --strip-prefix"
expect_exit 0 flyrpc domains add docs example.org/docs --strip-prefix --json
refuse_text "$err" "--strip-prefix"
expect_json '.routes[0].stripped_prefix == "/docs"'
for page in /docs:"the first page" /docs/:"the first page" /docs/guide:"the guide"; do
    [[ $(visit "http://example.org${page%:*}" -L) == 200 ]] || fail "no page at ${page%:*}"
    expect_text "$out" "${page#*:}"
done
expect_status 301 'http://example.org/docs/guide?a=b%26c'
expect_text "$tmp/headers" $'location: guide/?a=b%26c\r'
expect_status 308 'http://example.org/docs?a=b'
expect_text "$tmp/headers" $'location: /docs/?a=b\r'

step "a prefix is stripped once, and a stripped path never selects another route"
protect shop:9000 example.org/admin
expect_exit 0 flyrpc domains add shop example.org/a/b --strip-prefix
expect_answer '.url == "/x%2Fy/?q=/a/b" and .["x-forwarded-prefix"] == "/a/b"' 'http://example.org/a/b/x%2Fy/?q=/a/b' \
    -H "X-Forwarded-Prefix: /forged"
expect_answer '.url == "/admin" and .port == 80' http://example.org/a/b/admin "${second_hop[@]}"
expect_answer '.url == "/a/b/c"' http://example.org/a/b/a/b/c "${second_hop[@]}" --compressed
expect_answer '.url == "/"' http://example.org/a/b -d x
protect shop example.org/a/b/private
expect_answer '.url == "/private/x"' http://example.org/a/b/private/x "${login[@]}"
expect_exit 0 flyrpc domains add shop:9000 example.org/side --strip-prefix
expect_text "$err" "the password of example.org/admin does not protect example.org/side (everyone)"
expect_exit 0 flyrpc domains add shop example.org/side --keep-prefix
refuse_text "$err" "does not protect example.org/side"
expect_answer '.url == "/side/x" and .["x-forwarded-prefix"] == null' http://example.org/side/x

step "an exempt path needs no password, and leads to no other path"
expect_exit 0 flyrpc domains add shop example.org/admin --exempt /admin/api --exempt /admin/hooks/git/
expect_text "$out" "/admin/hooks/git does not need the password of /admin"
expect_answer '.authorization == "Bearer own" and .port == 9000 and .["x-original-url"] == null' \
    http://example.org/admin/api/a%2Fb -H "Authorization: Bearer own" -H "X-Original-URL: /admin"
expect_answer '.url == "/admin/hooks/git"' http://example.org/admin/hooks/git "${second_hop[@]}"
for path in /admin /admin/apix /admin/api.json /admin/hooks /admin/x/api '/admin?/api' /admin/api..; do
    expect_status 401 "http://example.org$path"
done
for path in api/.. api/../x api/%2e%2e/x api/.%2E/x api/..%2fx api%2f..%2fx api/%252e%252e/x api/%25252e%25252e/x \
    api/%252e%252e/%25zz 'api/..;/x' 'api/;/../x' api/..%5cx 'api\..\x' api/..%3f api/..%20/x api/.%09./x \
    api/%c0%ae%c0%ae/x api/%00 API/x %61pi/x /api 'api;x'; do
    expect_status 400 "http://example.org/admin/$path"
done
protect shop example.org/admin/api/keys
expect_status 401 http://example.org/admin/api/keys/1
protect docs example.org/admin/hooks
expect_status 401 http://example.org/admin/hooks/git
expect_exit 1 flyrpc domains add shop example.org/admin --exempt /admin/hooks/git
expect_text "$err" "belongs to the route example.org/admin/hooks"
expect_exit 0 flyrpc domains add shop example.org/admin --no-exempt
expect_status 401 http://example.org/admin/api
protect shop whole.example.org --no-https --exempt /api
expect_status 200 http://whole.example.org/api/x
expect_status 401 http://whole.example.org/x
expect_status 400 http://whole.example.org/api/../x

step "a redirect loop is reported, and passthrough ends it"
expect_exit 0 flyrpc domains add shop example.com --cert "$tmp/edge.crt" --key "$tmp/edge.key"
refuse_text "$err" "loop"
expect_exit 0 flyrpc domains add shop loop.example.org --cert "$tmp/edge.crt" --key "$tmp/edge.key"
expect_text "$err" "warning: https://loop.example.org:$tls/ redirects to itself"
expect_exit 1 flyrpc domains add shop loop.example.org --passthrough
expect_text "$err" "lists none of the HTTPS ports"
expect_exit 0 flyrpc domains add shop:8443 loop.example.org --passthrough --json
refuse_text "$err" "redirects to itself"
refuse_text "$err" "untested"
expect_json '.method == "passthrough" and .state == "active" and .certificate == null and .routes[0].http_port == 80'
own=(--cacert "$tmp/shop.crt")
expect_answer '.port == 8443 and .["x-real-ip"] == null' https://LOOP.example.org/ "${own[@]}"
expect_status 308 http://loop.example.org/.well-known/acme-challenge/x
expect_json '.port == 80'

step "other domains keep the edge's certificate and the visitor's address"
edges=(--cacert "$tmp/edge.crt")
expect_answer '.port == 80 and .["x-real-ip"] == "127.0.0.7" and .["x-forwarded-proto"] == "https"' \
    https://example.com/ "${edges[@]}" --interface 127.0.0.7
expect_status 421 https://example.com/ "${edges[@]}" -H "Host: loop.example.org"
expect_status 404 https://127.0.0.1/ --insecure
expect_exit 0 flyrpc domains add shop:8443 '*.example.net' --passthrough
expect_exit 0 flyrpc domains add shop a.example.net --cert "$tmp/edge.crt" --key "$tmp/edge.key"
expect_answer '.port == 8443' https://b.example.net/ "${own[@]}"
expect_answer '.port == 80' https://a.example.net/ "${edges[@]}"

step "a sticky app keeps each visitor with one replica"
# replicas_of URL [CURL-OPTION...] - how many replicas answer six connections
replicas_of() {
    for _ in 1 2 3 4 5 6; do
        [ "$(visit "$@")" = 200 ] || return 1
        jq -r .vm "$out"
    done | sort -u | wc -l
}
spreads() { [ "$(replicas_of "$@")" = 2 ]; }
expect_status 403 http://shop.localhost/
expect_exit 0 flyrpc apps set shop --public
expect_exit 0 flyrpc scale shop 2
wait_for 60 "two replicas to answer" spreads http://shop.localhost/
refuse_text "$tmp/headers" "set-cookie"
expect_exit 0 flyrpc apps set shop --sticky
expect_exit 0 flyrpc apps show shop --json
stable=$(json_get .port_url)
# Only then the replicas of the previous release are gone.
has_two() { [ "$(tell one "show map sticky.map" | awk '$2 ~ /^c[0-9]+-/ { print $3 }' | sort -u | wc -l)" = 2 ]; }
wait_for 60 "the proxy to know both replicas" has_two
for url in http://shop.localhost/ http://example.org/admin https://loop.example.org/; do
    expect_equal "$(replicas_of "$url" "${own[@]}" "${login[@]}")" 1 "the replicas behind $url"
done
expect_equal "$(curl -sS -H "Connection: close" "${stable}[1-6]" | jq -r .vm | sort -u | wc -l)" 1 "the stable port"
expect_status 200 http://shop.localhost/ --interface 127.0.0.2 -c "$tmp/cookies"
expect_text "$tmp/headers" "; Path=/; HttpOnly; SameSite=Lax"
first=$(json_get .vm)
cookie=$(awk '$6 == "flylight-replica" { print $7 }' "$tmp/cookies")
for ((other = 3; other < 60; other++)); do
    expect_status 200 http://shop.localhost/ --interface "127.0.0.$other"
    [ "$(json_get .vm)" = "$first" ] || break
done
[ "$other" -lt 60 ] || fail "all addresses lead to one replica"
moved=(--interface "127.0.0.$other")
keeps_replica() {
    expect_answer ".vm == \"$first\"" http://shop.localhost/ "${moved[@]}" "$@" \
        -b "flylight-replica=0123456789abcdef; flylight-replica=$cookie; flylight-replica=x"
    refuse_text "$tmp/headers" "set-cookie"
}
keeps_replica
keeps_replica "${second_hop[@]}"
expect_answer ".vm != \"$first\"" http://shop.localhost/ "${moved[@]}" "${second_hop[@]}" -b flylight-replica=gone
expect_text "$tmp/headers" "set-cookie: flylight-replica="
expect_status 200 http://example.org/a/b/
expect_text "$tmp/headers" "; Path=/a/b;"
expect_status 200 http://example.org/docs/
refuse_text "$tmp/headers" "set-cookie"

step "passthrough waits while the node is down, other domains work, and everything returns with it"
kill9_node one
expect_status 200 https://example.com/ "${edges[@]}"
curl -sSf -m 120 --noproxy '*' --connect-to "::127.0.0.1:$tls" "${own[@]}" https://loop.example.org/ >"$tmp/waited" &
request=$!
is_waiting() { [[ $(tell one "show sess") == *be=passthrough* ]]; }
wait_for 30 "the connection to wait" is_waiting
before=$(tell one "show info" | grep '^Pid')
start
wait "$request" || fail "the restart broke a connection"
has_reloaded() { tell one "show info" >"$out" && grep -q '^Pid' "$out" && ! grep -qxF "$before" "$out"; }
wait_for 60 "the new proxy" has_reloaded
wait_for 60 "the proxy to know both replicas" has_two
keeps_replica
expect_answer '.port == 8443' https://loop.example.org/ "${own[@]}"
expect_status 200 http://whole.example.org/api/x
expect_status 200 http://example.org/docs/

step "without passthrough, the edge has its port back"
expect_exit 0 flyrpc domains remove '*.example.net'
expect_exit 0 flyrpc domains add shop loop.example.org --cert "$tmp/edge.crt" --key "$tmp/edge.key" --json
expect_json '.routes[0].port == null'
expect_status 308 https://loop.example.org/ "${edges[@]}"
refuse_text "$tmp/one/state/names/haproxy.cfg" "frontend tls"
