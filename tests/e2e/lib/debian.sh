# debian.sh - a bare Debian in a directory, for tests of what users do on a machine of their own.
# Sourced, as root, after deploy/lib.sh.
# shellcheck shell=bash

# debian_own_suite - the suite of this machine, such as bookworm
debian_own_suite() {
    sed -n 's/^VERSION_CODENAME=//p' /etc/os-release
}

# debian_make DIRECTORY [SUITE [PACKAGE...]] - debootstrap's minbase and these packages, from the package sources that
# this machine uses. The default is this machine's suite.
debian_make() {
    local own suite targets mirror include=("${@:3}")
    own=$(debian_own_suite)
    suite=${2:-$own}
    targets=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages')
    mirror=$(debian_mirror)
    [ -n "$mirror" ] || die "no package source has $own main"
    case "$targets" in *https://*) include+=(ca-certificates) ;; esac
    debootstrap --variant=minbase ${include[0]:+"--include=$(IFS=, && echo "${include[*]}")"} \
        "$suite" "$1" "$mirror" >"$1.log" 2>&1 ||
        { tail -n 20 "$1.log" >&2; rm -f "$1.log"; die "debootstrap failed"; }
    rm -f "$1.log"
    debian_copy_sources "$1" "$suite"
}

# debian_copy_sources DIRECTORY SUITE - gives the system this machine's apt settings and name resolution
debian_copy_sources() {
    local each
    rm -rf "$1"/etc/apt/sources.list*
    for each in /etc/apt/sources.list /etc/apt/sources.list.d /etc/apt/apt.conf.d; do
        [ ! -e "$each" ] || cp -a "$each" "$1/etc/apt/"
    done
    find "$1"/etc/apt/sources.list* -type f -exec sed -i "s/\\b$(debian_own_suite)\\b/$2/g" {} +
    for each in /etc/resolv.conf /etc/hosts; do
        [ ! -e "$each" ] || cp -L "$each" "$1$each"
    done
}

# debian_add_build_tools DIRECTORY - copies this machine's GCC and CMake there, because Debian's are too old
debian_add_build_tools() {
    local tree program
    for tree in "$(gcc -print-file-name=include)/../../../../.." "$(dirname "$(realpath "$(command -v cmake)")")/.."; do
        tree=$(realpath "$tree")
        [ "$tree" != /usr ] || die "cannot copy a GCC or CMake that is installed in /usr"
        cp -a --parents "$tree" "$1"
    done
    for program in cc gcc cmake ctest; do
        cp -a --remove-destination "$(command -v "$program")" "$1/usr/local/bin/"
    done
}

# debian_do FOLDER COMMAND... - runs it in there, with mounts and processes that end with it. The folder
# becomes the root, and not by chroot, behind which the kernel makes no user namespaces for VMs.
# With FLY_DEBIAN_DEVICES=1, the command sees this machine's /dev, where new loop devices appear.
debian_do() {
    # shellcheck disable=SC2016
    unshare --mount --pid --fork --kill-child /bin/bash -ec '
        mount --make-rprivate /
        mount --bind "$1" "$1"
        mount -t proc proc "$1/proc"
        mount --rbind /sys "$1/sys"
        if [ -n "${FLY_DEBIAN_DEVICES:-}" ]; then
            mount --rbind /dev "$1/dev"
        else
            mount -t devpts devpts "$1/dev/pts" 2>/dev/null || true # apt writes its log through a terminal
        fi
        cd "$1"
        pivot_root . .
        umount -l .
        cd /
        exec /usr/bin/env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin TERM=dumb \
            ${http_proxy:+http_proxy="$http_proxy"} ${https_proxy:+https_proxy="$https_proxy"} \
            "${@:2}"' - "$@" </dev/null
}
