#!/bin/bash
# The same over five peers with an etcd of their own, whose disks run full and whose folders are lost too.
# A run has to end within 15 minutes: the auditor reads snapshots, and those forget a minted key after so long.
# Labels: slow cost=200 no-asan
: "${CHAOS_FAULTS:=12}" "${CHAOS_LAUNCHES:=$((CHAOS_FAULTS * 40))}"
. "$(dirname "${BASH_SOURCE[0]}")/chaos_cluster.sh" --members "$@"
