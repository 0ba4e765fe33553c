#!/bin/bash
# flylayer unpacks layers as overlayfs wants them: of every kind of file, packed in each way, and none that
# reaches out of its folder or is not what its digest says.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

needs_root
needs zstd xz bzip2 strace

# archive NAME <PYTHON - makes the tar file $tmp/NAME; `add(name, type, **rest)` and `tar` are there
archive() {
    python3 -c 'import io, sys, tarfile
from tarfile import TarInfo, PAX_FORMAT, REGTYPE, DIRTYPE, LNKTYPE, SYMTYPE, CHRTYPE, FIFOTYPE
tar = tarfile.open(sys.argv[1], "w", format=PAX_FORMAT)
def add(name, type=REGTYPE, data=b"", **rest):
    entry = TarInfo(name)
    entry.type, entry.size, entry.mtime, entry.mode = type, len(data), 1000000000, 0o644
    for key, value in rest.items():
        setattr(entry, key, value)
    tar.addfile(entry, io.BytesIO(data))
exec(sys.stdin.read())
tar.close()' "$tmp/$1"
}

# unpack FILE [DIGEST] - into the folder $tmp/root; the exit code is `code`
unpack() {
    local digest=${2:-$(sha256sum <"$tmp/$1" | cut -c 1-64)}
    rm -rf "$tmp/root"
    mkdir "$tmp/root"
    code=0
    last="flylayer $1"
    (cd "$tmp/root" && timeout -k 5 "$call_s" flylayer "$digest" <"$tmp/$1" >"$out" 2>"$err") || code=$?
}

# refused CODE WORDS FILE [DIGEST]
refused() {
    unpack "${@:3}"
    expect_equal "$code" "$1" "exit code"
    expect_text "$err" "$2"
}

is() { expect_equal "$(stat -c "$2" "$tmp/root/$1")" "$3" "$1"; }
attributes() { python3 -c 'import os, sys; print(os.listxattr(sys.argv[1]))' "$tmp/root/$1"; }
opaque() { python3 -c 'import os, sys; print(os.getxattr(sys.argv[1], "trusted.overlay.opaque").decode())' "$tmp/root/$1"; }

archive all <<'END'
add("./", DIRTYPE, mode=0o700, uid=5)
add("etc/", DIRTYPE, mode=0o750, uid=3, gid=4)
add("etc/words", data=b"words", uid=1000, gid=70000)
add("etc/näme-" + 150 * "x", data=b"long")
add("bin/su", data=b"#!", mode=0o4755)
add("bin/link", LNKTYPE, linkname="bin/su")
add("lib", SYMTYPE, linkname="/usr/lib", pax_headers={"SCHILY.xattr.user.colour": "red"})
add("dev/null", CHRTYPE, devmajor=1, devminor=3)
add("run/pipe", FIFOTYPE)
add("etc/.wh.gone", data=b"")
add("fresh/.wh..wh..opq")
add("fresh/in")
add(".wh..wh.plnk", DIRTYPE)
add("other/.wh.again")
add("other/again/", DIRTYPE, mode=0o755)
add("late/file", data=bytes(1 << 20), pax_headers={"SCHILY.xattr." + name: "red" for name in
    ("user.colour", "trusted.overlay.redirect", "security.selinux")})
add("late/", DIRTYPE, mode=0o711)
END

step "every kind of file, packed or not"
gzip -k "$tmp/all"
zstd -q "$tmp/all"
xz -k "$tmp/all"
bzip2 -k "$tmp/all"
for packed in all all.gz all.zst all.xz all.bz2; do
    unpack "$packed"
    expect_equal "$code" 0 "exit code of $packed"
    is . '%a %u' '755 0'
    is etc '%a %u %g %Y' '750 3 4 1000000000'
    is etc/words '%a %u %g %s %Y' '644 1000 65534 5 1000000000'
    [ "$(cat "$tmp/root/etc/näme-"*)" = long ] || fail "a long name"
    is bin/su '%a %h' '4755 2'
    is lib '%N' "'$tmp/root/lib' -> '/usr/lib'"
    [ ! -e "$tmp/root/dev/null" ] || fail "a device"
    is run/pipe %F fifo
    is etc/gone '%F %t:%T' 'character special file 0:0'
    expect_equal "$(opaque fresh)" y "fresh"
    expect_equal "$(opaque other/again)" y "a folder where an old one was hidden"
    [ -z "$(find "$tmp/root" -name '.wh*')" ] || fail "marks are left"
    expect_equal "$(attributes late/file)" "['user.colour']" "the attributes of a file"
    is late '%a' 711
    is late/file '%s %b' '1048576 0'
    # folders that only lower layers describe, and those where something is hidden
    expect_equal "$(tr '\0' ' ' <"$out")" "+bin +run -etc +fresh +other -other +late " "what it says of folders"
    expect_equal "$(attributes bin) $(attributes late)" "['trusted.fly.bare'] []" "the attributes of folders"
done

step "what was in a folder is hidden with it, when it is a file now"
archive replaced <<'END'
add("folder")
add("folder/.wh.x")
add("folder/.wh..wh..opq")
END
unpack replaced
expect_equal "$code" 0 "exit code"
is folder %F 'regular empty file'

step "the last block need not be full"
archive short <<'END'
add("one", data=b"one")
add("two", data=b"two")
END
head -c $((3 * 512 + 3)) "$tmp/short" >"$tmp/shorter"
unpack shorter
expect_equal "$code" 0 "exit code"
expect_equal "$(cat "$tmp/root/two")" two "the last file"

