# upgrades.sh - the functions of volumes.sh that take and restore the snapshots of a rollout.
#
# Each operation acts on several volumes together, and may be repeated after a crash at any point.
# It exits 1 if it has changed no volume, 4 if there is nothing to save or undo, and 3 if it must be repeated.
#
# An undo needs proof that it drops no acknowledged write. `unserved` is written while no VM has the
# volume mounted, and the agent removes it before a VM of another release starts. A VM of the new
# release leaves `served-ID`, unless its program has ended without traffic.
# shellcheck shell=sh disable=SC2154

has_flag() { case $flags in *"$1 "*) ;; *) false ;; esac }
has_entry() { [ -e "$trash/$1/data/disk" ]; }

# visit NAME:ENTRY:SOURCE - ENTRY gets the volume's present data, and SOURCE has the data to restore
visit() {
    name=${1%%:*} source=${1##*:} entry=${1#*:}
    entry=${entry%:*}
    cd "$owner/$name" 2>/dev/null && [ -e disk ] || fail "volume '$name' does not exist on the host"
}

# each STEP - on one volume after the other
each() {
    for item in $volumes; do
        visit "$item"
        "$1" || exit
    done
}

# holding STEP THEN ITEM... - runs THEN while it holds the locks and traps that STEP has taken on each
holding() {
    [ $# -gt 2 ] || {
        ("$2") # a trap needs its working directory
        return
    }
    (
        step=$1 last=$2
        visit "$3"
        shift 3
        "$step" && holding "$step" "$last" "$@"
    )
}

# --- a snapshot ---

lock_for_copy() {
    enter . 600
    trap 'rm -f new sums' EXIT
}

check_room() {
    can_reflink && return
    bytes=$("$tool" volume data-bytes disk) || exit 1
    "$tool" volume make-room $((total += bytes))
}

# pause_writes - of the VMs that still have the volume mounted
pause_writes() {
    exec 8<disk
    if flock -w "$(has_flag shared && echo 0 || echo 1)" 8; then
        rm -f served-* && echo "$stamp" >unserved || fail "cannot write to the host's disk"
        return
    fi
    rm -f unserved
    trap thaw EXIT
    : >frozen
    mounted fsfreeze -f mount 2>/dev/null || flock -n 8 || fail "cannot freeze the file system"
}

copy_disk() {
    if can_reflink; then "$tool" volume clone disk new; else "$tool" volume mirror disk new sums; fi || exit 1
}

copy_all() { each copy_disk; }
is_saved() { has_entry "$entry"; }
save_copy() { "$tool" volume trash new upgrade "before release $release of $app" "$entry"; }

# drop_uncreated - a process that has never had a replica has no volume yet
drop_uncreated() {
    created=
    for item in $volumes; do
        [ ! -e "$owner/${item%%:*}/disk" ] && [ ! -e "$owner/${item%%:*}/standby" ] || created="$created $item"
    done
    volumes=$created
    [ -n "$volumes" ] || { echo "volume: it does not exist on the host" >&2 && exit 4; }
}

take_snapshots() {
    (each is_saved) && return
    ! has_flag late || fail "the host was interrupted"
    total=0
    each check_room
    # shellcheck disable=SC2086
    holding pause_writes copy_all $volumes || exit 1
    each save_copy
}

# --- a restore ---

# finish_restore - of the volume that is entered. `restoring` has the next `disk`. A standby's tracker
# must see every write, so with a standby it has the snapshot and the checksums of `disk` instead.
finish_restore() (
    if [ -e restoring/disk ]; then
        rm -f grow && mv restoring/disk disk || exit
    elif [ -e restoring/source ] && [ -e restoring/id ]; then
        [ ! -e standby ] || { exec 6<standby && flock -w 600 6; } || exit
        [ ! -e standby ] || "${tool%/*}/flyvolume" --detach 2>/dev/null ||
            fail "the cluster has not recorded the synchronous standby as stale"
        cp restoring/sums sums && "$tool" volume mirror restoring/source disk sums && flush disk || exit
        read_sizes
        size=$(stat -c %s restoring/source)
        [ "$size" -ge "$wanted" ] || want "$wanted" # the volume has grown since the snapshot
    fi
    if [ -e restoring/id ]; then
        rm -f sums merge unserved served-*
        [ ! -e restoring/unserved ] || cp restoring/unserved . || exit
        flush . && mv restoring/id restored && flush . restoring || exit
    fi
    rm -rf restoring && flush .
)

lock_patiently() {
    enter . 600
    trap 'rm -rf new sums restoring.new' EXIT
}

is_restored() { [ "$(cat restored 2>/dev/null)" = "$order" ]; }

check_undo() {
    is_restored && return
    if has_flag rollback; then
        [ "$(cat restored 2>/dev/null)" = "$id" ] || exit 4
    elif [ ! -e "$trash/$source/data/disk" ]; then
        exit 4
    fi
    [ "$(cat unserved 2>/dev/null)" = "$stamp" ] || fail "another VM has also used the data"
    set -- served-*
    [ ! -e "$1" ] || fail "the new release may have taken traffic"
}

exclude_vms() {
    is_restored && return
    ! has_flag late || fail "the new release has started already"
    exec 8<disk && flock -w "$(has_flag shared && echo 0 || echo 20)" 8 || fail "another VM is using volume '$name'"
}

stage_restore() {
    is_restored && return
    mkdir restoring.new && ln "$trash/$source/data/disk" restoring.new/source 2>/dev/null ||
        fail "its snapshot is no longer in the trash"
    bytes=$("$tool" volume data-bytes restoring.new/source) || exit 1
    if [ -e standby ]; then
        [ "$(stat -c %s restoring.new/source)" -le "$(stat -c %s disk)" ] &&
            [ "$(label restoring.new/source)" = "$(label disk)" ] || no_standby
        "$tool" volume make-room $((bytes + $("$tool" volume data-bytes disk))) &&
            "$tool" volume mirror disk new restoring.new/sums || exit 1
    else
        if [ "$(label restoring.new/source)" != fly-thin ]; then
            "$tool" volume make-room "$(stat -c %s disk)"
        else
            can_reflink || "$tool" volume make-room "$bytes"
        fi || exit 1
        copy_snapshot restoring.new/source
        mv new restoring.new/disk && rm restoring.new/source || exit 1
    fi
    [ "$order" != "$id" ] || echo "$stamp" >restoring.new/unserved || exit 1
    echo "$order" >restoring.new/id && flush restoring.new/* restoring.new || fail "cannot write to the host's disk"
}

save_newer() {
    is_restored && return
    "$tool" volume trash "$([ -e standby ] && echo new || echo disk)" snapshot "$detail" "$entry" && rm -f new
}

commit_restore() { is_restored || { mv restoring.new restoring && flush .; } || exit 3; }
end_restore() { [ ! -e restoring ] || finish_restore || exit 3; }

replace_data() {
    [ "$order" = "$id" ] || each check_undo
    each stage_restore
    each save_newer
    each commit_restore
    each end_restore
}

restore_snapshots() {
    [ "$order" = "$id" ] || each check_undo # a refusal need not wait for VMs
    # shellcheck disable=SC2086
    holding exclude_vms replace_data $volumes
}

# change_data upgrade|roll-back|undo OWNER-FOLDER VOLUMES STAMP FLAGS - STAMP is "SNAPSHOT APP RELEASE"
# shellcheck disable=SC2086
change_data() {
    owner=$2 trash=${2%/*}/.trash volumes=$3 stamp=$4 flags=$5
    set -- "$1" $stamp
    id=$2 app=$3 release=$4
    case $1 in
    upgrade)
        drop_uncreated
        holding lock_for_copy take_snapshots $volumes
        return
        ;;
    roll-back) order=$id detail="before release $release of $app" ;;
    undo) order=undo-$id detail="after the failed release $release of $app" ;;
    esac
    holding lock_patiently restore_snapshots $volumes
}

