#!/bin/bash
# Volumes are imported, exported and grown through an edge that is not their host. Whatever fails changes nothing.
# Labels: slow cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

knows_all() {
    flyrpc slice list --json >"$out" 2>"$err" </dev/null &&
        jq -e 'length == 2 and all(.[]; .state == "serving")' "$out" >/dev/null
}
volume_is() {
    flyrpc volume list --json >"$out" 2>"$err" </dev/null && jq -e ".[] | select(.name == \"$1\") | $2" "$out" >/dev/null
}
# launched VOLUME PROGRAM
launched() {
    expect_exit 0 flyrpc launch --json --timeout 60s --region SIN --cores 1 --memory 100MB --wait --volume "$1" -- sh -c "$2"
    vm=$(json_get .id)
}
inside() { expect_exit 0 flyrpc exec "$vm" -- sh -c "$1"; }
# describe DIRECTORY - all that an archive must keep
describe() (
    cd "$1" && stat -c %u:%g:%a . && find . -mindepth 1 -printf '%p %y %m %U %G %n %l %Ts\n' | sort &&
        find . -type f -exec cksum {} + | sort &&
        python3 -c 'import os; print(os.getxattr("private/table", "user.origin"))'
)
# exported NAME [OPTION...] - unpacks it as $tmp/back
exported() {
    expect_exit 0 flyrpc volume export "$1" "$tmp/back.tar" "${@:2}"
    rm -rf "$tmp/back" && mkdir "$tmp/back"
    expect_exit 0 tar -C "$tmp/back" --xattrs --numeric-owner --delay-directory-restore -xpf "$tmp/back.tar"
}
has_source() {
    exported "$1"
    describe "$tmp/source" >"$tmp/source.list" && describe "$tmp/back" >"$tmp/back.list" || fail "cannot list the files"
    expect_exit 0 diff -a "$tmp/source.list" "$tmp/back.list"
}
scopes=regions,launch,run,read,destroy,exec

