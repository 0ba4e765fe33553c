#!/bin/bash
# An image looks to its program as it does with umoci and crun alone: the whole tree, its user, folder, variables
# and exit code, whoever made the image and however odd its files are.
#
# --long: also a Debian and 50,000 files, made by buildah.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/keeper.sh"

needs umoci crun python3
long=
case "${1:-}" in
--long)
    long=1
    needs buildah debootstrap
    ;;
'') ;;
*) fail "unknown argument $1" ;;
esac
layout=$tmp/layout

# alone TAG - the view of its program with umoci and crun; without a terminal's name, which only umoci gives, and
# with root's right to read what is closed
alone() {
    rm -rf "$tmp/alone"
    expect_exit 0 umoci unpack --image "$layout:$1" "$tmp/alone"
    jq '.process.terminal = false | .process.env -= ["TERM=xterm"] | .root.readonly = false |
        .process.capabilities = (["CAP_DAC_OVERRIDE"] | {bounding: ., effective: ., permitted: .}) |
        .mounts |= map(select(.type != "cgroup"))' "$tmp/alone/config.json" >"$tmp/config.json"
    mv "$tmp/config.json" "$tmp/alone/config.json"
    run unshare --mount sh -c '! [ -d /sys/fs/cgroup/unified ] || umount /sys/fs/cgroup/unified
        exec crun --root "$0/crun" --cgroup-manager=disabled run --bundle "$0/alone" "$1"' "$tmp" "alone-$id"
    expect_equal "$code" 7 "exit code"
    mv "$out" "$tmp/wanted"
}

# HOSTNAME is the host's, and so are the times of / and of new folders that no layer describes. overlayfs counts a
# name on that a higher layer removed (record 16): a case with such files sets `uncounted`.
uncounted=
plain() { sed -E ${uncounted:+-e 's/ n[0-9]+ / /'} -e 's/^(\/(new|new\/folder|usr|usr\/new)? 4.*) [0-9.]+$/\1/' -e '/^variable HOSTNAME=/d' "$1" | sort; }

# same TAG - its program sees that in a VM too
same() {
    local hex layers=()
    alone "$1"
    expect_exit 0 fly_image "$layout:$1"
    cp "$out" "$tmp/image.json"
    for hex in $(jq -r '.layers[]' "$tmp/image.json"); do
        layers+=("$tmp/layers/$hex")
        [ ! -e "$tmp/layers/$hex" ] || continue
        mkdir -p "$tmp/layers/$hex"
        (cd "$tmp/layers/$hex" && flylayer "$hex" <"$layout/blobs/sha256/$hex" >"$tmp/layers/$hex.folders") ||
            fail "the layer cannot be unpacked"
    done
    jq -j '.variables[] + "\u0000"' "$tmp/image.json" >"$tmp/env"
    start_vm "$(jq -c --arg env "$tmp/env" '{restart: "no", env_file: $env, command: (.entrypoint + .arguments),
        image: {layers: $ARGS.positional, user, folder}}' "$tmp/image.json" --args "${layers[@]}")"
    settles '.exit_code == 7'
    end_keeper
    sed -n 's/^[^ ]* out //p' "$vm"/log.[01] >"$tmp/seen"
    diff <(plain "$tmp/wanted") <(plain "$tmp/seen") >"$tmp/differs" ||
        fail "the VM sees something else than crun alone (<): $(head -n 40 "$tmp/differs")"
    printf '%s: %s lines are the same\n' "$script" "$(wc -l <"$tmp/seen")"
}

# add TAG FOLDER - as people do it: unpacks the image, copies the folder into it, and packs what is new
add() {
    rm -rf "$tmp/bundle"
    expect_exit 0 umoci unpack --image "$layout:$1" "$tmp/bundle"
    expect_exit 0 cp -a "$2/." "$tmp/bundle/rootfs/"
    expect_exit 0 umoci repack --image "$layout:$1" "$tmp/bundle"
}

