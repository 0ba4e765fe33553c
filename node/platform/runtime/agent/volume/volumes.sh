# volumes.sh - the slow work on volumes, beside the agent's thread. volume.h describes their files.
#
# A change makes the file `new`, and renames it when it is on the disk, so a crash loses nothing.
# The lock ends with the last process that works there. $0 is the path of flylayer.
# The agent puts the functions of upgrades.sh before this text.
# shellcheck shell=sh

tool=$0
options=nosuid,nodev,noinit_itable,errors=remount-ro

fail() {
    echo "volume: $*" >&2
    exit 1
}

no_trash() { fail "the host cannot keep it in its trash: free disk space there, or add --purge"; }

# flush FILE... - to the disk
flush() { "$tool" volume flush "$@"; }

# enter FOLDER [PATIENCE] - takes the volume's lock
enter() {
    cd "$1" && exec 9>>lock || fail "cannot open the volume's directory"
    flock -w "${2:-20}" 9 || fail "another operation is in progress: try again"
    [ -e lock ] || fail "the volume has been removed"
    rm -f new sums
    [ "$(stat -f -c %T .)" != btrfs ] || "$tool" volume in-place .
    [ ! -e restoring.new ] || rm -rf restoring.new
    [ ! -e restoring ] || finish_restore || exit 3
}

# alone PATIENCE - no VM has it mounted, nor will while this shell lives
alone() {
    exec 8<disk && flock -w "$1" 8 ||
        fail "in use by a one-off command, or by a VM that is still stopping: try again later"
}

no_standby() {
    [ ! -e standby ] ||
        fail "the volume has a standby: run flyrpc volume standby ${PWD##*/} --off first"
}

# keep NAME - `new` is that from now on
keep() {
    [ "$1" != disk ] || rm -f merge # it describes the previous data
    flush new && mv new "$1" && flush . || fail "cannot write to the host's disk"
    [ "$1" != disk ] || rm -f importing
}

# replace_disk DETAIL [purge] - with `new`. The trash gets the replaced data. `new` has taken space since the agent's
# check, so the entry might now be evicted at once.
replace_disk() {
    flush new || fail "cannot write to the host's disk"
    [ ! -e disk ] || [ "$2" = purge ] ||
        { "$tool" volume make-room 0 && "$tool" volume trash disk snapshot "$1" ""; } 2>/dev/null ||
        fail "the host cannot keep the present data in its trash: free disk space there, or add --purge"
    rm -f unserved || fail "cannot write to the host's disk"
    keep disk
    rm -f grow
}

# remove_directory FOLDER
remove_directory() {
    gone=${1%/*/*}/.gone-$$
    mv "$1" "$gone" && rm -rf "$gone"
}

# move_to_trash FOLDER ID - of the volume that is entered. Whoever waits for its lock finds none.
move_to_trash() {
    mv -T "$1" "${1%/*/*}/.trash/$2/data" 2>/dev/null || return
    rm -f lock words new merge
    flush .. "${1%/*}"
    return 0
}

# discard - drops unfinished work, and the directory too if only an import has made it
discard() {
    rm -f new sums "commit-${import:-}"
    find . -maxdepth 1 -name 'commit-*' -mmin +1 -delete # a newer marker's import may wait for the lock
    for file in disk vm with-* for-* snapshot-* standby; do
        [ ! -e "$file" ] || return 0
    done
    remove_directory "$PWD"
}

# --- images ---

label() { e2label "$1" 2>/dev/null; }

# host_size - the size of a thin volume, which can fill the host's disk
host_size() {
    bytes=$(($(stat -f -c '%b * %S' .)))
    bytes=$((bytes < 1000000000 ? 1000000000 : bytes))
    echo $((bytes > 10000000000000 ? 10000000000000 : bytes))
}

# allocate FILE SIZE LABEL - reserves all blocks, except of a thin volume or on a tmpfs
allocate() {
    if [ "$3" != fly-thin ] && [ "$(stat -f -c %T .)" != tmpfs ]; then
        words=$(LC_ALL=C fallocate -l "$2" "$1" 2>&1) && return
        case $words in
        *"not supported"*) ;;
        *) fail "not enough disk space on the host" ;;
        esac
    fi
    truncate -s ">$2" "$1" || fail "cannot write to the host's disk"
}

