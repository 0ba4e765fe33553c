#!/bin/bash
# The same with all peers' logs in etcd, whose members are killed too.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/chaos_cluster.sh" --etcd "$@"
