# isolated.sh - for scripts that start without tests/runner/isolate, as long tests and benches do, but need its
# namespaces. Before lib.sh:
#
#   . "$(dirname "$0")/../lib/isolated.sh"
#   run_isolated "unpacked docker" docker-compose "$@"
# shellcheck shell=bash

# run_isolated SECTIONS CONDA-PACKAGE ARGUMENT... - downloads these sections of deploy/packages and a package of
# conda-forge ("" for none), and starts the script again without a network. The script itself reports what is missing.
run_isolated() {
    local root
    if [ -z "${FLY_ISOLATED+known}" ] && [ "$EUID" -eq 0 ]; then
        root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
        . "$root/deploy/lib.sh"
        # shellcheck disable=SC2046,SC2086 # sections and packages have no blanks
        "$root/tests/runner/fetch" debs $(packages_listed $1) >&2
        [ -z "$2" ] || "$root/tests/runner/fetch" conda "$2" >&2
        exec "$root/tests/runner/isolate" bash "$0" "${@:3}"
    fi
    if [ -z "${FLY_ISOLATED:-}" ]; then
        echo "${0##*/}: skipped: needs root and namespaces"
        exit 77
    fi
}