# need_space_for SIZE LABEL - before `new` is allocated
need_space_for() {
    [ "$2" = fly-thin ] && return
    touch new
    missing=$(($1 - $(stat -c '%b * %B' new)))
    "$tool" volume need-space $((missing > 0 ? missing : 0)) || exit 1
}

# create SIZE LABEL - an empty file system in `new`
create() {
    allocate new "$1" "$2"
    extended=lazy_itable_init=1,lazy_journal_init=1,nodiscard kind=$2
    set -- -qF -t ext4 -m0 -O ^resize_inode -i $(($1 < 536870912 ? 4096 : 8192)) -L "$kind"
    if [ "$kind" = fly-thin ]; then # the host stores all of a used journal, and of zeroed inode tables
        set -- "$@" -J size=64
        mke2fs "$@" -E "$extended,assume_storage_prezeroed=1" new >/dev/null 2>&1 && return
    fi
    mke2fs "$@" -E "$extended" new >&2 ||
        fail "mke2fs cannot create the file system: apt install e2fsprogs"
}

copy() {
    "$tool" volume clone "$1" new 2>/dev/null && return
    rm -f new
    cp --reflink=never --sparse=always "$1" new || fail "not enough disk space on the host for a copy"
}

# mounted COMMAND... - runs it with the file system at `mount`, whichever VMs have that mounted. It
# uses a mount of its own, because those VMs may end at any time. A loop device keeps its image while
# it is open.
mounted() (
    device=$(losetup -nO NAME -j disk) && [ -n "$device" ] && exec 7<"$device" &&
        [ "$(losetup -nO NAME -j disk)" = "$device" ] && mkdir -p mount || exit 1
    # shellcheck disable=SC2016
    DEVICE=$device unshare -m sh -c 'mount -n -t ext4 -o "$0" "$DEVICE" mount && exec "$@"' "$options" "$@"
)

thaw() {
    [ -e frozen ] || return 0
    mounted fsfreeze -u mount 2>/dev/null
    rm -f frozen
}

# clean_after DIRECTORY 'NAME:STAMP ...' - thaws these volumes and drops their copies, unless another
# operation has them now
clean_after() {
    for member in $2; do
        (cd "$1/${member%:*}" && { [ -e frozen ] || [ -e new ]; } && exec 9>>lock && flock -w 2 9 &&
            thaw && rm -f new sums)
    done
}

can_reflink() {
    [ ! -e standby ] || return 1 # `disk` is a FUSE mount
    echo >sums && cp --reflink=always sums new 2>/dev/null && "$tool" volume may-clone disk 2>/dev/null
    set -- $?
    rm -f sums new
    return "$1"
}

# capture_tracked - with a standby, qemu-storage-daemon holds the moment while the writers go on
capture_tracked() {
    [ -e standby ] && : >frozen || return
    "${tool%/*}/flyvolume" --capture "$(losetup -nO NAME -j disk)" 2>/dev/null && rm frozen && return
    thaw
    rm -f new
    return 1
}

# capture - `new` becomes the volume as it is at one moment. Writers wait only for the last pass.
capture() {
    exec 8<disk
    if flock -n 8; then
        if can_reflink; then copy disk; else "$tool" volume mirror disk new sums || exit 1; fi
    elif ! capture_tracked; then
        set -- "$tool" volume mirror disk new sums
        mounted sync -f mount 2>/dev/null
        if can_reflink; then
            set -- copy disk
        else
            "$@" && flush new || exit 1 # else the freeze would compete with the copy's writeback
            mounted sync -f mount 2>/dev/null
        fi
        : >frozen
        mounted fsfreeze -f mount 2>/dev/null || flock -w 5 8 || mounted fsfreeze -f mount ||
            fail "cannot freeze the file system"
        "$@" || exit 1
        thaw
    fi
    exec 8<&-
    rm -f sums
}

# --- growth ---

# read_sizes - $size is the file system's. $wanted is larger while a growth is unfinished.
read_sizes() {
    size=$(stat -c %s disk) wanted=$size
    [ ! -e grow ] || read -r wanted size <grow
}

