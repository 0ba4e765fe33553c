# official_images.sh - a registry that stands in for Docker Hub and GitHub's, and a buildah store of the test's own.
# After lib.sh:
#
#   mirror_registries
#   shell_tree "$tmp/node"; push_tree "$tmp/node" library/node:24
# shellcheck shell=bash disable=SC2154
. "$root/tests/e2e/lib/database_images.sh"
needs buildah skopeo umoci

# mirror_registries STORAGE-DRIVER - changes HOME
mirror_registries() {
    local name
    start_registry
    for name in docker.io ghcr.io; do
        printf '[[registry]]\nprefix = "%s"\nlocation = "%s"\ninsecure = true\n' "$name" "$registry"
    done >"$HOME/.config/containers/registries.conf"
    export CONTAINERS_STORAGE_CONF=$tmp/storage.conf XDG_CACHE_HOME=$tmp/cache
    printf '[storage]\ndriver = "%s"\ngraphroot = "%s/store"\nrunroot = "%s/run"\n' "$1" "$tmp" "$tmp" \
        >"$CONTAINERS_STORAGE_CONF"
    [ "$1" != overlay ] || printf '[storage.options.overlay]\nskip_mount_home = "true"\n' >>"$CONTAINERS_STORAGE_CONF"
}

# shell_tree TREE [PROGRAM...] - the shells of a Debian image, and these programs of /usr/bin
shell_tree() {
    local programs=(sh bash env cat mkdir rm "${@:2}")
    mkdir -p "$1"/{etc,tmp,usr/{bin,sbin,lib,lib64,local/bin}}
    ln -s usr/bin usr/sbin usr/lib usr/lib64 "$1"
    chmod 1777 "$1/tmp"
    printf 'root:x:0:0::/root:/bin/sh\nwww-data:x:33:33::/var/www:/bin/sh\n' >"$1/etc/passwd"
    printf 'root:x:0:\nwww-data:x:33:\n' >"$1/etc/group"
    cp -L -t "$1/usr/bin" "${programs[@]/#//usr/bin/}" || fail "cannot copy programs"
    add_libraries "$1" "${programs[@]/#//usr/bin/}"
}

# add_libraries TREE FILE... - this machine's libraries that the files load, unless the tree has its own
add_libraries() {
    LD_LIBRARY_PATH=$1/usr/lib/$(uname -m)-linux-gnu image_ldd "${@:2}" 2>/dev/null | grep -oP '\s\K/\S+' | grep -v "^$1/" |
        sed 's,^/lib,/usr/lib,' | sort -u | xargs cp -Ln --parents -t "$1"
}

# push_tree TREE NAME:TAG [UMOCI-CONFIG-OPTION...]
push_tree() {
    rm -rf "$1.oci"
    expect_exit 0 umoci init --layout "$1.oci"
    expect_exit 0 umoci new --image "$1.oci:latest"
    expect_exit 0 umoci insert --image "$1.oci:latest" "$1" /
    expect_exit 0 umoci config --image "$1.oci:latest" --config.env PATH=/usr/local/bin:/usr/sbin:/usr/bin "${@:3}"
    expect_exit 0 skopeo copy -q --dest-tls-verify=false "oci:$1.oci:latest" "docker://$registry/$2"
}
