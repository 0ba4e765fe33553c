#!/bin/bash
# Domains on one node and then on two: each method, two users, the HTTP API, doctor and a trusted proxy. Root only.
# Labels: cost=200
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/domains.sh"

admin() { at 1 flyrpc "$@"; }
ada() { fly "$@" --token "$ada_token"; }
bob() { fly "$@" --token "$bob_token"; }
token_for() { admin token create --subject "$1" --scope launch,run,read,destroy,exec,regions,watch --ttl 1h; }

# make_certificate FILE NAMES [DAYS] [KEY] - FILE.pem and FILE.key, signed by own.pem
make_certificate() {
    local validity=(-days "${3:-90}")
    # The versions of OpenSSL that have these options refuse a negative number of days.
    if [ "${3:-90}" -lt 0 ] && [[ $(openssl x509 -help 2>&1) == *-not_after* ]]; then
        validity=(-not_before 20200101000000Z -not_after "$(date -u -d "$3 days" +%Y%m%d%H%M%SZ)")
    fi
    openssl req -new -newkey "${4:-rsa:2048}" -nodes -subj /CN=test -addext "subjectAltName=$2" -keyout "$tmp/$1.key" \
        2>/dev/null | openssl x509 -req -CA "$tmp/own.pem" -CAkey "$tmp/own.key" "${validity[@]}" \
        -copy_extensions copy -out "$tmp/$1.pem" 2>/dev/null || fail "openssl made no certificate"
}
own() { printf '%s\n' "--cert=$tmp/$1.pem" "--key=$tmp/${2:-$1}.key"; }

# refused CODE WORDS USER APP DOMAIN [OPTIONS]
refused() {
    expect_exit "$1" "$3" domains add "${@:4}"
    expect_text "$err" "$2"
}
answers() { [ "$(visit "$1" "$2" "${@:4}")" = "$3" ]; }
is_closed() { ! at "$laptop" bash -c "exec 3<>/dev/tcp/10.74.0.$1/443" 2>/dev/null; }
has_no_keys() { ! grep -rqF "PRIVATE KEY" "$tmp/home$1/state/domains" "$tmp/home$1/state/names/certificates"; }

# api METHOD PATH STATUS [BODY] - as ada
api() {
    expect_equal "$(at "$laptop" curl -sSk -m 30 -X "$1" -H "Authorization: Bearer $ada_token" -o "$out" \
        -w '%{http_code}' ${4:+-H "Content-Type: application/json" --data-binary "$4"} "https://10.74.0.1:7403$2")" \
        "$3" "the status of $1 $2"
    refuse_text "$out" "PRIVATE KEY"
}

step "one node, two users"
domain_hosts_up 2 7776000
ada_token=$(token_for ada) || fail "no token"
bob_token=$(token_for bob) || fail "no token"
mkdir "$tmp/shop"
cat >"$tmp/shop/app.py" <<'PYTHON'
import http.server, os
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = f"this is shop\n{self.headers}".encode()
        self.send_response(200)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)
http.server.ThreadingHTTPServer(("", int(os.environ["PORT"])), Handler).serve_forever()
PYTHON
make_site blog
expect_exit 0 ada deploy "$tmp/shop"
expect_exit 0 bob deploy "$tmp/blog"
is_closed 1 || fail "port 443 is open without a domain"

step "an order fails with the authority's error, and the domain is served without HTTPS meanwhile"
tell_dns add-a '{"host": "shop.example.org", "addresses": ["10.74.0.2"]}'
refused 1 "urn:ietf:params:acme:error:connection" ada shop Shop.Example.ORG.
domain_is shop.example.org '.state == "failed" and .attempts == 1 and .next_order != null' || fail "no failure"
shows 1 http://shop.example.org/ "this is shop" || fail "no page"
expect_exit 1 ada doctor
expect_text "$out" "shop.example.org has no certificate"

step "the next order succeeds, and HTTP redirects"
tell_dns clear-a '{"host": "shop.example.org"}'
expect_exit 0 ada domains add shop shop.example.org
expect_text "$out" "https://shop.example.org/"
shows 1 https://SHOP.example.org/ "x-forwarded-proto: https" || fail "no page over HTTPS"
answers 1 'http://shop.example.org/a?b=%20' 308 || fail "no redirect"
expect_text "$tmp/headers" 'location: https://shop.example.org/a?b=%20'
answers 1 'http://shop.example.org/.well-known/acme-challenge/<b>' 200 || fail "no answer to a challenge"
refuse_text "$out" "<b>"
run ada doctor --json
expect_json 'map(select(.about == "domains")) | length == 1 and .[0].ok'
expect_exit 0 ada deploy "$tmp/shop" --env AGAIN=1
expect_text "$out" "https://shop.example.org/"
shows 1 https://shop.example.org/ "this is shop" || fail "the domain did not survive a deploy"