# want SIZE - records the growth, so that it continues after a crash
want() {
    wanted=$(($1 > wanted ? $1 : wanted))
    echo "$wanted $size" >new && keep grow
}

# The kernel resizes a mounted file system only with CAP_SYS_RESOURCE.
can_grow_online() {
    [ $((0x$(sed -n 's/^CapEff:\s*//p' /proc/self/status) >> 24 & 1)) = 1 ]
}

# grow_online - in place; the journal makes it crash-safe
grow_online() (
    can_grow_online || exit 1
    [ ! -e standby ] || { exec 6<standby && flock -w 60 6; } || exit 1
    [ ! -e standby ] || "${tool%/*}/flyvolume" --grow "$wanted" 2>/dev/null ||
        fail "cannot extend the volume: check the host's free disk space"
    have=$(stat -c %s disk)
    if [ -e standby ] && [ "$wanted" -gt "$have" ] && [ "$(label disk)" != fly-thin ]; then
        # qemu-storage-daemon reserves only space beyond the end
        fallocate -o "$have" -l $((wanted - have)) disk || fail "not enough disk space on the host"
    fi
    { [ -e standby ] && [ "$have" -ge "$wanted" ]; } || allocate disk "$wanted" "$(label disk)"
    flush disk || exit 1
    exec 8<disk
    if flock -n 8; then
        exec 5>>disk.users && flock -w 5 5 && mkdir -p mount || exit 1 # no VM may join this loop device
        # shellcheck disable=SC2016
        unshare -m sh -c 'mount -n -t ext4 -o "loop,$0" disk mount &&
            resize2fs "$(findmnt -no SOURCE mount)" && umount -n mount' "$options"
    else
        # shellcheck disable=SC2016
        mounted sh -c 'losetup -c "$DEVICE" && resize2fs "$DEVICE" && sync -f mount'
    fi >/dev/null 2>&1 && rm grow && flush .
)

# enlarge_new SIZE - the file system in `new` gets that size
enlarge_new() {
    kind=$(label new)
    need_space_for "$1" "$kind"
    e2fsck -fp new >/dev/null 2>&1
    [ $? -le 1 ] || fail "the file system has errors that e2fsck cannot repair by itself"
    allocate new "$1" "$kind"
    resize2fs new >/dev/null 2>&1 || fail "resize2fs cannot grow the file system"
    allocate new "$1" "$kind" # resize2fs trims the file to whole blocks
}

# copy_snapshot FILE - into `new`, which gets at least the size of the volume
copy_snapshot() {
    copy "$1"
    read_sizes
    if [ "$(stat -c %s new)" -lt "$size" ] && [ "$(label new)" = "$(label disk)" ]; then
        enlarge_new "$size"
    else
        allocate new "$(stat -c %s new)" "$(label new)"
    fi
}

# grow_offline - on a copy, because an interrupted resize2fs destroys a file system
grow_offline() {
    trap 'rm -f new' EXIT
    no_standby
    copy disk
    enlarge_new "$wanted"
    keep disk
    rm grow && flush .
}

# prepare FOLDER SIZE LABEL PATIENCE - before a VM starts. SIZE 0: none is stated.
prepare() {
    if [ ! -e "$1/disk" ]; then
        enter "$1"
        [ ! -e disk ] || return 0
        size=$2
        [ "$size" != 0 ] || size=$([ "$3" = fly-thin ] && host_size || echo 1000000000)
        create "$size" "$3"
        keep disk
        return
    fi
    cd "$1" || exit 1
    if [ -e restoring ]; then # the keeper waits for it
        (enter "$1") </dev/null >/dev/null 2>&1 &
        return 0
    fi
    read_sizes
    target=$(($2 > wanted ? $2 : wanted))
    if [ "$3" = fly-thin ] && [ $((size * 11 / 10)) -lt "$(host_size)" ] && can_grow_online &&
        [ "$(label disk)" = fly-thin ]; then # it has moved, or the host's disk has grown
        target=$(host_size)
    fi
    [ "$target" -gt "$size" ] || return 0
    exec 9>>lock 2>words
    flock -w 5 9 && read_sizes && [ "$target" -gt "$size" ] || return 0
    want "$target"
    grow_online && return
    # a copy may take long, so the keeper starts now and waits for the lock on `disk`
    exec 8<disk
    if flock -w "$4" 8; then
        grow_offline </dev/null >/dev/null &
    fi
}

