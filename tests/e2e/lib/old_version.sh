# old_version.sh - the programs of a released commit. After lib.sh.
# shellcheck shell=bash disable=SC2034,SC2154

# old_version COMMIT TARGET... - sets `old` to FLY_OLD_BIN, or else builds the targets into build/old-COMMIT once.
# It does not optimize, to shorten the build. Releases up to 0.20.0 expect {0} to clear a whole union, as GCC 14 did.
old_version() {
    local source=$root/build/old-$1
    old=${FLY_OLD_BIN:-$source/build/bin}
    [ -z "${FLY_OLD_BIN:-}" ] && ! (cd "$old" && ls "${@:2}") >/dev/null 2>&1 || return 0
    step "building commit $1"
    mkdir -p "$source"
    { git -C "$root" archive "$1" | tar -x -C "$source" &&
        cmake -S "$source" -B "$source/build" -G Ninja -DCMAKE_BUILD_TYPE=Release \
            -DCMAKE_C_FLAGS_RELEASE="-DNDEBUG -fzero-init-padding-bits=unions" &&
        ninja -C "$source/build" "${@:2}"; } >"$out" 2>"$err" || fail "the build failed"
}