step "bad names, and names of others"
for name in 'a b.org' $'a.org\nshow env' 'a.org;x' '%[src].org' 'https://a.org' a..org 10.0.0.1 org '*.org' 'a.*.org' \
    blog.local blog.localhost; do
    refused 64 "invalid domain" bob blog "$name" --no-https
done
for name in shop.example.org SHOP.example.org. '*.example.org' www.shop.example.org example.org; do
    refused 64 "ada's app shop" bob blog "$name" --no-https
done
refused 64 "name of a node" bob blog host1.example.net --no-https
refused 77 "belongs to ada" bob shop other.example.net
refused 64 "wildcard needs" bob blog '*.example.net'
expect_exit 77 bob domains remove shop shop.example.org
expect_exit 1 bob domains remove shop.example.org
expect_exit 0 bob domains list --json
expect_json '. == []'

step "DNS-01: only an admin may make lego run a program or read a file"
cat >"$tmp/dns-hook" <<HOOK
#!/bin/sh
[ "\$HOOK_TOKEN" = right-token ] || exit 1
[ "\$1" != present ] || exec curl -sf -d "{\"host\": \"\$2\", \"value\": \"\$3\"}" http://$authority:8055/set-txt
HOOK
chmod +x "$tmp/dns-hook"
hook=(--dns exec --dns-env "EXEC_PATH=$tmp/dns-hook" --dns-env EXEC_POLLING_INTERVAL=1)
refused 77 "only an admin" bob blog '*.example.net' "${hook[@]}"
refused 77 "exactly these variables" bob blog '*.example.net' --dns hetzner --dns-env "HETZNER_API_KEY_FILE=$tmp/acme.key"
refused 1 '***/present' admin blog '*.example.net' --dns httpreq --dns-env "HTTPREQ_ENDPOINT=http://$authority:1/wrong-token"
refuse_text "$err" wrong-token
expect_exit 0 admin domains add blog '*.example.net' "${hook[@]}" --dns-env HOOK_TOKEN=right-token --json
refuse_text "$out" right-token
shows 1 https://any.example.net/ "this is blog" || fail "the wildcard is not served"
for name in example.net a.b.example.net host1.example.net; do
    answers 1 "http://$name/" 404 || fail "the wildcard matches $name"
done

step "an order with lego 5 names the version"
mv "$tmp/tools/lego" "$tmp/lego4"
printf '#!/bin/sh\necho lego version 5.0.1 linux/amd64\n' | install /dev/stdin "$tmp/tools/lego"
refused 1 "has version 5.0.1, but Flylight needs lego 4" bob blog five.example.io
expect_exit 0 bob domains remove blog five.example.io
mv "$tmp/lego4" "$tmp/tools/lego"

step "a user's own certificate is verified first, and serves only its domain"
expect_exit 0 openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=own -keyout "$tmp/own.key" -out "$tmp/own.pem"
make_certificate good DNS:blog.example.com,DNS:shop.example.org
make_certificate next DNS:blog.example.com,DNS:api.example.io
make_certificate expired DNS:blog.example.com -1
make_certificate weak DNS:blog.example.com 90 rsa:1024
# shellcheck disable=SC2046
{
    refused 64 "do not cover www.example.com" bob blog www.example.com $(own good)
    refused 64 "does not belong" bob blog blog.example.com $(own good next)
    refused 64 "expired on" bob blog blog.example.com $(own expired)
    refused 64 "too weak" bob blog blog.example.com $(own weak)
    refused 64 "no private key" bob blog blog.example.com --cert "$tmp/good.pem"
    expect_exit 1 bob domains show blog.example.com
    cat "$tmp/good.pem" "$tmp/own.pem" >"$tmp/chain.pem" # the issuer lasts 30 days, and the leaf 90
    expect_exit 0 bob domains add blog blog.example.com $(own chain good) --json
    expect_json '.certificate.not_after | (sub("[.][0-9]+"; "") | fromdate - now) / 86400 | round == 30'
    expect_exit 0 bob domains add blog blog.example.com $(own good)
    trusted=$tmp/own.pem shows 1 https://blog.example.com/ "this is blog" || fail "no page with the own certificate"
    shows 1 https://shop.example.org/ "this is shop" || fail "another user's certificate is presented"
    expect_exit 0 bob domains add blog blog.example.com $(own next) --json
}
expect_equal "$(presented 1 blog.example.com)" "$(openssl x509 -in "$tmp/next.pem" -outform der | sha256sum | head -c 64)"

step "the HTTP API"
api POST /v1/apps/shop/domains 200 "$(jq -n --rawfile certificate "$tmp/next.pem" --rawfile key "$tmp/next.key" \
    '{name: "api.example.io", $certificate, $key}')"
