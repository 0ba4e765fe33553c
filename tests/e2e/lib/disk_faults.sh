# disk_faults.sh - faults of disks that small_disk has made, and of volumes. After lib.sh.
# shellcheck shell=bash disable=SC2154
needs python3 losetup

# ext4_disk DIRECTORY SIZE
ext4_disk() {
    mkdir -p "$1"
    if ! small_disk "$1" "$2" || [ "$(findmnt -no FSTYPE "$1")" != ext4 ]; then
        skip "no ext4 image can be mounted here"
    fi
}

# fail_disk DIRECTORY - every later access fails with EIO (EXT4_IOC_SHUTDOWN)
fail_disk() {
    grep -qxF "$1" "$tmp/mounts" || fail "$1 is not a disk of this test"
    expect_exit 0 python3 -c 'import fcntl, os, struct, sys
assert os.path.ismount(sys.argv[1])
fcntl.ioctl(os.open(sys.argv[1], os.O_RDONLY), 0x8004587D, struct.pack("I", 2))' "$1"
}

# fail_volume IMAGE - its mounted file system turns read-only, as after a write error
fail_volume() {
    local device
    device=$(losetup -nO NAME -j "$1")
    [ -n "$device" ] || fail "$1 is not mounted"
    echo test >"/sys/fs/ext4/${device##*/}/trigger_fs_error" || skip "the kernel cannot simulate an error"
}
