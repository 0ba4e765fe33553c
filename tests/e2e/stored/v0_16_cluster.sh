#!/bin/bash
# Three hosts of 0.16.0 open whole, although they were killed while an app with a synchronous standby was writing. The
# file `acknowledged` names the files that the app had synced.
# Labels: slow no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/archives.sh"
release=0.16.0
needs_hosts
needs_etcd

apps='sort_by(.name)[] | [.name, .owner, .release, .databases, .database_of, .database_kind, .protected_with,
    (.protection | [.failover_s, .sync]), (.processes | map([.name, .volumes, .runs_database]))] | tojson'
trash='sort_by(.id)[] | "\(.id) \(.kind) \(.name) \(.user) \(.evicted_at)"'

# the primary's and the standby's number
pair() { json '.[] | select(.name == "uploads").standby | "\(.primary[4:]) \(.machine[4:])"' volume list; }

# Sets `primary` and `standby` to the numbers of those hosts.
unpack_cluster() {
    unpack cluster
    read -r primary standby < \
        <(stored 'volume list' '.[] | select(.name == "uploads").standby | "\(.primary[4:]) \(.machine[4:])"')
}

intact() { # intact WHEN - every write that shop had synced is there
    is "shop $1" after pages shop /uploads/note
    is "its $(wc -l <acknowledged) synced files $1" "$(cksum <acknowledged)" checksum shop \
        "/uploads/[1-$(tail -n 1 acknowledged)]"
    is "its database $1" "$numbers" checksum shop /via/shop-postgres:5432/var/lib/postgresql/data/rows
}

cluster() { # all hosts return. At first UDP is lost, so they need their stored contacts.
    unpack_cluster
    expect_exit 0 nft add table bridge lossy
    expect_exit 0 nft add chain bridge lossy udp_lost '{ type filter hook forward priority 0; }'
    expect_exit 0 nft add rule bridge lossy udp_lost meta l4proto udp drop
    for n in 1 2 3; do
        start_host $n
    done
    sign_in 1 2 3
    is "the members, without UDP" 3 json 'map(select(.state == "alive")) | length' members
    nft delete table bridge lossy
    is "the apps" "3 running" state_counts
    same apps "$apps"
    same 'trash list' "$trash"
    same 'history shop' '.[] | select(.type == "app_moved") | "\(.time) \(.by)"'
    intact "after the power cut"
    is "ledger" balance pages ledger /sums/note
    is "its failed sync" true json '[.. | objects | .failedSyncMs // .failed_sync_ms | values] != []' rpc call \
        fly.v1.Apps/Get '{"name": "ledger"}'
    is "the origin of the old copy" TRASH_ORIGIN_OLD_COPY \
        json '[.entries[].origin] | unique[]' rpc call fly.v1.Trash/List '{}'
    does trash restore uploads --name earlier
    is "the old copy" before in_volume earlier note

    is "the protection" "true synchronous" protection shop
    read -r primary standby < <(pair)
    edge=$primary
    n=$(($(tail -n 1 acknowledged) + 1))
    put shop "/uploads/$n" "$n"
    echo "$n" >>acknowledged
    unplug "$primary"
    edge=$standby
    intact "after a failover"
}

# the primary stays away, so only the copy that was killed in mid-stream is left. Nobody asks for the failover.
standby() {
    unpack_cluster
    edge=$standby
    for n in 1 2 3; do
        [ "$n" = "$primary" ] || start_host $n
    done
    sign_in "$standby"
    intact "on the stored standby"
}

run_parts cluster standby -- "$@"
