#!/bin/bash
# `flyrpc machines upgrade` explains what to do with a cluster that is too old to talk to.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/patched.sh"

mkdir "$tmp/release"
(cd "$tmp/release" && touch "flylight_$own_release+1-1_amd64.deb" && sha256sum -- *.deb >SHA256SUMS)
patch_program flynode "$own_release" 0.18.0
cluster_init old
PATH=$tmp/bin:$PATH start_member old
use_edges read,admin old
expect_exit 1 flyrpc machines upgrade --release "$tmp/release"
expect_text "$err" "0.18.0"
expect_text "$err" "one release at a time"
expect_text "$err" "stop all nodes"
stop_node old
