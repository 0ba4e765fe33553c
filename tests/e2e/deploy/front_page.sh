#!/bin/bash
# A deploy opens a new app's address as a visitor would, and says what is wrong there.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/names.sh"

app=$tmp/app
deployed=()
# deploy NAME [OPTION...] - the name selects the app's behaviour
deploy() {
    expect_exit 0 flyrpc deploy "$app" --disk 10MB --memory 100MB --env "KIND=$1" --name "$@"
    deployed+=("$1")
}
# was_asked APP PATH
was_asked() { flyrpc exec "$1" -- grep -qx "$2" /tmp/paths; }

cluster_init a --region SIN
start_member a --host --host-cores 16 --names "$at"
use_edges regions,launch,run,read,destroy,exec a
mkdir "$app"
cat >"$app/main.py" <<'PYTHON'
import http.server, os
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        with open("/tmp/paths", "a") as paths:
            print(self.path, file=paths)
        host = self.headers["Host"]
        if self.path == "/cut":
            return self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: 9\r\n\r\nhalf")
        if self.path == "/install":
            os.mkdir("store")
            with open("store/settings", "w") as settings:
                settings.write("done")
        status, headers, body = {
            "fine/": (302, {"Location": "/in/page"}, ""),
            "fine/in/page": (200, {}, "<script src=a.js></script>\nresult 500 \n"),
            "fine/in/a.js": (200, {}, ""),
            "away/": (302, {"Location": "http://%s/from-away" % host.replace("away", "fine")}, ""),
            "tls/": (301, {"Location": "https://%s/" % host}, ""),
            "local/": (302, {"Location": "http://localhost:3000/in?key=hidden"}, ""),
            "cut/": (302, {"Location": "/cut"}, ""),
            "loop/": (302, {"Location": "/"}, ""),
            "unbuilt/": (200, {"Set-Cookie": "a=1; Secure"}, "<script src=/a.js></script>"),
            "leaky/.env": (200, {}, "KEY=hidden\n"),
            "fallback/.env": (200, {}, "PAGE=1\n"),
            "cms/": (200, {}, "") if os.path.exists("store/settings") else (302, {"Location": "/install"}, ""),
            "cms/install": (200, {}, ""),
        }.get(os.environ["KIND"] + self.path, (404, {}, ""))
        self.send_response(status)
        for header in {"Content-Type": "text/html", **headers}.items():
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(body.encode())
    def do_HEAD(self):
        self.send_error(404)
http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()
PYTHON

step "a working app causes no warning, and the visit stays within the app"
deploy fine
refuse_text "$err" warning
expect_exit 0 was_asked fine /in/a.js
deploy away
refuse_text "$err" warning
expect_exit 1 was_asked fine /from-away

step "redirects that lead nowhere and missing files are named"
deploy tls
expect_text "$err" "tls redirects to HTTPS, but its address serves only HTTP"
deploy local
expect_text "$err" "sends browsers to http://localhost:3000/in, which is not its address"
deploy loop
expect_text "$err" "still redirects"
deploy unbuilt
expect_text "$err" "/a.js, which answers 404"
expect_text "$err" "sets a cookie for HTTPS only"
deploy cut
expect_text "$err" "/cut was not checked"

step "an app with its own health check gets no request"
deploy quiet --health-cmd true
expect_exit 0 flyrpc exec quiet -- test ! -e /tmp/paths

step "an installer is named but not opened, and is named again when a release brings it back"
deploy cms
expect_text "$err" "/install looks like an installer"
expect_exit 1 was_asked cms /install
expect_equal "$(ask cms.localhost install)" 200
expect_exit 0 flyrpc env set cms A=1
expect_text "$err" "if you had completed it, bring the app's files back now"

step "a private file of the source is named only if the app serves its content"
git init -q -b main "$app"
echo KEY=hidden >"$app/.env"
echo '!.env' >"$app/.flylightignore"
deploy leaky --health-cmd true
expect_text "$err" "/.env: keep .env out of the web server's directory"
expect_exit 1 was_asked leaky /.git/HEAD
refuse_text "$err" hidden
deploy fallback
expect_exit 0 was_asked fallback /.env
refuse_text "$err" "can download"

step "a release loses its git-ignored .env only after the owner has chosen"
has_env() { wait_for 30 "$1 to have .env" flyrpc exec "$1" -- test -e .env; }
lacks_env() { wait_for 30 "$1 to lack .env" flyrpc exec "$1" -- test ! -e .env; }
rm "$app/.flylightignore"
echo MORE=1 >>"$app/.env"
expect_exit 64 flyrpc deploy "$app" --name leaky
expect_text "$err" "the running release may need .env"
expect_exit 0 flyrpc restart leaky
has_env leaky
expect_exit 0 flyrpc deploy "$app" --name leaky --env KIND=fallback --env-file "$app/.env"
lacks_env leaky
expect_exit 0 flyrpc exec leaky -- printenv MORE
expect_exit 0 flyrpc deploy "$app" --name leaky --env KIND=fallback
expect_text "$err" "the deploy leaves out .env"
expect_exit 0 flyrpc rollback leaky 1
has_env leaky

step "a file that the running release never had needs no choice"
echo .env >"$app/.flylightignore"
echo A=1 >"$app/.env.local"
expect_exit 0 flyrpc deploy "$app" --name fallback --env KIND=fallback --secret KEY=real
expect_text "$err" "the deploy leaves out .env.local"
lacks_env fallback

step "a secret outlasts a variable of its name"
expect_exit 0 flyrpc deploy "$app" --name fallback --env KIND=fallback --env-file "$app/.env"
expect_text "$err" "the secret KEY takes precedence"
expect_exit 0 flyrpc exec fallback -- printenv KEY MORE
expect_equal "$(xargs <"$out")" "real 1" "the variables"
expect_exit 0 flyrpc secrets list fallback
expect_text "$out" KEY

for name in "${deployed[@]}"; do expect_exit 0 flyrpc apps destroy "$name"; done
stop_node a
