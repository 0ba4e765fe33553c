#!/bin/bash
# A host builds syntax that its own buildah lacks in the builder image. conda-forge's buildah stands in for that image.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/isolated.sh"
run_isolated unpacked buildah "$@"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/official_images.sh"
conda=$root/build/conda/buildah
[ -x "$conda/bin/buildah" ] || skip "needs conda-forge's buildah"
pinned=$(grep -A 2 '^#define BUILDER_IMAGE ' "$root/client/deploy/builder/builder.h" | grep -o '".*"' | tr -d '"\n')
builder=${pinned%@*}

deploy() { flyrpc deploy "$tmp/shop" --disk 20MB --memory 64MB --worker --builder host "$@"; }
restart_with() {
    stop_node host
    start_member host --host --builder "$1"
}

step "a base image and a builder image"
mirror_registries vfs
printf '[[registry]]\nprefix = "%s"\nlocation = "%s"\ninsecure = true\n' "${builder%%/*}" "$registry" \
    >>"$HOME/.config/containers/registries.conf"
shell_tree "$tmp/base" sleep
push_tree "$tmp/base" library/base:1
shell_tree "$tmp/builder" sleep tar flock stat sync truncate tee tail
cp "$conda/bin/buildah" "$tmp/builder/usr/bin"
ldd "$conda/bin/buildah" | grep -oP '\s\K/\S+' | grep "^$conda/" | xargs cp -L -t "$tmp/builder/usr/lib"
add_libraries "$tmp/builder" "$conda/bin/buildah"
mkdir -p "$tmp/builder/usr/libexec/podman"
printf '#!/bin/sh\n' | install /dev/stdin "$tmp/builder/usr/libexec/podman/netavark" # it must exist, and never runs
# Like the real image, it has no /var/cache, declares a volume, and configures a store that the builder must not use.
mkdir -p "$tmp/builder"/{etc/containers,var/tmp}
printf '[storage]\ndriver = "overlay"\n[storage.options.overlay]\nmount_program = "/usr/bin/fuse-overlayfs"\n' \
    >"$tmp/builder/etc/containers/storage.conf"
echo /run/secrets/rhsm:/run/secrets/rhsm >"$tmp/builder/etc/containers/mounts.conf"
ln -sf bash "$tmp/builder/usr/bin/sh"
push_tree "$tmp/builder" "${builder#*/}" --config.volume /var/lib/containers --config.env BUILDAH_ISOLATION=chroot \
    --config.cmd /bin/bash
cluster_init host --region SIN
start_member host --host
use_edges regions,run,launch,exec,read,destroy,watch host

step "current syntax"
mkdir -p "$tmp/shop/a"
echo one >"$tmp/shop/a/page"
digest=sha256:$(skopeo inspect --raw --tls-verify=false "docker://$registry/library/base:1" | sha256sum | head -c 64)
cat >"$tmp/shop/Dockerfile" <<END
# syntax=docker/dockerfile:1
ARG BASE=base:1@$digest
FROM --platform=\$BUILDPLATFORM \$BASE AS first
RUN --mount=type=cache,target=/cached <<SCRIPT
cat /proc/sys/kernel/random/uuid >/stamp
SCRIPT
FROM base:1
COPY --from=first /stamp /
COPY --link --parents a/page /app/
CMD ["sleep", "1000"]
END
expect_exit 0 deploy --plan --json
expect_json '.builder.image == $image' --arg image "$pinned"
expect_exit 64 deploy # the stand-in has the tag, but not the digest
expect_text "$err" "needs the builder image"
restart_with "$builder"
expect_exit 0 deploy
expect_exit 0 flyrpc exec shop -- cat /stamp
stamp=$(<"$out")
echo two >"$tmp/shop/a/page"
expect_exit 0 deploy
expect_exit 0 flyrpc exec shop -- cat /stamp /app/a/page
expect_equal "$(xargs <"$out")" "$stamp two" "the second image"

step "a step that mounts a stage runs again, also if that stage comes from the cache"
cat >"$tmp/shop/Dockerfile" <<'END'
FROM base:1 AS first
COPY a/page /page
FROM base:1
RUN --mount=type=bind,from=first,source=/page,target=/mounted <<SCRIPT
cat /mounted >/copy
SCRIPT
CMD ["sleep", "1000"]
END
for page in one two one; do
    echo "$page" >"$tmp/shop/a/page"
    expect_exit 0 deploy
    expect_exit 0 flyrpc exec shop -- cat /copy
    expect_text "$out" "$page"
done

step "an operator restricts the host to its own buildah, or names an image"
restart_with buildah
expect_exit 64 deploy
expect_text "$err" "does not support"
restart_with "$registry/absent:1"
expect_exit 64 deploy
expect_text "$err" "needs the builder image"
printf 'FROM base:1\nCMD ["sleep", "1000"]\n' >"$tmp/shop/Dockerfile"
expect_exit 0 deploy
expect_text "$err" "the builder image $registry/absent:1 cannot be fetched"
expect_exit 0 flyrpc apps destroy shop
