# fleet_disks.sh - the disks of the machines in fleet.sh, which stay in build/guest for a week. Sourced, as root, after
# deploy/lib.sh.
# shellcheck shell=bash disable=SC2034,SC2154
. "$root/tests/e2e/lib/guest_disk.sh"

# fleet_disks RELEASE-DIRECTORY [SUITE] - apt on these disks installs from a directory with what that release needs
fleet_disks() {
    local install=(openssh-server sudo ufw) offer suite system i
    mapfile -t offer < <(ls "$1"/flylight_*_amd64.deb && packages_of run names copies backups deploy)
    for suite in ${2:-bookworm trixie}; do
        [ -z "$(find "$guests/$suite/fleet" -newer "$root/deploy/packages" -mtime -7 2>/dev/null)" ] || continue
        system=$guests/$suite/fleet.system
        rm -rf --one-file-system "$system"
        guest_system "$suite" "$system"
        rm "$system"/{etc/machine-id,etc/hostname,etc/hosts,packages/flylight_*}
        : >"$system/etc/machine-id"
        echo '127.0.0.1 localhost' >"$system/etc/hosts"
        (cd "$system/packages" && dpkg-scanpackages . >Packages 2>/dev/null)
        for i in 1 2 3; do
            printf '[Match]\nMACAddress=02:00:00:00:00:0%d\n[Network]\nAddress=10.0.0.%d/24\n' "$i" "$i" \
                >"$system/etc/systemd/network/$i.network"
        done
        echo force-unsafe-io >"$system/etc/dpkg/dpkg.cfg.d/fast"
        sed -i 's/^update_initramfs=.*/update_initramfs=no/' "$system/etc/initramfs-tools/update-initramfs.conf"
        printf 'Defaults !fqdn\nada ALL=(ALL) NOPASSWD: ALL\n' >"$system/etc/sudoers.d/ada"
        [ -e "$guests/key" ] || ssh-keygen -q -t ed25519 -N '' -C '' -f "$guests/key"
        install -D -m 644 "$guests/key.pub" "$system/home/ada/.ssh/authorized_keys"
        debian_do "$system" sh -ec 'useradd -s /bin/bash ada; chown -R ada: /home/ada; systemctl enable systemd-networkd
            rm -r /var/lib/apt/lists' >/dev/null 2>&1
        guest_disk "$system" "$guests/$suite/fleet"
        rm -rf --one-file-system "$system"
    done
}