# prepare_cache - of half the host's disk. A host without thin disks reserves all blocks, and so takes less.
prepare_cache() {
    size=$(($(host_size) / 2)) kind=fly-thin
    size=$((size < 40000000000 ? size : 40000000000))
    [ -w /sys/dev/block ] || size=$((size / 4)) kind=fly-nested
    prepare "$PWD" "$size" "$kind"
}

# --- transfers: the stream is on stdin and stdout ---

# export_tar - of `new`, which disappears with this process
export_tar() {
    mkdir -p mount
    # shellcheck disable=SC2016
    exec unshare -m sh -c 'mount -n -t ext4 -o "loop,$1" new mount && rm new && exec 9>&- &&
        mkdir -p "$2" && { rmdir mount/lost+found 2>/dev/null; exec "$0" volume send-tar "$2"; }' \
        "$tool" "$options" "$(case $(label new) in fly-*) echo mount/data ;; *) echo mount ;; esac)"
}

# import_tar SIZE - into `new`. SIZE 0: that of the replaced volume, or thin.
import_tar() {
    kind=fly-nested size=$1
    if [ "$size" = 0 ] && [ -e disk ] && [ "$(label disk)" != fly-thin ]; then
        size=$(stat -c %s disk)
    elif [ "$size" = 0 ] && [ -w /sys/dev/block ]; then
        kind=fly-thin size=$(host_size)
    elif [ "$size" = 0 ]; then
        fail "this host does not support thin volumes: give a --size"
    fi
    need_space_for "$size" "$kind"
    create "$size" "$kind"
    mkdir -p mount
    # shellcheck disable=SC2016
    unshare -m sh -c 'mount -n -t ext4 -o "loop,$1" new mount && mkdir -m 755 mount/data &&
        "$0" volume receive-tar mount/data && umount -n mount' "$tool" "$options" || exit 1
}

# import_image - into `new`. A replaced volume keeps its size, unless the image is larger.
import_image() {
    "$tool" volume receive-image new || exit 1
    kind=$(label new) || fail "the image does not contain an ext4 file system"
    # the size of a thin volume is the host's, which an image of fixed size would reserve
    if [ -e disk ] && { [ "$kind" = fly-thin ] || [ "$(label disk)" != fly-thin ]; }; then
        read_sizes
        [ "$(stat -c %s new)" -ge "$wanted" ] || { enlarge_new "$wanted" && return; }
    fi
    need_space_for "$(stat -c %s new)" "$kind"
    allocate new "$(stat -c %s new)" "$kind"
}

# recover_files - whether or not VMs have the volume mounted
recover_files() {
    exec 8<disk
    if flock -n 8; then
        exec 5>>disk.users && flock -w 5 5 && mkdir -p mount || fail "the volume is busy: try again"
        # shellcheck disable=SC2016
        unshare -m sh -c 'mount -n -t ext4 -o "loop,$1" disk mount &&
            "$0" volume recover mount/data && umount -n mount' "$tool" "$options"
    else
        mounted "$tool" volume recover mount/data
    fi || fail "cannot mount the volume: try again"
}

what=$1
shift
trap 'exit 1' HUP INT TERM
case $what in
ready) # VM ALL PROGRAM [ARGUMENT...] - once its volumes exist; the keeper waits until they are free
    vm=$1 all=$2
    shift 2
    for holder in "$all"/*/*/vm "$all"/*/*/"for-$vm" "$all"/*/*/"with-$vm"; do
        [ -e "$holder" ] && read -r id size _ _ kind _ <"$holder" && [ "$id" = "$vm" ] || continue
        patience=15
        [ "${holder##*/}" = vm ] || patience=2 # other VMs may keep the volume mounted
        (prepare "${holder%/*}" "$size" "${kind#-}" "$patience") || [ -e "${holder%/*}/disk" ] || exit 1
        rm -f "${holder%/*}/for-$vm"
    done
    exec "$@"
    ;;
