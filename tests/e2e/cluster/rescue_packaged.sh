#!/bin/bash
# Rescues with the etcd and the etcdutl that the package contains, which are newer than Debian 12's.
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
PATH=$packaged:$PATH
bash "$root/tests/e2e/cluster/rescue_crash.sh" && exec bash "$root/tests/e2e/cluster/rescue_older.sh"
