#!/bin/bash
# The same with all peers' logs in etcd, whose members are killed too.
. "$(dirname "${BASH_SOURCE[0]}")/d_chaos.sh" --etcd "$@"
