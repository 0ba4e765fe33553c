# unpacked.sh - programs of Debian that tests and benches start beside ours: from PATH, or from packages (`unpacked`
# and `bench` in deploy/packages) that are unpacked below build/ and not installed, since some would start a service.
# After e2e/lib/lib.sh:
#
#   unpacked etcd etcd-server      # sets `program` to where it is
#   unpack_into "$tmp/root" nginx
#
# The script is skipped if a package cannot be downloaded.
# shellcheck shell=bash disable=SC2034,SC2154

# need_debs PACKAGE... - afterwards each is $debs/PACKAGE.deb
debs=$root/build/debs
need_debs() {
    local said
    said=$("$root/tests/runner/fetch" debs "$@") || skip "${said##*skipped: }"
}

# find_postgres - sets `postgres_version` and `postgres_bin` for the distribution's PostgreSQL
find_postgres() {
    postgres_version=$(dpkg-deb -f "$debs/postgresql-15.deb" Package 2>/dev/null ||
        printf '%s\n' /usr/lib/postgresql/* | sort -V | tail -n 1)
    postgres_version=${postgres_version##*[-/]}
    postgres_bin=/usr/lib/postgresql/$postgres_version/bin
}

# unpack_into DIRECTORY PACKAGE... - without their dependencies and documentation
unpack_into() {
    local package
    need_debs "${@:2}"
    mkdir -p "$1"
    for package in "${@:2}"; do
        dpkg-deb --fsys-tarfile "$debs/$package.deb" |
            tar -x -C "$1" --keep-directory-symlink --exclude=./usr/share/{doc,man,locale} ||
            fail "cannot unpack $package"
    done
}

# unpack_once PACKAGE... - sets `unpacked_root` to a directory with these packages, which tests share and only read
unpack_once() {
    unpacked_root=$root/build/bench/$1
    [ ! -e "$unpacked_root/.complete" ] || return 0
    need_debs "$@"
    mkdir -p "$unpacked_root"
    (
        exec 9>"$unpacked_root/.lock" && flock 9 || exit # tests run at the same time
        [ -e "$unpacked_root/.complete" ] || { unpack_into "$unpacked_root" "$@" && touch "$unpacked_root/.complete"; }
    ) || fail "cannot unpack $*"
}

# with_etcd_tool - a rescue finds its tool in PATH
with_etcd_tool() {
    local program
    ! command -v etcdutl >/dev/null || return 0
    unpacked etcdctl etcd-client
    PATH=$PATH:${program%/*}
}

unpacked() { # PROGRAM PACKAGE...
    local library
    program=$(command -v "$1") && return 0
    unpack_once "${@:2}"
    program=$unpacked_root/usr/bin/$1
    [ -x "$program" ] || fail "${*:2} have no /usr/bin/$1"
    library=$(find "$unpacked_root" -name '*.so*' -print -quit)
    [ -z "$library" ] || export LD_LIBRARY_PATH=${library%/*}${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}
}
