#!/bin/bash
# Three killed hosts of 0.14.0 open whole, and their protected project with two volumes fails over.
# Labels: slow no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/archives.sh"
release=0.14.0
needs_hosts
needs_etcd

apps='sort_by(.name)[] | [.name, .owner, .network, .private, .public, (.protection | [.interval_ms, .failover_s]),
    (.schedules | map(.name)), (.published | map([.port, .target, .process, .audience])),
    (.processes | map([.name, .count, .network, .volumes]))] | tojson'
addresses='sort_by(.name)[] | [.name, .port, .processes[].private_address] | tojson'

# Sets `primary` and `standby` to the numbers of those hosts.
unpack_cluster() {
    unpack cluster $((24 * 3600))
    read -r primary standby < <(stored 'volume list' '.[0].standby | "\(.primary[4:]) \(.machine[4:])"')
}

cluster() { # it lost its power while ledger was protected
    unpack_cluster
    for n in 1 2 3; do
        start_host $n
    done
    is "the cluster's apps" "front running, ledger running" states
    same apps "$apps"
    same apps "$addresses"
    for edge in 1 2 3; do
        is "the link at host$edge" copied pages front /via/ledger:80/scans/note
    done
    is "both volumes" "$numbers" checksum ledger /via/db:80/var/db/rows
    is "the standby" "host$primary host$standby current" standbys
    is "the protection" true json '.[] | select(.name == "ledger").host_loss.survives' apps
    unplug "$primary"
    edge=$standby # nobody asks for the failover
    is "ledger after a failover" copied pages ledger /scans/note
    is "its other volume" "$numbers" checksum ledger /via/db:80/var/db/rows
    is "its primary" "host$standby" user ada json 'map(.standby.primary) | unique[]' volume list
}

standby() { # the same, but the primary never returns. The stored copy is too old for a failover without a command.
    unpack_cluster
    edge=$standby
    rm -rf "/srv/host$primary"
    for n in 1 2 3; do
        [ "$n" = "$primary" ] || start_host $n
    done
    is "the promotion" 0 user ada exit_code fly volume promote ledger_books --yes
    is "ledger on its standby" copied pages ledger /scans/note
    is "its other volume" "$numbers" checksum ledger /via/db:80/var/db/rows
}

run_parts cluster standby -- "$@"
