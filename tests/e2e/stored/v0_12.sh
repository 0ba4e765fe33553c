#!/bin/bash
# A host of 0.12.0 opens whole, with its apps, volume, jobs, tokens, quota and region. So do three peers that were
# killed while their logs were in etcd.
# Labels: slow no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/archives.sh"
release=0.12.0
needs_hosts
needs_etcd

vms='map([.id, .name, .region, .machine, .cores, .memory_bytes, .state, .key, .subject] | @tsv) | sort[]'

page() { curl -sS -m 10 -H 'Host: shop.localhost' http://127.0.0.1:7480/; }
job() { sed -n "s/^$1=//p" host/jobs; }
replicas() { fly cluster store list | grep -cE '^peer-[123] +all'; }
note() { fly exec notes -- sh -c 'echo $(cat /vol/note) $(cksum </vol/numbers)'; }
swept() { fly logs shop | grep -o 'swept [a-z]*' | tail -n 1; }

host() { # Ada's stored login gets this part's path.
    unpack host
    HOME=/srv/host/home
    sed -i "s|\"/[^\"]*/host/home/|\"$HOME/|" "$HOME/.config/flylight/contexts/keep.json"
    ln -s host/state host1
    start_logged host1 flynode run --state /srv/host/state --host --host-cores 8 --rpc 127.0.0.1:13301 --beacon off \
        --http off --nng off --names 127.0.0.1:7480
    is "the context" "keep ada" json '.[] | select(.used) | "\(.name) \(.subject)"' context list
    is "the app, with its variable and secret" "two blue hush" page
    same list "$vms"
    is "apps" "notes 1 1 running, shop 2 1 running" \
        json 'map("\(.name) \(.release) \(.copies) \(.state)") | sort | join(", ")' apps
    is "releases" "[1,2]" json 'map(.release) | sort | tojson' releases shop
    is "secrets" WORD json '.[]' secrets list shop
    is "the plan of cron" "flylight.cron.ada.shop sweep 0 3 1 1 *" json '.[] | "\(.queue) \(.plan) \(.times)"' work cron
    is "the volume" "notes ada 16000000 [1]" \
        json '.[] | "\(.name) \(.user) \(.size_bytes) \(.snapshots | map(.number))"' volume list
    is "what is on the volume" "late $numbers" note
    is "the link" "two blue hush" fly exec notes -- python3 -c \
        'import urllib.request as u; print(u.urlopen("http://shop:8080/", timeout=3).read().decode())'
    is "the job that waits" pending json .status work status "$(job waits)"
    is "the job that is done" HELLO fly work result "$(job worked)"
    is "the job that is dead" "$(job dead) exit code 65: no such street" \
        json '.[] | select(.queue == "mail") | "\(.id) \(.error)"' work dead
    is "the queue's settings" "3 31536000" \
        json '.[] | select(.queue == "mail").settings | "\(.attempts) \(.results_s)"' work stats
    is "a good token" 0 exit_code fly list --token "$(cat "host/good.token")"
    is "a revoked token" 77 exit_code fly list --token "$(cat "host/revoked.token")"
    is "the quota" "ada 2 9 7 3000000000" \
        json '.[] | "\(.subject) \(.vms) \(.vms_max) \(.cores_max) \(.memory_max_bytes)"' quota list
    is "the own region" "The cellar 52.52 1" \
        json '.[] | select(.code == "CELLAR") | "\(.city) \(.latitude) \(.machines)"' regions

    step "work goes on"
    is "a launch beyond the quota" QUOTA json .error.reason launch --region CELLAR --cores 1 --memory 2900MB
    is "the key of a job" "$(job waits)" fly work put mail --data later --key letter-3
    does work run mail --once -- cat
    is "the data of the job that waited" later fly work result "$(job waits)"
    does work run large --once -- cksum
    is "the data of a large job" "$numbers" fly work result "$(job large)"
    does work retry "$(job dead)"
    does work run mail --once -- cat
    is "the data of the dead job" bad fly work result "$(job dead)"
    does work put flylight.cron.ada.shop --data sweep
    is "the entry of cron" "swept two" swept
    does rollback shop
    is "the release before" "one red hush" page
    does stop notes
    is "notes stops" stopped json .state status notes
    does volume restore notes 1
    does start notes
    is "what is in the snapshot" "early $numbers" note
}

cluster() {
    local n name id key
    unpack cluster
    for n in 1 2 3; do
        start_logged "peer-$n" flynode run --state "/srv/peer-$n" --rpc "127.0.0.1:132${n}1" --beacon off --http off \
            --names off --nng off --join 127.0.0.1:13210 --machines "$root/tests/stored/$release/machines.csv" \
            --share "$n/3"
    done
    FLYRPC_TOKEN=$(fly token create --state peer-1 --scope launch,read,destroy,run)
    export FLYRPC_TOKEN FLYRPC_EDGE=127.0.0.1:13221
    same list "$vms"
    while read -r name id key; do
        is "the key of $name" "$id" json .id launch --region SIN --memory "${name#app-}" --cores "${name#app-}" \
            --name "$name" --spread --key "$key"
    done < <(stored list '.[] | "\(.name) \(.id) \(.key)"')
    is "the job" "pending 12" json '.[] | "\(.status) \(.size)"' work list mail
    is "the nodes with copies" 3 replicas

    step "the others answer for a dead peer"
    { kill -KILL "${node_pid[peer-3]}" && wait "${node_pid[peer-3]}"; } 2>/dev/null
    unset "node_pid[peer-3]"
    same list "$vms"
    does launch --region SIN --memory 1 --cores 1
}

run_parts host cluster -- "$@"
