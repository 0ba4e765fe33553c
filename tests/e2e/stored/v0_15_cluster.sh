#!/bin/bash
# Three killed hosts of 0.15.0 open whole: an app that is protected with its database, the old copy from a forced
# promotion, and a removed fourth host.
# Labels: slow no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/archives.sh"
release=0.15.0
needs_hosts
needs_etcd

apps='sort_by(.name)[] | [.name, .owner, .collaborators, .time_zone, .databases, .database_of, .database_users,
    (.protection | [.interval_ms, .failover_s, .max_loss_ms]), (.published | map([.port, .target, .process]) | sort),
    (.processes | map([.name, .network, .machine, .sticky, .volumes]))] | tojson'

rows() { checksum "$1" "/via/$1-postgres:5432/var/lib/postgresql/data/rows"; }

# Sets `primary` and `standby` to the numbers of those hosts.
unpack_cluster() {
    unpack cluster $((24 * 3600))
    read -r primary standby < <(stored 'volume list' '.[0].standby | "\(.primary[4:]) \(.machine[4:])"')
}

cluster() { # it lost its power after a machine's removal and a forced promotion
    unpack_cluster
    for n in 1 2 3 4; do
        start_host $n
    done
    is "the cluster's apps" "2 running" state_counts
    same apps "$apps"
    is "shop" later pages shop /uploads/note
    is "its database" "$numbers" rows shop
    is "the standby" "host$primary host$standby current" standbys
    same 'volume list' \
        'sort_by(.name)[] | [.name, (.standby | .max_loss_ms, (.other_copies | map([.machine, .lead])))] | tojson'
    is "the protection" true json '.[] | select(.name == "shop").host_loss.survives' apps
    is "the removed machine stays out" "host1 host2 host3" json 'map(.name) | sort | join(" ")' machines
    is "and so does its node" 3 json 'map(select(.state == "alive")) | length' members
    same 'history shop' '.[] | select(.type == "app_moved") | "\(.time) \(.by)"'
    does volume remove uploads --old
    does trash restore uploads --name earlier
    is "the old copy" copied in_volume earlier note
    unplug "$primary"
    edge=$standby # nobody asks for the failover
    is "shop after a failover" later pages shop /uploads/note
    is "its database then" "$numbers" rows shop
}

run_parts cluster -- "$@"
