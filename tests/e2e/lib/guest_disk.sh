# guest_disk.sh - disks for virtual machines with a bare Debian, systemd and cgroup v2. Sourced, as root, after
# deploy/lib.sh. What all disks of a suite begin with stays in build/guest for a week.
# shellcheck shell=bash disable=SC2034,SC2154
. "$root/tests/e2e/lib/debian.sh"
guests=$root/build/guest

# make_base SUITE - a Debian with a kernel
make_base() {
    local base=$guests/$1 start=$SECONDS unit
    rm -rf --one-file-system "$base/root" "$base/made"
    debian_make "$base/root" "$1"
    mkdir -p "$base"/root/{etc/initramfs-tools/conf.d,usr/share/initramfs-tools/modules.d}
    printf 'MODULES=list\nCOMPRESS=gzip\n' >"$base/root/etc/initramfs-tools/conf.d/guest"
    printf '%s\n' virtio_pci virtio_blk ext4 >"$base/root/usr/share/initramfs-tools/modules.d/guest"
    debian_do "$base/root" /bin/sh -ec '
        export DEBIAN_FRONTEND=noninteractive
        apt-get update
        apt-get install -y --no-install-recommends systemd-sysv udev dbus linux-image-cloud-amd64' \
        >"$base/log" 2>&1 || { tail -n 20 "$base/log" >&2; die "no system: $base/log"; }
    echo guest >"$base/root/etc/hostname"
    # what would take time, or apt's lock, from the test
    for unit in e2scrub_reap.service apt-daily.timer apt-daily-upgrade.timer; do
        ln -sf /dev/null "$base/root/etc/systemd/system/$unit"
    done
    touch "$base/made"
    say "guest: a Debian $1 with systemd after $((SECONDS - start)) s"
}

# guest_system SUITE DIRECTORY - a system with the packages of the array `install`. Its only package source has those
# of the array `offer`, which may be files, and what these need. Replace a file there instead of changing it, because
# most files are hard links.
guest_system() {
    local base=$guests/$1 system=$2 offered='' each
    mkdir -p "$base"
    (
        flock 9
        [ -n "$(find "$base/made" -newer "${BASH_SOURCE[0]}" -mtime -7 2>/dev/null)" ] || make_base "$1"
        cp -al "$base/root" "$system"
    ) 9>"$base/lock" || exit
    mkdir "$system/packages"
    if [ $((${#install[@]} + ${#offer[@]})) -gt 0 ]; then
        for each in "${offer[@]}"; do
            case "$each" in
            *.deb) cp "$each" "$system/packages/"; offered+=" /packages/${each##*/}" ;;
            *) offered+=" $each" ;;
            esac
        done
        # shellcheck disable=SC2016
        debian_do "$system" /bin/bash -ec '
            export DEBIAN_FRONTEND=noninteractive
            get=(apt-get install -y --no-install-recommends)
            apt-get update
            [ $# -eq 1 ] || "${get[@]}" "${@:2}"
            [ -z "$1" ] || "${get[@]}" --download-only -o Dir::Cache::archives=/packages $1' \
            - "$offered" "${install[@]}" >"$base/log" 2>&1 ||
            { tail -n 20 "$base/log" >&2; die "no packages: $base/log"; }
    fi
    (cd "$system/packages" && dpkg-scanpackages --multiversion . >Packages 2>>"$base/log")
    rm -rf "$system"/{etc/apt/sources.list*,var/lib/apt/lists}
    echo 'deb [trusted=yes] file:/packages ./' >"$system/etc/apt/sources.list"
    debian_do "$system" apt-get update >>"$base/log" 2>&1 || die "its packages cannot be read: $base/log"
}

# guest_disk SYSTEM DISK
guest_disk() {
    mke2fs -q -t ext4 -d "$1" "$2.new" 8G >/dev/null
    mv "$2.new" "$2"
}
