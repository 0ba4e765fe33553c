#!/bin/bash
# The work on a volume's bytes survives being killed: a fill or a merge is finished by the next run, and a growth
# leaves the old image. The second pass of a snapshot makes the copy equal.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
needs_root
needs strace mke2fs resize2fs e2fsck dumpe2fs debugfs

unshare -U sleep 1000 &
holder=$!
has_namespace() { [ "$(readlink "/proc/$holder/ns/user")" != "$(readlink /proc/self/ns/user)" ]; }
wait_for 10 "a user namespace" has_namespace
for map in uid_map gid_map; do echo "0 0 65536" >"/proc/$holder/$map"; done
exec {namespace}<"/proc/$holder/ns/user"
kill "$holder"

# in_volume SOURCE COMMAND... - with the descriptors that a keeper passes
in_volume() { "${@:2}" <"$1" 3<"$tmp/volume" 4<&"$namespace"; }
# killed_at CALL NUMBER SOURCE VERB... - fails if the verb ends before that system call
killed_at() {
    ! in_volume "$3" strace -o /dev/null -e "trace=$1" -e "inject=$1:signal=KILL:when=$2" flylayer volume "${@:4}"
} 2>/dev/null
new_volume() { rm -rf "$tmp/volume" && mkdir -p "$tmp/volume/data"; }
same_as() { expect_exit 0 diff -r --no-dereference "$1" "$tmp/volume/data"; }

mkdir -p "$tmp"/old/{pg/base,gone,swap}
for file in pg/PG_VERSION pg/base/table gone/file swap/file text; do echo one >"$tmp/old/$file"; done
cp -r "$tmp/old" "$tmp/new"
rm -r "$tmp"/new/{gone,swap,text}
mkdir "$tmp/new/text"
for file in swap text/file added; do echo two >"$tmp/new/$file"; done
ln -s added "$tmp/new/link"

# survives FIRST SOURCE VERB... - is killed at each rename in turn. The volume has FIRST before, unless that is empty.
survives() {
    local call turn kills=0
    for call in '?rename' '?renameat' renameat2; do
        for ((turn = 1; ; turn++)); do
            new_volume
            [ -z "$1" ] || expect_exit 0 in_volume "$1" flylayer volume seed 0 0
            killed_at "$call" "$turn" "${@:2}" || break
            kills=$((kills + 1))
            expect_exit 0 in_volume "$2" flylayer volume "${@:3}"
            same_as "$2"
        done
    done
    [ "$kills" -ge 5 ] || fail "it was killed only $kills times"
}

step "a fill, a first merge with a database, and a merge that changes the types of files"
survives "" "$tmp/old" fill ""
survives "" "$tmp/old" seed 0 0
survives "$tmp/old" "$tmp/new" seed 0 0

step "files that a merge removes are in the trash first, also if it is killed, and their recovery replaces nothing"
image=$tmp/host/ann/site/disk
mkdir -p "${image%/*}"
recover() { (cd "${image%/*}" && flylayer volume recover "$tmp/volume/data" <"$archive"); }
for turn in 1 2 3 4; do
    new_volume
    rm -rf "$tmp/host/.trash"
    expect_exit 0 in_volume "$tmp/old" flylayer volume seed 0 0 "$image"
    chown 33:34 "$tmp/volume/data/gone"{,/file}
    killed_at '?rename,?renameat,renameat2' "$turn" "$tmp/new" seed 0 0 "$image" || fail "it was not killed"
    expect_exit 0 in_volume "$tmp/new" flylayer volume seed 0 0 "$image"
    same_as "$tmp/new"
    archive=$(find "$tmp/host/.trash" -name data | head -n 1)
    expect_equal "$(tar -tf "$archive" | sort | xargs)" "gone/ gone/file swap/file text" "the archive"
done
expect_exit 1 recover
expect_text "$err" "other files now have 2 of the paths"
expect_equal "$(cat "$tmp/volume/data"/{gone/file,swap,text/file} | xargs)" "one two two" "the files"
expect_equal "$(stat -c %u:%g "$tmp/volume/data/gone"{,/file} | xargs)" "33:34 33:34" "the owners"
rm -r "$tmp/volume/data"/{swap,text}
expect_exit 0 recover
expect_equal "$(cat "$tmp/volume/data"/{swap/file,text} | xargs)" "one one" "the remaining files"