# layer TAG <PYTHON - one more layer; `add(name, type, **rest)` is there
layer() {
    python3 -c 'import io, sys, tarfile
from tarfile import TarInfo, REGTYPE, DIRTYPE, LNKTYPE, SYMTYPE
tar = tarfile.open(sys.argv[1], "w", format=tarfile.PAX_FORMAT)
def add(name, type=REGTYPE, data=b"", **rest):
    entry = TarInfo(name)
    entry.type, entry.size, entry.mtime, entry.mode = type, len(data), 1000000000, 0o644
    for key, value in rest.items():
        setattr(entry, key, value)
    tar.addfile(entry, io.BytesIO(data))
exec(sys.stdin.read())
tar.close()' "$tmp/layer.tar"
    expect_exit 0 umoci raw add-layer --image "$layout:$1" "$tmp/layer.tar"
}

step "odd files"
mkdir -p "$tmp/folder/etc"
cp "$FLY_BIN/fly_tree" "$tmp/folder/tree"
python3 - "$tmp/folder" <<'END'
import os, sys
os.chdir(os.fsencode(sys.argv[1]))
def put(name, data=b"x", mode=0o644, uid=0, gid=0, at=10**18):
    os.makedirs(os.path.dirname(name), exist_ok=True)
    with open(name, "wb") as file:
        file.write(data)
    os.chown(name, uid, gid)
    os.chmod(name, mode)
    os.utime(name, ns=(at, at))
for name, mode in (b"su", 0o4755), (b"sg", 0o2755), (b"closed", 0), (b"open", 0o777):
    put(b"modes/" + name, mode=mode)
for uid, gid in (1234, 5678), (65534, 65535), (0, 33):
    put(b"owners/%d" % uid, uid=uid, gid=gid)
for name in b"n" * 255, b"caf\xe9\xff", b"caf\xc3\xa9", b"new\nline", b"back\\slash", b" space ", b"-dash", b"*?[", b"deep/" + (b"d" * 200 + b"/") * 9 + b"in":
    put(b"names/" + name)
for at in 0, -10**12, 123456789, (2**33 + 5) * 10**9:
    put(b"times/%d" % at, at=at)
for name in b"hole", b"holes":
    put(b"sparse/" + name)
    with open(b"sparse/" + name, "wb") as file:
        file.seek(5 << 20)
        file.write(b"middle")
        file.truncate(9 << 20)
put(b"attributes/colour")
os.setxattr(b"attributes/colour", "user.colour", b"red\0\xff")
os.setxattr(b"attributes", "user.folder", b"yes")
put(b"attributes/rights", mode=0o755)
os.setxattr(b"attributes/rights", "security.capability", bytes.fromhex("0100000200040000000000000000000000000000"))
put(b"links/one")
os.makedirs(b"links/sub")
os.link(b"links/one", b"links/sub/two")
for name, to in (b"absolute", b"/etc/passwd"), (b"up", b"../links/../../../../modes/su"), (b"nowhere", b"no"), (b"long", b"l" * 4000), (b"latin", b"caf\xe9"):
    os.symlink(to, b"links/" + name)
os.chown(b"links/up", 7, 8, follow_symlinks=False)
os.link(b"links/up", b"links/up too", follow_symlinks=False)
os.mkfifo(b"modes/pipe")
for name, mode in (b"shut", 0), (b"sticky", 0o1777), (b"all", 0o7755):
    os.mkdir(b"modes/folder " + name)
    os.chmod(b"modes/folder " + name, mode)
put(b"home/www/page")
os.chown(b"home/www", 33, 34)
os.chmod(b"home/www", 0o750)
os.utime(b"home", (5, 5))
put(b"usr/lib/in")
os.chown(b"usr/lib", 3, 4)
os.symlink(b"usr/lib", b"lib")
os.symlink(b"/lib", b"home/lib")
END
expect_exit 0 umoci init --layout "$layout"
expect_exit 0 umoci new --image "$layout:odd"
add odd "$tmp/folder"
expect_exit 0 umoci config --image "$layout:odd" --config.entrypoint /tree --config.cmd 'a word' \
    --config.env 'NAME=a b' --config.env EMPTY= --config.workingdir /links/sub
