# last_is_lost.sh - the last peer to stop is lost, and the others are rescued. After lib.sh and listed_peers.sh.
# shellcheck shell=bash disable=SC2034,SC2154

ids() { flyrpc list --json --timeout 3s 2>"$err" </dev/null | jq -r '.[].id' | sort; }
all_listed() { ids >"$tmp/now" && [ -z "$(comm -23 "$tmp/kept" "$tmp/now")" ]; }
is_waiting() { at_peer 1 cluster store 2>"$err" </dev/null | grep >/dev/null "Slices are unavailable"; }
is_in_era() { [[ "$(awk '$1 == "seat" { print $2 }' "$tmp/p$1/state/etcd/seat")" == "$2"?????? ]]; }

# keep_some NAME - launches VMs whose slices will survive, and notes their ids. kept_key is the last key.
keep_some() {
    local i
    for i in 1 2 3 4 5 6; do
        expect_exit 0 launch --key "$1-$i"
        [ "$(json_get .slice)" != "${lost_slice:-}" ] || continue
        json_get .id >>"$tmp/kept"
        kept_key=$1-$i
    done
    sort -o "$tmp/kept" "$tmp/kept"
}

# A rescue may lose the last write before a crash. etcd writes its database every 100 ms, and shows no sign of that.
await_databases() { sleep 1; }
