#!/bin/bash
# runtime/lone_host.sh with a node that has no root, and flyagent on a private /run.
# Labels: slow cost=100 no-asan
unshare --mount true || { echo "runtime/lone_host_agent: skipped: needs root, for a mount namespace"; exit 77; }
# shellcheck disable=SC2016 # expanded by the inner shell
LONE_FLYAGENT=1 exec unshare --mount bash -c 'mount -t tmpfs none /run && exec bash "$0"' \
    "$(dirname "${BASH_SOURCE[0]}")/lone_host.sh"