expect_json '.state == "active" and .method == "custom"'
api POST /v1/apps/shop/domains 409 '{"name": "x.example.net"}'
api POST /v1/apps/shop/domains 400 '{"name": "x.example.io", "method": "other"}'
api GET /v1/domains 200
expect_json '(.domains | map(.name)) == ["api.example.io", "shop.example.org"] and .next == null'
api GET /v1/apps/blog/domains 403
api POST /v1/domains/api.example.io/renew 409
api DELETE /v1/domains/api.example.io 200
api GET /v1/domains/api.example.io 404
wait_for 30 "the proxy to drop the removed domain" answers 1 http://api.example.io/ 404

step "an edge that joins later gets the certificates but no DNS credentials, and trusts a proxy"
configure 2 "{\"trusted-proxies\": \"10.74.0.$laptop, 10.9.0.0/16\", \"lan-networks\": \"192.0.2.0/28\",
    \"domain\": \"apps.example.dev\"}"
expect_exit 0 at 2 flynode join --region SIN --roles edge "$join_token"
start_edge 2
wait_for 60 "host 2 to serve the domains" shows 2 https://any.example.net/ "this is blog"
grep -qF right-token "$tmp/home1/state/domains" || fail "the peer lacks the credentials"
wait_for 30 "host 2 to store the domains" grep -qs example.net "$tmp/home2/state/domains"
! grep -rqF right-token "$tmp/home2/state" || fail "the edge has the credentials"
forwarded=(-H 'X-Forwarded-For: 192.0.2.1, 192.0.2.7, 10.9.1.1' -H 'X-Forwarded-Proto: https')
wait_for 30 "host 2 to serve the other app" shows 2 https://shop.example.org/ "this is shop"
answers 2 http://shop.example.org/ 200 "${forwarded[@]}" || fail "a request that was secure is redirected"
expect_text "$out" "x-forwarded-for: 192.0.2.7"
expect_text "$out" "x-real-ip: 192.0.2.7"
expect_text "$out" "x-forwarded-proto: https"
expect_exit 0 at "$laptop" curl -sS --connect-to ::10.74.0.2: "${forwarded[@]}" http://shop.local/ --next \
    --connect-to ::10.74.0.2: -H 'X-Forwarded-For: 192.0.2.8' http://shop.local/
expect_text "$out" "x-real-ip: 192.0.2.8"
answers 2 http://shop.local/ 404 -H 'X-Forwarded-For: 192.0.2.99' || fail "a public client gets a local name"
answers 2 https://shop.example.org/ 404 --http1.1 -H 'Host: shop.localhost' -H 'X-Forwarded-For: 192.0.2.99' ||
    fail "a public client gets a local name inside another domain's connection"
answers 1 https://shop.example.org/ 200 "${forwarded[@]}" || fail "no page"
expect_text "$out" "x-forwarded-for: 10.74.0.$laptop"
refuse_text "$out" 192.0.2

step "the names in an edge's own domain belong to their apps"
expect_exit 64 bob domains add blog shop.apps.example.dev --no-https --addr 10.74.0.2 --ca "$tmp/home1/state/tls-ca.pem"
expect_text "$err" "blog.apps.example.dev"
expect_exit 0 bob domains add blog shop.apps.example.dev --no-https --detach --addr 10.74.0.1 --ca "$tmp/home1/state/tls-ca.pem"
shows 2 http://shop.apps.example.dev/ "this is shop" || fail "bob took a name of the cluster"

step "alone after a restart, the edge has its certificates; with the PROXY protocol"
configure 2 '{"proxy-protocol": "on"}'
power_off 2
start_edge 2
wait_for 60 "host 2 to listen" at 2 bash -c "exec 3<>/dev/tcp/127.0.0.1/443" 2>/dev/null
grep -qF shop.example.org "$tmp/home2/state/names/certificates.list" || fail "host 2 started without its certificates"
mend 2
wait_for 60 "a request with a PROXY header" answers 2 https://shop.example.org/ 200 --haproxy-protocol "${forwarded[@]}"
refuse_text "$out" 192.0.2
answers 2 https://shop.example.org/ 000 || fail "a trusted proxy may omit the PROXY header"

step "domains go with their app"
expect_exit 0 ada apps destroy shop
expect_exit 0 bob domains add blog shop.example.org --no-https
shows 1 http://shop.example.org/ "this is blog" || fail "the domain is not free"
expect_exit 0 bob apps destroy blog --purge
expect_exit 0 ada trash empty shop # the keys stay while the trash could restore the domains
expect_exit 0 admin domains list --json
expect_json '. == []'
for i in 1 2; do
    wait_for 30 "host $i to erase the keys" has_no_keys "$i"
done
wait_for 30 "port 443 to close" is_closed 1
