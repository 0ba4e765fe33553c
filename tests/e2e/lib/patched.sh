# patched.sh - copies of the built programs that stand in for those of other releases. After lib.sh.
# shellcheck shell=bash disable=SC2034,SC2154

own_release=$(flynode --version | awk '{ print $2 }')

# patch_program NAME [TEXT REPLACEMENT]... - replaces $tmp/bin/NAME. No replacement is longer than its text.
patch_program() {
    mkdir -p "$tmp/bin"
    rm -f "$tmp/bin/$1"
    python3 - "$FLY_BIN/$1" "$tmp/bin/$1" "${@:2}" <<'END' || fail "cannot patch $1"
import sys
from pathlib import Path
program = Path(sys.argv[1]).read_bytes()
for text, replacement in zip(sys.argv[3::2], sys.argv[4::2]):
    ended = text.encode() + b"\0"
    assert ended in program, text
    program = program.replace(ended, replacement.encode().ljust(len(ended), b"\0"))
Path(sys.argv[2]).write_bytes(program)
END
    chmod +x "$tmp/bin/$1"
}
