#!/bin/bash
# An edge without keys reaches a repository on either of two key holders, of which neither is an edge. One of the calls
# is therefore forwarded twice.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
needs restic openssl
export RESTIC_PASSWORD=battery-staple

holds_keys() { flyrpc keys --json | jq -e '[.nodes[] | select(.has_token_key)] | length == 2' >/dev/null; }
has_peers() { flyrpc members --json | jq -e 'map(select(.state == "alive")) | length == 3' >/dev/null; }
has_settings() { flyrpc backup status --json >"$out" 2>"$err" && grep -qF "$tmp/$1-repository" "$out"; }

cluster_init a --region SIN --roles-for-join peer,edge,admit
start_member a --roles peer
cluster_join b --region SIN --roles peer,admit
cluster_join edge --region SIN --roles edge
start_member b --roles peer
start_member edge
use_edges run,read,admin edge
wait_for 60 "all members" has_peers
expect_exit 0 flyrpc keys share b
wait_for 60 "the second key holder" holds_keys
printf 'name,region,cores,memory\nm1,SIN,4,8GB\n' >"$tmp/machines.csv"
expect_exit 0 flyrpc machines apply "$tmp/machines.csv" --detach

for holder in a b; do
    step "the repository is on $holder"
    python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/$holder-repository" "$RESTIC_PASSWORD"
    expect_exit 0 flyrpc backup setup "$tmp/$holder-repository" --node "$holder" --every 365d
    wait_for 30 "the settings" has_settings "$holder"
    expect_exit 0 flyrpc backup now
    expect_exit 0 flyrpc backup list --json
    expect_json 'length > 0'
    expect_exit 0 flyrpc backup restore --yes
done