step "two hosts"
cluster_init a --region SIN --roles-for-join peer,edge,admit
start_member a --host
cluster_join b --region SIN --roles peer,edge,admit
start_member b --host
use_edges "$scopes" a
wait_for 30 "the edge to know both" knows_all
expect_exit 0 flyrpc slice list --json
slice=$(json_get '.[] | select(.owner == "b") | .slice')
expect_exit 0 flyrpc machines --json
machine=$(json_get "[.. | objects | select(.slice? == \"$slice\")][0].name")
directory() { echo "$tmp/b/state/volumes"/*/"$1"; }

step "a directory moves in before any VM exists, and comes back the same"
mkdir -p "$tmp/source/private" "$tmp/source/empty"
(
    cd "$tmp/source" || exit
    head -c 5000000 /dev/urandom >private/table
    python3 -c 'import os; os.setxattr("private/table", "user.origin", b"docker")'
    ln private/table hard && ln -s /etc/passwd link && mkfifo pipe
    truncate -s 8M sparse && echo middle >>sparse && truncate -s 9M sparse
    echo 1 >$'e\xcc\x81' && echo 2 >$'\xc3\xa9' && echo 3 >$'latin\xe9'
    chown -R 999:70 private && chmod 2700 private && chown 33:33 . && chmod 755 .
)
tar -C "$tmp/source" --xattrs --sparse -cf "$tmp/source.tar" .
gzip -1k "$tmp/source.tar"
expect_exit 0 flyrpc volume import shop_db.data "$tmp/source.tar.gz" --machine "$machine" --json
expect_json ".bytes == $(stat -c %s "$tmp/source.tar.gz")"
expect_json '.machine == $m' --arg m "$machine"
volume_is shop_db.data '.thin and .used_bytes > 5000000 and .used_bytes < 9000000' || fail "volumes: $(cat "$out")"
has_source shop_db.data
launched shop_db.data:/v 'exec sleep 100000'
inside 'stat -c %u:%g:%a /v/private; ls -A /v | grep -c lost; true'
expect_equal "$(cat "$out")" $'999:70:2700\n0' "the owner in the VM, and lost+found"

step "a volume is replaced only with confirmation, and not under a running VM"
expect_exit 1 flyrpc volume import shop_db.data "$tmp/source.tar"
expect_text "$err" "add --yes"
expect_exit 1 flyrpc volume import shop_db.data "$tmp/source.tar" --yes
expect_text "$err" "stop the VM first"
expect_exit 0 flyrpc destroy "$vm"
wait_for 60 "the VM's end" nothing_left b

step "bad input changes nothing"
mkdir "$tmp/other" && echo other >"$tmp/other/file"
tar -C "$tmp/other" -cf "$tmp/other.tar" file
head -c 1024 "$tmp/other.tar" >"$tmp/bad-1" # ends between two entries
head -c 3000000 "$tmp/source.tar" >"$tmp/bad-2"
head -c 3000 /dev/urandom >"$tmp/bad-3"
: >"$tmp/bad-4"
tar -C "$tmp/other" --owner=100000 -cf "$tmp/bad-5" file
for bad in "$tmp"/bad-*; do
    expect_exit 1 flyrpc volume import shop_db.data "$bad" --yes
done
expect_text "$err" "0 to 65535"
head -c 12000000 /dev/urandom >"$tmp/other/large" && tar -C "$tmp/other" -cf "$tmp/large.tar" .
expect_exit 1 flyrpc volume import shop_small "$tmp/large.tar" --size 10MB
expect_text "$err" "larger --size"
[ ! -e "$(directory shop_small)" ] || fail "a failed import left a volume"

step "an import whose node is killed changes nothing, although all of the archive has arrived"
mkfifo "$tmp/slow"
flyrpc volume import shop_db.data --yes <"$tmp/slow" >/dev/null 2>&1 &
importer=$!
exec {slow}>"$tmp/slow"
cat "$tmp/large.tar" >&"$slow"
has_arrived() {
    local pid
    for pid in $(pgrep -x flylayer); do cmp -s "/proc/$pid/root/large" "$tmp/other/large" && return; done
    return 1
}
wait_for 60 "the files to arrive" has_arrived
kill9_node b
exec {slow}>&-
start_member b --host
! wait "$importer" || fail "the interrupted import succeeded"
wait_for 60 "the edge to know both" knows_all
wait_for 60 "the import to end" volume_is shop_db.data '.busy | not'
has_source shop_db.data

step "an export under writes shows one moment"
expect_exit 0 flyrpc volume import shop_fixed "$tmp/other.tar" --size 30MB # beside the project's other volume
launched shop_fixed:/v 'cd /v; i=0; while :; do i=$((i + 1)); for f in a z; do
    yes $i | head -c 300000 >tmp; mv tmp $f; done; done'
wait_for 30 "the writer" flyrpc exec "$vm" -- test -e /v/z 2>/dev/null </dev/null
for _ in 1 2; do
    exported shop_fixed
    a=$(head -n 1 "$tmp/back/a") z=$(head -n 1 "$tmp/back/z")
    [ "$a" = "$z" ] || [ "$a" = $((z + 1)) ] || fail "the files are from rounds $a and $z"
    cmp -s "$tmp/back/a" <(yes "$a" | head -c 300000) || fail "the file is torn"
done
expect_exit 0 flyrpc volume snapshot shop_fixed
expect_exit 0 e2fsck -fn "$(directory shop_fixed)/snapshot-1"

step "a volume grows, online if the kernel lets the host, and never shrinks"
expect_exit 1 flyrpc volume grow shop_fixed 20MB
expect_text "$err" "cannot shrink"
expect_exit 0 flyrpc volume grow shop_db.data 20MB
expect_text "$err" "stays thin"
run flyrpc volume extend shop_fixed 60MB
if [ $((0x$(sed -n 's/^CapEff:\s*//p' /proc/self/status) >> 24 & 1)) = 1 ]; then
    expect_equal "$code" 0 "the exit code of online growth"
else
    expect_text "$err" "stop the VMs"
    expect_exit 0 flyrpc stop "$vm"
    settles '.state == "VM_STATE_STOPPED"'
    expect_exit 0 flyrpc volume grow shop_fixed 60MB
    expect_exit 0 flyrpc start "$vm"
    settles '.state == "VM_STATE_STARTED"'
fi
inside 'head -c 40000000 /dev/zero >/v/large && grep other /v/file'
wait_for 30 "the usage" volume_is shop_fixed '.size_bytes == 60000000 and .used_bytes > 40000000'
expect_exit 0 flyrpc destroy "$vm"
wait_for 60 "the VM's end" nothing_left b
expect_exit 0 flyrpc volume restore shop_fixed # of the smaller volume
launched shop_fixed:/v:90MB 'exec sleep 100000'
inside 'head -c 70000000 /dev/zero >/v/large && grep other /v/file'
expect_exit 0 flyrpc destroy "$vm"
wait_for 60 "the VM's end" nothing_left b

step "an image comes back byte for byte, and only an admin imports one"
expect_exit 0 flyrpc volume export shop_fixed "$tmp/image" --image
[ "$(stat -c %s "$tmp/image")" -lt 20000000 ] || fail "the export contains the image's holes"
expect_exit 77 flyrpc volume import shop_copy "$tmp/image" --image
expect_exit 77 flyrpc volume export shop_fixed "$tmp/theirs" --subject somebody
use_edges "$scopes,admin" a
head -c -16 "$tmp/image" >"$tmp/short"
expect_exit 1 flyrpc volume import shop_copy "$tmp/short" --image
expect_text "$err" truncated
expect_exit 0 flyrpc volume import shop_copy "$tmp/image" --image
expect_exit 0 cmp "$(directory shop_fixed)/disk" "$(directory shop_copy)/disk"

step "a symbolic link in an image does not lead an export or a VM to the host's files"
mkdir "$tmp/linked" && ln -s "$tmp/other" "$tmp/linked/data"
expect_exit 0 mke2fs -qF -t ext4 -L fly-nested -d "$tmp/linked" "$tmp/linked.ext4" 12M
flylayer volume send-image "$tmp/linked.ext4" >"$tmp/image" || fail "cannot convert the image"
expect_exit 0 flyrpc volume import shop_copy "$tmp/image" --image --yes
expect_exit 1 flyrpc volume export shop_copy "$tmp/linked.tar"
expect_text "$err" "Not a directory"
expect_exit 0 flyrpc launch --json --timeout 60s --region SIN --cores 1 --memory 100MB --volume shop_copy:/v -- true
vm=$(json_get .id)
wait_for 60 "the keeper to refuse the volume" log_has "cannot be mounted: Not a directory"
expect_exit 0 flyrpc destroy "$vm"
wait_for 60 "the VM's end" nothing_left b

step "a listing has more volumes than fit into one answer of the agent"
mkdir "$(dirname "$(directory shop_copy)")"/a-rather-long-name-of-a-volume-{1..1500}
expect_exit 0 flyrpc volume list --json --timeout 60s
expect_json 'map(.name) | length == 1503 and (unique | length == 1503)'
stop_node a
stop_node b
