# git_server.sh - an https server for the repositories in $tmp/git, whose certificate only this script and its VMs
# trust. The script must have its own network and mount namespaces. Files in $tmp/git/v2 form an image registry.
# shellcheck shell=bash disable=SC2034,SC2154

# start_git_server - sets `git_host` (ADDRESS:PORT), and `git_url`, to which /NAME.git is appended. `git_address` may
# hold another address.
start_git_server() {
    local address=${git_address:-10.9.0.1}
    ip link set lo up
    ip addr add "$address/32" dev lo
    mkdir -p "$tmp/git/cgi-bin" "$tmp/git/v2"
    printf '#!/bin/sh\nGIT_PROJECT_ROOT=%s GIT_HTTP_EXPORT_ALL=1 exec git http-backend\n' "$tmp/git" >"$tmp/git/cgi-bin/git"
    chmod +x "$tmp/git/cgi-bin/git"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=git \
        -addext "subjectAltName=IP:$address" -keyout "$tmp/git.key" -out "$tmp/git.crt" 2>/dev/null
    mkdir -m 755 "$tmp/certs"
    install -m 644 "$tmp/git.crt" "$tmp/certs/ca-certificates.crt"
    mount --bind "$tmp/certs" /etc/ssl/certs
    unset SSL_CERT_FILE SSL_CERT_DIR GIT_SSL_CAINFO https_proxy HTTPS_PROXY
    free_port
    git_host=$address:$port
    git_url=https://$git_host/cgi-bin/git
    (cd "$tmp/git" && exec python3 -c 'import http.server, ssl, sys
class Handler(http.server.CGIHTTPRequestHandler):
    have_fork = False # a child would write past TLS
    def guess_type(self, path):
        return "application/vnd.oci.image.manifest.v1+json" if "/manifests/" in path else "application/octet-stream"
class Server(http.server.ThreadingHTTPServer):
    def shutdown_request(self, request):
        try:
            request.unwrap()
        except OSError:
            pass
        super().shutdown_request(request)
server = Server((sys.argv[4], int(sys.argv[1])), Handler)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(sys.argv[2], sys.argv[3])
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()' "$port" "$tmp/git.crt" "$tmp/git.key" "$address" >"$tmp/git.log" 2>&1) &
    wait_for 30 "the git server" curl -sf -o /dev/null "https://$git_host/v2/"
}
