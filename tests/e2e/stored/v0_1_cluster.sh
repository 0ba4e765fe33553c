#!/bin/bash
# Three peers and two edges of 0.1.0 open whole, with their VMs and keys.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/archives.sh"
release=0.1.0

vms='map([.id, .name, .region, .machine, .cores, .memory_bytes, .state, .key] | @tsv) | sort[]'

cluster() {
    local name port=21460
    unpack cluster
    for name in peer-1 peer-2 peer-3 edge-1 edge-2; do
        start_logged "$name" flynode run --state "$name/state" --rpc "127.0.0.1:$((port + 1))" --beacon off --http off \
            --nng off --names off --join 127.0.0.1:21460
        port=$((port + 10))
    done
    FLYRPC_TOKEN=$(fly token create --state peer-1/state --scope launch,read)
    export FLYRPC_TOKEN FLYRPC_EDGE=127.0.0.1:21491
    same list "$vms"
    is "the key of app-5" "$(vm app-5)" \
        json .id launch --region SIN --memory 5 --cores 5 --name app-5 --key "$(vm app-5 key)"
}

run_parts cluster -- "$@"
