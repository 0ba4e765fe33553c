#!/bin/bash
# Calls every RPC method and HTTP route as an app's owner, a collaborator and another user, and again after an unshare,
# a revocation and the retirement of a key. access/rows.py has the expectations.
# Labels: slow no-asan
# shellcheck disable=SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
needs python3:grpc python3:google.protobuf

has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }

free_port
http=127.0.0.1:$port
free_port
grpc=127.0.0.1:$port
cluster_init a --region SIN
start_member a --host --host-cores 12 --http "$http" --grpc "$grpc"
use_edges read a
wait_for 30 "the host" has_host
XDG_CACHE_HOME=$tmp/cache python3 -B "$root/tests/e2e/lib/access/walk.py" "$tmp" "$tmp/a/state" "$grpc" "$http" \
    "$root/docs/openapi.json" </dev/null || fail "see above"
stop_node a
