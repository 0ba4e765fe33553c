#!/bin/bash
# A rescue from a removed member changes etcd's write-ahead log. This runs rescue_older.sh with the etcd that the
# package contains, which is newer than Debian 12's.
# Labels: long
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
arch=$(dpkg --print-architecture)
[ -n "${FLY_ISOLATED+known}" ] || "$root/deploy/etcd" "$arch" >&2
. "$root/tests/e2e/lib/isolated.sh"
run_isolated unpacked "" "$@"

packaged=$root/build/packages/$arch/etcd
if [ ! -x "$packaged/etcd" ]; then
    echo "${0##*/}: skipped: needs a Debian mirror"
    exit 77
fi
PATH=$packaged:$PATH exec bash "$root/tests/e2e/cluster/rescue_older.sh"
