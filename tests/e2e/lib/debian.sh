# debian.sh - a bare Debian 12 in a folder, for tests of what users do on a machine of their own.
# Sourced, as root, after deploy/lib.sh.
# shellcheck shell=bash

# debian_make FOLDER - as debootstrap makes it, with the package sources that this machine uses
debian_make() {
    local targets mirror include='' each
    # apt's own view of its sources: the first one of Debian's main archive
    targets=$(apt-get indextargets --format '$(REPO_URI) $(RELEASE) $(COMPONENT)' 'Created-By: Packages')
    mirror=$(awk '$2 == "bookworm" && $3 == "main" { print $1; exit }' <<<"$targets")
    [ -n "$mirror" ] || die "no package source has bookworm main"
    case "$targets" in *https://*) include=--include=ca-certificates ;; esac
    debootstrap --variant=minbase ${include:+"$include"} bookworm "$1" "$mirror" >"$1.log" 2>&1 ||
        { tail -n 20 "$1.log" >&2; rm -f "$1.log"; die "debootstrap failed"; }
    rm -f "$1.log"

    rm -rf "$1"/etc/apt/sources.list*
    for each in /etc/apt/sources.list /etc/apt/sources.list.d /etc/apt/apt.conf.d; do
        [ ! -e "$each" ] || cp -a "$each" "$1/etc/apt/"
    done
    for each in /etc/resolv.conf /etc/hosts; do
        [ ! -e "$each" ] || cp -L "$each" "$1$each"
    done
}

# debian_do FOLDER COMMAND... - runs it in there, with mounts and processes that end with it. The folder
# becomes the root, and not by chroot, behind which the kernel makes no user namespaces for VMs.
debian_do() {
    # shellcheck disable=SC2016
    unshare --mount --pid --fork --kill-child /bin/bash -ec '
        mount --make-rprivate /
        mount --bind "$1" "$1"
        mount -t proc proc "$1/proc"
        mount --rbind /sys "$1/sys"
        mount -t devpts devpts "$1/dev/pts" 2>/dev/null || true # apt writes its log through a terminal
        cd "$1"
        pivot_root . .
        umount -l .
        cd /
        exec /usr/bin/env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin TERM=dumb \
            ${http_proxy:+http_proxy="$http_proxy"} ${https_proxy:+https_proxy="$https_proxy"} \
            "${@:2}"' - "$@" </dev/null
}
