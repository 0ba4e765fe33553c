# laptop_registry.sh - a registry on the laptop's loopback address, which stands in for Docker Hub there. After the
# hosts are up:
#
#   laptop_registry_up               # "docker://$registry/library/redis:7" is now the laptop's redis:7
# shellcheck shell=bash disable=SC2154
. "$root/tests/unpacked.sh"

registry=127.0.0.1:5000

laptop_registry_up() {
    unpacked docker-registry docker-registry
    unset LD_LIBRARY_PATH
    local settings=$tmp/home$laptop/.config/containers
    mkdir -p "$settings"
    printf '[[registry]]\nprefix = "docker.io"\nlocation = "%s"\ninsecure = true\n' "$registry" \
        >"$settings/registries.conf"
    printf '[storage]\ndriver = "vfs"\ngraphroot = "%s/store"\nrunroot = "%s/run"\n' "$tmp" "$tmp" \
        >"$settings/storage.conf"
    printf 'version: 0.1\nstorage: {filesystem: {rootdirectory: %s/blobs}}\nhttp: {addr: "%s"}\n' "$tmp" "$registry" \
        >"$tmp/registry.yml"
    nsenter --net="/run/netns/$(space "$laptop")" "$program" serve "$tmp/registry.yml" >"$tmp/registry.log" 2>&1 \
        </dev/null &
    disown
    wait_for 60 "the registry" at "$laptop" curl -sf -o /dev/null "http://$registry/v2/"
}