cache) # OWNER ALL PROGRAM [ARGUMENT...] - once the owner's build cache exists (../build_caches.c)
    cache=$2/$1
    shift 2
    (umask 077 && mkdir -p "$cache" && touch "$cache") || fail "cannot create the build cache"
    [ -e "$cache/disk" ] || (cd "$cache" && prepare_cache) || exit 1
    exec "$@"
    ;;
snapshot) # FOLDER NUMBER
    enter "$1"
    trap 'thaw; rm -f new sums' EXIT
    capture
    keep "snapshot-$2"
    ;;
restore) # FOLDER NUMBER [purge] - the volume keeps its size
    enter "$1"
    no_standby
    alone 20
    trap 'rm -f new' EXIT
    copy_snapshot "snapshot-$2"
    replace_disk "before the restore of snapshot $2" "$3"
    ;;
grow) # FOLDER SIZE
    enter "$1"
    read_sizes
    busy="this host cannot grow a mounted volume: stop the VMs that use it, and run this command again"
    can_grow_online || { no_standby && exec 8<disk && flock -w 5 8; } || fail "$busy"
    want "$2"
    grow_online && exit
    can_grow_online && { { exec 8<disk && flock -w 5 8; } || fail "$busy"; }
    grow_offline
    ;;
export) # FOLDER tar|image SNAPSHOT - SNAPSHOT 0: the present state
    enter "$1" 600
    trap 'thaw; rm -f new sums' EXIT
    if [ "$3" = 0 ]; then capture; else copy "snapshot-$3"; fi
    [ "$2" = image ] || export_tar
    exec 7<new && rm new && exec "$tool" volume send-image /dev/fd/7 9>&-
    ;;
moment) # DIRECTORY 'NAME:STAMP ...' PAUSE-LIMIT-MS - exports several volumes of the owner of DIRECTORY
    trap 'clean_after "$1" "$2"' EXIT
    "$tool" volume moment "$@" || exit 1
    trap - EXIT
    ;;
import) # FOLDER tar|image SIZE trash|purge|"" ID - the agent creates commit-ID when the client has sent all
    enter "$1"
    import=$5
    trap discard EXIT
    no_standby
    if [ -e disk ]; then
        [ -n "$4" ] || fail "the volume already exists"
        alone 20
    fi
    if [ "$2" = image ]; then import_image; else import_tar "$3"; fi
    [ -e "commit-$5" ] || fail "the import was interrupted"
    replace_disk "before an import" "$4"
    rm -f words
    ;;
trash-snapshot) # FOLDER NUMBER
    enter "$1"
    "$tool" volume trash "snapshot-$2" snapshot "snapshot $2" "" 2>/dev/null || no_trash
    rm -f "snapshot-$2"
    ;;
upgrade | roll-back | undo) change_data "$what" "$@" ;;
remove) # FOLDER [NUMBER [ID]] - without a number all of it, into the pending entry ID of the trash
    enter "$1"
    if [ -n "$2" ]; then
        rm -f "snapshot-$2"
    else
        no_standby
        [ ! -e disk ] || alone 20
        if [ -n "$3" ]; then move_to_trash "$1" "$3" || no_trash; else remove_directory "$1"; fi
    fi
    ;;
recover) # FOLDER - stdin is an archive from the trash, whose files return to the volume
    enter "$1"
    rm -f unserved
    recover_files
    ;;
unpack) # FOLDER - the same archive becomes a new volume
    enter "$1"
    trap discard EXIT
    [ ! -e disk ] || fail "the volume already exists"
    if [ -w /sys/dev/block ]; then import_tar 0; else import_tar 1000000000; fi
    keep disk
    ;;
clean) # ALL - what was killed in between; what still works is left alone
    for folder in "$1"/*/*/; do
        for file in frozen new sums; do
            [ -e "$folder$file" ] && (cd "$folder" && exec 9>>lock && flock -n 9 && thaw && discard)
        done
    done
    rm -rf "$1"/.gone-*
    for folder in "$1"/*/*/restoring "$1"/*/*/restoring.new; do
        [ ! -e "$folder" ] || (enter "${folder%/*}" 0)
    done
    ;;
esac
