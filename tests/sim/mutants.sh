# shellcheck shell=bash disable=SC2154 # the variables of `run`
# mutants.sh - every deliberate bug in a folder of patches must be found by a simulator.
#
#   run WORK [PATCH...]
#
# WORK: a scratch folder (made, emptied). Without a PATCH a quarter of them, another one each day; with
# MUTANTS=all every one. A patch that no longer applies fails, whatever the day. CC is the compiler.
#
# The `run` beside the patches sets `program`, `sources` (what the program needs and nothing else), `libs`
# and `healthy` (arguments with which it succeeds), defines `search PATCH` (the arguments with which it
# must fail), and calls `mutants` in the project's root.

patches=$(cd "$(dirname "${BASH_SOURCE[-1]}")" && pwd)
mapfile -t paths < <([ $# -eq 0 ] || realpath -m -- "$@")

# compile FILE OBJECTS [TREE] - what is in TREE counts first
compile() {
    "${CC:-gcc}" -std=c23 -fzero-init-padding-bits=unions -D_GNU_SOURCE -O1 -w -I"${3:-.}" -I. \
        -c "${3:-.}/$1" -o "$2/${1//\//_}.o"
}

link() { # OBJECTS
    "${CC:-gcc}" "$1"/*.o "${libs[@]}" -o "$1/$program"
}

touched() { # PATCH
    sed -n 's|^+++ b/||p' "$1"
}

# todays PATCH - whether its number has its turn
todays() {
    local number=${1##*/}
    [ "${MUTANTS:-}" = all ] || [ $((10#${number%%-*} % 4)) -eq $(($(date -u +%s) / 86400 % 4)) ]
}

# mutant PATCH NAME CHOSEN - says how it was found; fails, in words, if it was not
mutant() {
    local tree=$work/$2 file
    for file in $(touched "$1"); do
        install -D -m 644 "$file" "$tree/$file"
    done
    patch -d "$tree" -p1 --fuzz=1 -s <"$1" >"$tree/log" 2>&1 ||
        { echo "FAIL  $2: the patch no longer applies; bring it up to date"; return 1; }
    [ -n "$3" ] || todays "$1" || return 0
    cp "$work"/objects/*.o "$tree"
    for file in $(touched "$1"); do
        compile "$file" "$tree" "$tree" || { echo "FAIL  $2: does not compile"; return 1; }
    done
    link "$tree" || { echo "FAIL  $2: does not link"; return 1; }
    # shellcheck disable=SC2046 # arguments have no blanks
    if "$tree/$program" $(search "$1") >"$tree/log" 2>&1; then
        echo "FAIL  $2: not found: make the simulator able to find it"
        return 1
    fi
    echo "found $2 at $(sed -n "s/^$program //p" "$tree/log" | tail -n 1):" \
        "$(grep -E '^violated|check failed|^signal' "$tree/log" | head -n 1 | cut -c1-110)"
    rm -f "$tree"/*.o
}

mutants() {
    local file patch chosen=${paths[1]:+yes} failed=0
    [ "${#paths[@]}" -gt 0 ] || { echo "usage: $0 WORK [PATCH...]" >&2; exit 64; }
    work=${paths[0]}
    rm -rf "$work"
    mkdir -p "$work/objects"
    set -- "${paths[@]:1}"
    [ $# -gt 0 ] || set -- "$patches"/*.patch
    for file in "${sources[@]}"; do
        compile "$file" "$work/objects" || exit 1
    done
    link "$work/objects" || exit 1
    "$work/objects/$program" "${healthy[@]}" >"$work/healthy" 2>&1 || {
        echo "FAIL: the sources fail without any mutant:"
        tail -n 3 "$work/healthy"
        exit 1
    }
    for patch in "$@"; do
        mutant "$patch" "$(basename "$patch" .patch)" "$chosen" || failed=1
    done
    exit "$failed"
}
