#!/bin/bash
# A stopped cluster of 0.13.0 opens whole: three hosts with their logs in etcd, and an app with a domain, a port and a
# volume with a standby.
# Labels: slow no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/archives.sh"
release=0.13.0
needs_hosts
needs_etcd

apps='sort_by(.name)[] | [.name, .owner, .region, .failover, .private, .collaborators,
    (.schedules | map([.name, .times])), (.published | map([.port, .target, .protocol, .process])),
    (.processes | map([.name, .count, .web, .sleep_ms, .volumes]))] | tojson'
ports='sort_by(.name)[] | "\(.name) \(.release) \(.port)"'
domains='sort_by(.name)[] | "\(.name) \(.app) \(.owner) \(.method) \(.state) \(.certificate.sha256)"'

# Sets `primary` and `standby` to the numbers of those hosts.
unpack_cluster() {
    unpack cluster $((24 * 3600))
    read -r primary standby < <(stored 'volume list' '.[0].standby | "\(.primary[4:]) \(.machine[4:])"')
}

cluster() { # it lost its power while its logs were in etcd
    unpack_cluster
    for n in 1 2 3; do
        start_host $n
    done
    is "the cluster's apps" "front running, ledger running" states
    same apps "$apps"
    same apps "$ports"
    same 'domains list' "$domains"
    for edge in 1 2 3; do
        is "ledger at host$edge" "two ink copied" pages ledger /app/version /env/WORD /books/note
        is "the link at host$edge" "$numbers" checksum front /via/ledger/books/numbers
        is "the port at host$edge" two at_port 7003 /app/version
        is "the domain at host$edge" two https ledger.example.org /app/version --cacert home/ca.pem
    done
    is "etcd" 6 json '[.replicas[].up, .slices[].together] | map(select(.)) | length' store
    is "the standby" "host$primary host$standby current" standbys
    put ledger /books/note newer
    does volume move books
    is "the move" "host$standby host$primary current" standbys
    is "the moved volume" newer pages ledger /books/note
    does rollback ledger
    is "ledger's release before" "one ink newer" pages ledger /app/version /env/WORD /books/note
}

standby() { # the same, but the primary never returns: the stored standby is all that is left
    unpack_cluster
    edge=$standby
    rm -rf "/srv/host$primary"
    for n in 1 2 3; do
        [ "$n" = "$primary" ] || start_host $n
    done
    is "the promotion" 0 user ada exit_code fly volume promote books --yes
    is "ledger on its standby" "two ink copied" pages ledger /app/version /env/WORD /books/note
    is "a large file on the standby" "$numbers" checksum ledger /books/numbers
}

run_parts cluster standby -- "$@"
