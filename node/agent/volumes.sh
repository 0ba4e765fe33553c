# volumes.sh - what an agent has done to volumes beside its thread. volumes.c has their folders.
#
# A change makes the file `new`, and renames it when it is on the disk: whoever is killed in between
# loses nothing. The lock ends with the last process that works there.
# shellcheck shell=sh

fail() {
    echo "volume: $*" >&2
    exit 1
}

# enter FOLDER - alone
enter() {
    cd "$1" && exec 9>>lock || fail "cannot open the volume's directory"
    flock -w 20 9 || fail "another operation is in progress: try again"
    rm -f new
}

# set_aside SIZE - all blocks of `new`; not on a tmpfs, where they would be memory
set_aside() {
    if [ "$(stat -f -c %T .)" != tmpfs ]; then
        words=$(LC_ALL=C fallocate -l "$1" new 2>&1) && return
        case $words in
        *"not supported"*) ;;
        *) fail "not enough disk space on the host" ;;
        esac
    fi
    truncate -s "$1" new || fail "cannot write to the host's disk"
}

# keep NAME - `new` is that from now on
keep() {
    sync new && mv new "$1" && sync . || fail "cannot write to the host's disk"
}

# alone PATIENCE - no VM has it mounted, nor will while this shell lives
alone() {
    exec 8<disk && flock -w "$1" 8 ||
        fail "in use by a one-off command, or by a VM that is still stopping: try again later"
}

# freeze -f|-u - freezes or thaws the file system, whichever VMs have it mounted. It uses a mount of
# its own, because those VMs may end at any time. A loop device keeps its image while it is open.
freeze() (
    device=$(losetup -nO NAME -j disk) && [ -n "$device" ] && exec 7<"$device" &&
        [ "$(losetup -nO NAME -j disk)" = "$device" ] && mkdir -p mount || exit 1
    # shellcheck disable=SC2016
    unshare -m sh -c 'mount -n -t ext4 -o nosuid,nodev,noinit_itable,errors=remount-ro "$0" mount &&
        fsfreeze "$1" mount' "$device" "$1"
)

thaw() {
    [ -e frozen ] || return 0
    freeze -u 2>/dev/null
    rm -f frozen
}

what=$1
shift
case $what in
ready) # VM ALL PROGRAM [ARGUMENT...] - once its volumes exist; the keeper waits until they are free
    vm=$1 all=$2
    shift 2
    for holder in "$all"/*/*/vm "$all"/*/*/"for-$vm"; do
        [ -e "$holder" ] && read -r id size _ <"$holder" && [ "$id" = "$vm" ] || continue
        rm -f "${holder%/*}/for-$vm"
        [ -e "${holder%/*}/disk" ] || (
            enter "${holder%/*}"
            if [ ! -e disk ]; then
                set_aside "$size"
                bytes_per_inode=$((size < 536870912 ? 4096 : 8192))
                mke2fs -qF -t ext4 -m0 -O ^resize_inode -i "$bytes_per_inode" \
                    -E lazy_itable_init=1,lazy_journal_init=1,nodiscard new >&2 ||
                    fail "mke2fs cannot create the file system: apt install e2fsprogs"
                keep disk
            fi
        ) || exit 1
    done
    exec "$@"
    ;;
snapshot) # FOLDER NUMBER - whoever writes to the volume waits meanwhile
    enter "$1"
    trap thaw EXIT
    trap 'exit 1' HUP INT TERM
    exec 8<disk
    if ! flock -n 8; then
        : >frozen
        freeze -f 2>/dev/null || flock -w 5 8 || freeze -f || fail "cannot freeze the file system"
    fi
    cp --reflink=auto --sparse=always disk new || fail "not enough disk space on the host for a copy"
    thaw
    keep "snapshot-$2"
    ;;
restore) # FOLDER NUMBER
    enter "$1"
    alone 20
    cp --reflink=auto --sparse=always "snapshot-$2" new || fail "not enough disk space on the host for a copy"
    set_aside "$(stat -c %s disk)"
    keep disk
    ;;
remove) # FOLDER [NUMBER] - without one all of it
    enter "$1"
    if [ -n "$2" ]; then
        rm -f "snapshot-$2"
    else
        [ ! -e disk ] || alone 20
        gone=${1%/*/*}/.gone-$$
        mv "$1" "$gone" && rm -rf "$gone"
    fi
    ;;
clean) # ALL - what was killed in between; what still works is left alone
    for folder in "$1"/*/*/; do
        (cd "$folder" && exec 9>>lock && flock -n 9 && thaw && rm -f new)
    done
    rm -rf "$1"/.gone-*
    ;;
esac