step "only a first copy takes the project's attributes, also if it is killed, and links lead them nowhere"
cp -a "$tmp/new" "$tmp/owned"
printf '%s\0' "33 34 $((8#750)) 1000 " "35 36 $((8#4600)) 2000 swap" "7 7 0 1 link" "7 7 0 1 ../data/added" \
    "70000 7 0 1 added" "-1 7 0 1 added" "7 7 added" "" "7 7 0 1 absent" >"$tmp/owned/.flylight-attributes"
attributes() { (cd "$tmp/volume/data" && stat -c '%u:%g %a' . swap added | paste -sd,); }
new_volume
killed_at '?rename,?renameat,renameat2' 3 "$tmp/owned" seed 0 0 || fail "it was not killed"
expect_exit 0 in_volume "$tmp/owned" flylayer volume seed 0 0
same_as "$tmp/new"
expect_equal "$(attributes)" "33:34 750,35:36 600,0:0 644" "the attributes"
expect_equal "$(stat -c %Y "$tmp/volume/data/swap")" 2000 "the modification time"
chown 9:9 "$tmp/volume/data/swap"
rm "$tmp/owned/link"
expect_exit 0 in_volume "$tmp/owned" flylayer volume seed 0 0
expect_text "$out" "the project no longer has them: 1"
expect_equal "$(attributes)" "33:34 750,9:9 600,0:0 644" "the attributes after a later merge"

step "files that the first merge marks as data are never removed, also from an imported volume"
printf '%s\0' "data gone/file" "7 7 0 1 text" >"$tmp/old/.flylight-attributes"
new_volume
cp -r "$tmp"/old/* "$tmp/volume/data"
expect_exit 0 in_volume "$tmp/old" flylayer volume seed 0 0
expect_equal "$(stat -c %u "$tmp/volume/data/text")" 0 "the owner of an imported file"
expect_exit 0 in_volume "$tmp/new" flylayer volume seed 0 0
expect_exit 0 cmp "$tmp"/{old,volume/data}/gone/file

step "a second pass follows writes, new holes and filled holes"
truncate -s 9000001 "$tmp/image"
put() { dd if=/dev/urandom of="$tmp/image" bs=1000 seek="$1" count="$2" conv=notrunc status=none; }
put 0 3000
expect_exit 0 flylayer volume mirror "$tmp"/{image,copy,sums}
put 100 1 && put 8990 10 && fallocate -p -o 1048576 -l 1048576 "$tmp/image"
expect_exit 0 flylayer volume mirror "$tmp"/{image,copy,sums}
expect_exit 0 cmp "$tmp"/{image,copy}

step "a volume of an older release grows, and a killed growth continues at the next start"
volume=$tmp/volumes/ann/db
mkdir -p "$volume" "$tmp/bin"
truncate -s 10000000 "$volume/disk"
expect_exit 0 mke2fs -qF -t ext4 -m0 -O ^resize_inode -i 4096 -d "$tmp/old" "$volume/disk"
volumes() { sh -c "$(cat "$root/node/platform/runtime/agent/volume/volumes.sh")" flylayer "$@"; }
# shellcheck disable=SC2016
printf '#!/bin/sh\n[ ! -f "$1" ] || echo damage >"$1"\nkill -KILL 0\n' >"$tmp/bin/resize2fs"
chmod +x "$tmp/bin/resize2fs"
! PATH=$tmp/bin:$PATH setsid -w sh -c "$(cat "$root/node/platform/runtime/agent/volume/volumes.sh")" flylayer grow "$volume" 40000000 \
    2>/dev/null || fail "the growth was not killed"
echo "krvnwd50h8q9 0 0 db -" >"$volume/vm"
expect_exit 0 volumes ready krvnwd50h8q9 "$tmp/volumes" flock "$volume/lock" true
expect_exit 0 e2fsck -fn "$volume/disk"
expect_exit 0 dumpe2fs -h "$volume/disk"
[ "$(awk '/^Block count/ { print $3 }' "$out")" -gt 39000 ] || fail "the file system has not grown"
expect_exit 0 debugfs -R 'cat /pg/base/table' "$volume/disk"
expect_text "$out" one
