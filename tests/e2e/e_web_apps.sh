#!/bin/bash
# Apps in the page, in Debian's Chromium on a small screen and by the keyboard alone: one is deployed from the https
# address of its code, followed, scaled, changed back and destroyed. In a network of its own, whose git server has a
# certificate that only this script trusts.
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net --mount true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net --mount bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
. "$root/tests/e2e/web.sh"
. "$root/tests/e2e/run.sh"
. "$root/tests/e2e/names.sh"
[ -n "${FLY_OWN_NET:-}" ] || skip "needs a network of its own"

step "a git server with https"
ip link set lo up
ip addr add 10.9.0.1/32 dev lo
mkdir -p "$tmp/git/cgi-bin" "$tmp/shop"
printf '#!/bin/sh\nGIT_PROJECT_ROOT=%s GIT_HTTP_EXPORT_ALL=1 exec git http-backend\n' "$tmp/git" >"$tmp/git/cgi-bin/git"
chmod +x "$tmp/git/cgi-bin/git"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=git -addext "subjectAltName=IP:10.9.0.1" \
    -keyout "$tmp/git.key" -out "$tmp/git.crt" 2>/dev/null
mkdir -m 755 "$tmp/certs"
cat /etc/ssl/certs/ca-certificates.crt "$tmp/git.crt" >"$tmp/certs/ca-certificates.crt"
chmod 644 "$tmp/certs/ca-certificates.crt"
mount --bind "$tmp/certs" /etc/ssl/certs # VMs find it there, too
free_port
git=$port
(cd "$tmp/git" && exec python3 -c 'import http.server, ssl, sys
http.server.CGIHTTPRequestHandler.have_fork = False # a child would write past TLS
class Server(http.server.ThreadingHTTPServer):
    def shutdown_request(self, request):
        try:
            request.unwrap()
        except OSError:
            pass
        super().shutdown_request(request)
server = Server(("10.9.0.1", int(sys.argv[1])), http.server.CGIHTTPRequestHandler)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(sys.argv[2], sys.argv[3])
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()' "$git" "$tmp/git.crt" "$tmp/git.key" >"$tmp/git.log" 2>&1) &
commit() {
    printf 'import http.server, os\nprint("%s")\nhttp.server.HTTPServer(("", int(os.environ["PORT"])), http.server.SimpleHTTPRequestHandler).serve_forever()\n' "$1" >"$tmp/shop/app.py"
    echo "$1" >"$tmp/shop/index.html"
    git -C "$tmp/shop" add .
    git -C "$tmp/shop" -c user.name=t -c user.email=t@example.com commit -qm "It says $1"
}
git init -q -b main "$tmp/shop"
commit one
git clone -q --bare "$tmp/shop" "$tmp/git/shop.git"

step "a node that runs programs and has the page"
free_port
http=$port
start_node a --host --host-cores 12 --region SIN --http "127.0.0.1:$http" --names "$at"
use a regions,launch,run,read,destroy,watch,exec
export DASH_URL=http://127.0.0.1:$http DASH_TOKEN=$FLYRPC_TOKEN
export DASH_GIT=https://10.9.0.1:$git/cgi-bin/git/shop.git
served() { git ls-remote -q "$DASH_GIT" HEAD >"$tmp/head" 2>&1; }
wait_for 30 "the git server" served

step "what others gave is looked at in a VM, and nothing else is read"
for address in "file://$tmp/shop" "ext::sh -c id" "http://10.9.0.1:$git/x" "https://me:word@10.9.0.1/x" -x; do
    expect_exit 64 flyrpc deploy --isolated --plan -- "$address"
done

expect_exit 0 flyrpc deploy --isolated --plan "$DASH_GIT" --json
expect_json '.name == "shop" and .found == "app.py"'

expect_exit 64 flyrpc deploy --isolated --plan "https://10.9.0.1:$git/nothing.git"
expect_text "$err" "git cannot clone"

step "in the browser"
commit two # here; the server has it when the browser says so
export DASH_COMMIT="git -C '$tmp/shop' push -q '$tmp/git/shop.git' main"
browse apps 300
expect_exit 0 flyrpc list --json
expect_json 'length == 0'
stop_node a
