# nginx_image.sh - serves $git_host/nginx:1, an image with /nginx, /bin/sh and /bin/sed. After git_server.sh.
# It also gets the files in $tmp/image, and the JSON members in `image_config`.
# shellcheck shell=bash disable=SC2154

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
{ printf '%s\n' /bin/sh /bin/sed; image_ldd /bin/sh /bin/sed "$nginx" | grep -o '/[^ :]*\.so[^ ]*'; } | sort -u |
    xargs cp -L --parents -t "$tree"
printf 'root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n' >"$tree/etc/passwd"
printf 'root:x:0:\nnogroup:x:65534:\n' >"$tree/etc/group"
start_git_server
mkdir -p "$tmp/git/v2/nginx/"{blobs,manifests}
tar -C "$tree" -cf "$tmp/layer" .
printf '{"architecture":"%s","os":"linux","config":{%s},"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
    "$(dpkg --print-architecture)" "${image_config:-}" \
    "$(sha256sum <"$tmp/layer" | cut -d' ' -f1)" >"$tmp/image.json"
manifest=$tmp/git/v2/nginx/manifests/1
printf '{"schemaVersion":2,"config":%s,"layers":[%s]}' "$(blob config.v1+json "$tmp/image.json")" \
    "$(blob layer.v1.tar "$tmp/layer")" >"$manifest"
cp "$manifest" "${manifest%1}sha256:$(sha256sum <"$manifest" | cut -d' ' -f1)"
