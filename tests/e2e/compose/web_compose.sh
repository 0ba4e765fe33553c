#!/bin/bash
# A day's work in the dashboard, in Chromium at 390 px and by keyboard: paste a Compose file with two nginx services,
# deploy a bad setting, find its errors in the chart and the log, and roll back. The script has its own network.
# Labels: slow cost=100 browser no-asan
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net --mount true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net --mount bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"
. "$root/tests/e2e/lib/git_server.sh"
[ -n "${FLY_OWN_NET:-}" ] || skip "needs a network of its own"
needs skopeo
. "$root/tests/unpacked.sh"
unpack_once nginx
nginx=$unpacked_root/usr/sbin/nginx

# blob TYPE FILE - stores the file in the registry, and prints its descriptor
blob() {
    local digest
    digest=sha256:$(sha256sum <"$2" | cut -d' ' -f1)
    cp "$2" "$tmp/git/v2/nginx/blobs/$digest"
    printf '{"mediaType":"application/vnd.oci.image.%s","digest":"%s","size":%s}' "$1" "$digest" "$(wc -c <"$2")"
}

step "an image of Debian's nginx in a registry"
tree=$tmp/image
mkdir -p "$tree"/{etc,tmp,var/lib/nginx,var/log/nginx}
cp "$nginx" "$tree/nginx"
{ printf '%s\n' /bin/sh /bin/sed; ldd /bin/sh /bin/sed "$nginx" | grep -o '/[^ :]*\.so[^ ]*'; } | sort -u |
    xargs cp -L --parents -t "$tree"
printf 'root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n' >"$tree/etc/passwd"
printf 'root:x:0:\nnogroup:x:65534:\n' >"$tree/etc/group"
start_git_server
mkdir -p "$tmp/git/v2/nginx/"{blobs,manifests}
tar -C "$tree" -cf "$tmp/layer" .
printf '{"architecture":"%s","os":"linux","rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
    "$(dpkg --print-architecture)" "$(sha256sum <"$tmp/layer" | cut -d' ' -f1)" >"$tmp/image.json"
manifest=$tmp/git/v2/nginx/manifests/1
printf '{"schemaVersion":2,"config":%s,"layers":[%s]}' "$(blob config.v1+json "$tmp/image.json")" \
    "$(blob layer.v1.tar "$tmp/layer")" >"$manifest"
cp "$manifest" "${manifest%1}sha256:$(sha256sum <"$manifest" | cut -d' ' -f1)"

step "a node with the dashboard"
free_port
http=127.0.0.1:$port
start_node a --host --host-cores 12 --region SIN --http "$http" --names "$at"
export DASH_URL=http://$http DASH_IMAGE=$git_host/nginx:1 DASH_NAMES=$at
use a regions,launch,run,read,destroy,watch,exec,admin
DASH_READER=$(flyrpc token create --state "$tmp/a/state" --subject eve --scope regions,read,watch)
export DASH_READER
mkdir "$tmp/path"
# shellcheck disable=SC2016
printf '#!/bin/sh\necho "$1"\n' >"$tmp/path/xdg-open"
chmod +x "$tmp/path/xdg-open"

step "in the browser"
PATH=$tmp/path:$PATH browse compose 1200
expect_exit 0 flyrpc apps destroy shop
stop_node a