same odd

step "changed, removed and covered by higher layers"
umoci tag --image "$layout:odd" changed
umoci unpack --image "$layout:changed" "$tmp/changed" >"$out" 2>&1 || fail "cannot be unpacked"
(
    cd "$tmp/changed/rootfs" || exit
    rm -r names modes/su owners
    mkdir owners
    echo new >owners/new
    ln links/one links/three
    chown 9:9 times
    rm links/up
    mkdir links/up
    rm -r times
    echo file >./times
)
expect_exit 0 umoci repack --image "$layout:changed" "$tmp/changed"
expect_exit 0 umoci config --image "$layout:changed" --config.user 4321:99
same changed

step "files in folders that only a lower layer describes, or that are links there, as umoci inserts them"
umoci tag --image "$layout:odd" inserted
echo more >"$tmp/more"
for to in /home/www/more "/modes/folder sticky/more" /new/folder/more /lib/more /home/lib/again; do
    expect_exit 0 umoci insert --image "$layout:inserted" "$tmp/more" "$to"
done
expect_exit 0 umoci insert --image "$layout:inserted" --whiteout /home/www/page
expect_exit 0 umoci insert --image "$layout:inserted" --opaque "$tmp/folder/etc" /owners
same inserted

step "marks that hide nothing, and links that lack their folders"
umoci tag --image "$layout:odd" marks
layer marks <<'END'
add("owners/", DIRTYPE, mode=0o755)
add("owners/.wh..wh..opq")
add("owners/.wh.0")
add("owners/z")
add("fresh/", DIRTYPE, mode=0o700)
add("fresh/.wh.gone")
add("soft", SYMTYPE, linkname="/owners/z")
add("hard", LNKTYPE, linkname="soft")
add("new/folder/hard", LNKTYPE, linkname="owners/z")
add("links/absolute", LNKTYPE, linkname="owners/z")
END
same marks
step "a link in the place of a folder with links, and files behind both"
umoci tag --image "$layout:odd" turns
layer turns <<'END'
add("turn/", DIRTYPE, mode=0o755)
add("turn/new", SYMTYPE, linkname="/etc")
END
layer turns <<'END'
add("turn", SYMTYPE, linkname="/usr")
END
layer turns <<'END'
add("turn/file")
add("turn/lib/file")
add("turn/new/file")
END
same turns

[ -n "$long" ] || exit 0

step "a Debian that buildah made, which then removes, links, covers and adds 50,000 files"
. "$root/deploy/lib.sh"
. "$root/tests/e2e/lib/debian.sh"
debian_make "$tmp/debian"
cp "$FLY_BIN/fly_tree" "$tmp/debian/tree"
cat >"$tmp/Dockerfile" <<'END'
FROM scratch
COPY debian /
RUN rm -r /usr/share/doc && rm /etc/issue && mkdir /etc/issue && ln /usr/bin/perl /usr/local/bin/perl
RUN useradd -u 4321 app && mkdir -p /srv/app && chown app:33 /srv/app && chown 60001:60002 /srv && chmod 2771 /srv
RUN rm -r /usr/share/man && mkdir /usr/share/man && echo new >/usr/share/man/new && ln -s ../../srv /usr/share/man/up
RUN i=0; while [ $i -lt 500 ]; do mkdir -p /many/$i; (cd /many/$i; seq 1 100 | xargs touch; echo $i >1); i=$((i + 1)); done
COPY --chown=app:77 folder /srv/app/
RUN rm -r /many/7 /many/8/1 && chmod 700 /many/9
WORKDIR /srv/app
USER app
ENV NAME=value
ENTRYPOINT ["/tree"]
END
builds() { buildah --root "$tmp/store" --runroot "$tmp/run" --storage-driver overlay "$@"; }
call_s=1500
expect_exit 0 builds build --isolation chroot --layers -t app -f "$tmp/Dockerfile" "$tmp"
expect_exit 0 builds push app "oci:$layout:app"
uncounted=yes # Debian's perl has two names, and one goes
same app
