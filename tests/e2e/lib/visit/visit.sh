# visit.sh - one visit to the app in the current directory, at a domain with a certificate. After names.sh.
# The host has an address other than loopback, so that a program can tell the proxy from a client.
# shellcheck shell=bash disable=SC2034,SC2154
[ -n "${FLY_ISOLATED:-}" ] || skip "needs a network of its own"

pages=$root/tests/e2e/lib/visit
secret=correct-horse-battery
host_address=10.9.0.1
client_address=10.9.0.2
options=() # of each deploy

make_certificate() {
    expect_exit 0 openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=visit \
        -addext 'subjectAltName=DNS:*.example.org' -keyout "$tmp/tls.key" -out "$tmp/tls.crt"
}

start_visited_host() {
    local any=0.0.0.0
    [[ $host_address != \[* ]] || any='[::]'
    ip address add "${host_address//[][]/}" dev lo
    ip address add "$client_address" dev lo
    make_certificate
    export XDG_CACHE_HOME=$tmp/cache
    ports_of one
    local addresses=(--advertise "${host_address//[][]/}" --rpc "$any:${node_port[one]}")
    cluster_init one --region SIN "${addresses[@]}"
    start_member one --host --host-cores 8 "${addresses[@]}" --gossip "$host_address:${node_gossip[one]}" \
        --pub "$host_address:${node_pub[one]}" --names "$any:$names" --names-tls "$host_address:443"
    use_edges regions,launch,run,read,destroy,exec one
    export FLYRPC_ADDR=tls+tcp://$host_address:${node_port[one]} FLYRPC_CA=$tmp/one/state/tls-ca.pem
}

# enter APP - makes $tmp/APP the current directory and app
enter() { step "$1" && app=$1 && mkdir -p "$tmp/$1" && cd "$tmp/$1" || exit; }
visitor() { expect_exit 0 python3 "$pages/visitor.py" "$host_address" 443 "$tmp/tls.crt" "$app.example.org" "$@"; }
# browse PATH [CURL-OPTION...]
browse() { curl -sS -m 60 --cacert "$tmp/tls.crt" --connect-to "::$host_address:" "${@:2}" "https://$app.example.org$1"; }
deploys() { call_s=600 expect_exit 0 flyrpc deploy "${options[@]}" "$@"; }
is_logged() { flyrpc logs "$app" >"$out" 2>&1 && grep -qF -- "$1" "$out"; }

# publish FILE PATH - deploys the app with a file that the visitor gets at this path
publish() {
    asset=$1 asset_path=$2
    mkdir -p "$(dirname "$asset")"
    echo "edition 1" >"$asset"
    deploys --memory 200MB --secret "SECRET_KEY=$secret"
    expect_exit 0 flyrpc domains add "$app" "$app.example.org" --cert "$tmp/tls.crt" --key "$tmp/tls.key"
    wait_for 60 "the domain" browse "$asset_path" -f -o /dev/null
}

# publish_gunicorn ADDRESS - deploys a server that listens there, and answers with the visitor's scheme
publish_gunicorn() {
    echo 'def app(request, start): start("200 OK", []); return [request["wsgi.url_scheme"].encode()]' >scheme.py
    echo "web: gunicorn -b \"$1:\$PORT\" scheme:app" >Procfile
    publish news.txt /scheme
}

visit_program() {
    visitor sign_in "$secret"
    visitor send_cookies /me 20
    visitor forge_prefix
    visitor upload 250
    visitor provoke
    wait_for 30 "the exception in the log" is_logged "Error: provoked"
}

# The scheme that the app sees if a client at its stable port claims HTTPS.
forged_scheme() {
    curl -sS -m 60 --interface "$client_address" -H "Host: $app.example.org" -H 'X-Forwarded-Proto: https' \
        "http://$host_address:$(flyrpc apps show "$app" | grep -oP -m1 'stable port \K\d+')/scheme"
}
trusts_only_proxy() {
    expect_equal "$(browse /scheme)" https "the scheme behind the proxy"
    expect_equal "$(forged_scheme)" http "the scheme at the stable port"
}

has_edition() { [ "$(browse "$asset_path")" = "edition $1" ]; }
revisit() {
    wait_for 60 "edition $1" has_edition "$1"
    visitor use_cache "$asset_path" "$tmp/$app.cache" "edition $1"
}
# Both editions have the same size.
return_with_cache() {
    revisit 1
    echo "edition 2" >"$asset"
    deploys
    revisit 2
    expect_exit 0 flyrpc rollback "$app"
    revisit 1
}

# After `startproject library`: adds the pages, and reads the key from a secret.
add_django_pages() {
    cp "$pages/django_pages.py" library/urls.py
    cat >>library/settings.py <<PYTHON
import os
SECRET_KEY = os.environ["SECRET_KEY"]
ALLOWED_HOSTS = ["$app.example.org"]
STATICFILES_DIRS = [BASE_DIR / "assets"]
PYTHON
}

# Deploys a new project that contains the packages in $tmp/debian.
publish_debians_django() {
    mv "$tmp/debian/usr/lib/python3/dist-packages" "$tmp/library"
    enter library
    rm -r django/contrib/*/locale django/contrib/gis
    find . -type l -delete
    expect_exit 0 python3 -B -m django startproject library .
    add_django_pages
    publish assets/news.txt /static/news.txt
}

add_whitenoise() {
    cat >>library/settings.py <<'PYTHON'
import django
DEBUG = False
MIDDLEWARE.insert(1, "whitenoise.middleware.WhiteNoiseMiddleware")
STATIC_ROOT = BASE_DIR / "staticfiles"
if django.VERSION < (4, 2):
    STATICFILES_STORAGE = "whitenoise.storage.CompressedManifestStaticFilesStorage"
else:
    STORAGES = {"staticfiles": {"BACKEND": "whitenoise.storage.CompressedManifestStaticFilesStorage"}}
PYTHON
}
has_hashed_styles() { browse "$(browse /login | grep -oP '/static/admin/css/base\.\w+\.css')" -f -o /dev/null; }
