# proxy_app.sh - an app with its own certificate, which describes each request. After lib.sh.
# shellcheck shell=bash disable=SC2154
needs /usr/bin/node

# make_certificate NAME DOMAIN... - $tmp/NAME.crt and $tmp/NAME.key
make_certificate() {
    local list
    list=$(printf 'DNS:%s,' "${@:2}")
    expect_exit 0 openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj "/CN=$1" \
        -addext "subjectAltName=${list%,}" -keyout "$tmp/$1.key" -out "$tmp/$1.crt"
}

# make_proxy_app NAME DOMAIN... - the directory $tmp/NAME; the app presents $tmp/NAME.crt
make_proxy_app() {
    mkdir "$tmp/$1"
    make_certificate "$@"
    cat "$tmp/$1.crt" "$tmp/$1.key" >"$tmp/$1/tls.txt"
    cp "$root/tests/e2e/lib/proxy_app.js" "$tmp/$1/server.js"
}