step "names need not be UTF-8"
archive latin <<'END'
add("caf\u00e9", data=b"old")
add("link", SYMTYPE, linkname="caf\u00e9")
END
LC_ALL=C sed -i 's/\xc3\xa9/\xe9\xff/g' "$tmp/latin"
unpack latin
expect_equal "$code" 0 "exit code"
expect_equal "$(cat "$tmp/root/link")" old "the file behind a link"
[ -e "$tmp/root/caf"$'\xe9\xff' ] || fail "its name is another one"

step "accents stay composed or not, as they came"
archive accents <<'END'
add("Mu\u0308ller", data=b"mac")
add("M\u00fcller", data=b"linux")
add("soft", SYMTYPE, linkname="Mu\u0308ller")
add("hard", LNKTYPE, linkname="M\u00fcller")
END
unpack accents
expect_equal "$code" 0 "exit code"
expect_equal "$(cd "$tmp/root" && cat $'Mu\xcc\x88ller' soft $'M\xc3\xbcller' hard)" macmaclinuxlinux "the files"

step "nothing gets out of the folder"
echo mine >"$tmp/outside"
archive out <<END
add("../../../../../$tmp/outside", data=b"yours")
add("up", SYMTYPE, linkname="$tmp")
add("up/outside", data=b"yours")
add("/$tmp/outside", data=b"yours")
END
unpack out
expect_equal "$(cat "$tmp/outside")" mine "a file of the host"
archive hard <<END
add("mine", LNKTYPE, linkname="$tmp/outside")
END
refused 65 "'mine'" hard

step "it has the rights that files need, and no others"
mkfifo "$tmp/slow"
(cd "$tmp/root" && exec flylayer "$(printf '%064d' 0)" <"$tmp/slow" 2>"$err") &
reader=$!
exec 3>"$tmp/slow"
is_confined() { grep -q '^Seccomp:.*2$' "/proc/$reader/status"; }
wait_for 10 "its filter" is_confined
expect_equal "$(awk '/^CapEff/ { print $2 }' "/proc/$reader/status")" 000000008020001b "rights"
expect_equal "$(readlink "/proc/$reader/root")" "$tmp/root" "its root"
exec 3>&-
wait "$reader"

step "it ends with the agent that began it"
mkfifo "$tmp/slower"
(cd "$tmp/root" && exec bash -c 'flylayer "$0" <"$1" & echo $! >"$2"; wait' "$(printf '%064d' 0)" "$tmp/slower" \
    "$tmp/reader") &
agent=$!
exec 3>"$tmp/slower"
wait_for 10 "its number" test -s "$tmp/reader"
reader=$(cat "$tmp/reader")
wait_for 10 "its filter" is_confined
kill -9 "$agent"
wait "$agent" 2>/dev/null || true
has_ended() { [ ! -e "/proc/$reader" ] || grep -q '^State:.*Z' "/proc/$reader/status"; }
wait_for 10 "its end" has_ended
exec 3>&-

step "it unpacks nothing if the agent died before it started"
mkdir "$tmp/orphan"
digest=$(sha256sum <"$tmp/all" | cut -c 1-64)
expect_exit 75 bash -c 'cd "$1" && exec flylayer "$2" "$3" <"$4"' - "$tmp/orphan" "$digest" "$agent" "$tmp/all"
expect_text "$err" "has exited"
expect_equal "$(ls -A "$tmp/orphan")" "" "the unpacked files"
expect_exit 64 env -C "$tmp/orphan" flylayer "$digest" 12x

step "it ends if the agent dies just before it asks for the parent-death signal"
# strace stops flylayer after its chroot; -D keeps the shell as its parent
(cd "$tmp/orphan" && exec bash -c 'strace -D -o "$3" -e trace=chroot -e inject=chroot:signal=STOP \
    setsid flylayer "$0" <"$1" 2>"$3.err" & echo $! >"$2"; wait' "$digest" "$tmp/slower" "$tmp/stopped" "$tmp/trace") &
agent=$!
exec 3>"$tmp/slower"
wait_for 30 "flylayer to stop" grep -qs 'stopped by SIGSTOP' "$tmp/trace"
wait_for 10 "its PID" test -s "$tmp/stopped"
reader=$(cat "$tmp/stopped")
kill -9 "$agent"
wait "$agent" 2>/dev/null || true
kill -CONT "$reader"
wait_for 10 "its end" has_ended
expect_text "$tmp/trace.err" "has exited"
exec 3>&-

step "its words are not the layer's"
archive translated <<'END'
from struct import pack
told, said = b"File name too long\0", b"what the layer says\0"
catalog = pack("<7I", 0x950412de, 0, 1, 28, 36, 0, 44) + pack("<4I", len(told) - 1, 44, len(said) - 1, 44 + len(told))
add("usr/share/locale/C/LC_MESSAGES/libc.mo", data=catalog + told + said)
add(".wh." + 256 * "x")
END
refused 75 "File name too long" translated

step "what is wrong is named"
refused 65 "do not match its digest" all "$(printf '%064d' 0)"
head -c 3000 "$tmp/all" >"$tmp/cut"
refused 65 "truncated" cut
head -c 3000 /dev/urandom >"$tmp/noise"
refused 65 "not a readable tar archive" noise
archive nothing <<'END'
add("etc/.wh...")
END
refused 65 "invalid whiteout entry" nothing
head -c 1024 /dev/zero >"$tmp/empty"
unpack empty
expect_equal "$code" 0 "exit code of an empty layer"
expect_exit 64 flylayer
