#!/bin/bash
# What 0.18.0 stored opens whole: labels, addresses and conditions in a snapshot and in a log, the cluster's machines
# file and its mark, the ledger of cordons, and the successor of a lost first slice with its invites and cookies.
# Labels: slow no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/archives.sh"
release=0.18.0
needs restic skopeo
needs_etcd

rows='.rows[] | [.name, .region, .address, .cores, .memory_bytes, .cores_allocated, .memory_allocated_bytes, .status,
    .labels] | tojson'
file="\"\(.version) \(.current) \(.damaged)\", ($rows)"
# A host's size and address are those of the computer.
machines='sort_by(.name)[] | [.name, .slice, .state, .labels] + if .host then [] else [.address, .cores,
    .millicores_free] end | tojson'
vms='sort_by(.id)[] | [.id, .name, .key, .machine, .state, .labels, .where, .not_with, .machine_address] | tojson'
event='[.slice, .seq, .type, .machine, .machine_labels, .machine_address] | tojson'
host_labels=role=build,ssd
zeros=00000000000000000000000000000000

# seat NAME [OPTION...] - prints the VM's id
seat() { json .id launch --region NRT --cores 1 --memory 1 --name "$1" --key "$1" "${@:2}"; }
# the node that records text keys and invites
recorder() { admin json '.slices[] | select(.records_keys // .recordsKeys).owner' rpc call fly.v1.Admin/Slices; }
login() {
    env -u FLYRPC_TOKEN -u FLYRPC_EDGE -u FLYRPC_CA HOME="$(mktemp -dp /run)" timeout 60 flyrpc login "$1" </dev/null
}
state_of() { json ".[] | select(.name == \"$1\").state" machines; }

# browser NAME METHOD PATH [JSON] - sends the cookie in home/cookies/NAME, and prints the status. The body is then in
# /run/body, and a new cookie in /run/cookie.
browser() {
    local dash=https://10.74.0.1:7403
    curl -sS -m 30 --cacert /srv/host1/tls-ca.pem -X "$2" -H "Origin: $dash" \
        -H "Cookie: $(cat "/srv/home/cookies/$1" 2>/dev/null)" \
        ${4:+-H Content-Type:application/json -d "$4"} -D /run/headers -o /run/body -w '%{http_code}\n' "$dash$3" &&
        sed -n 's/^set-cookie: \([^;]*\).*/\1/Ip' /run/headers >/run/cookie
}

drained() { # drained VM OTHER - the only machine that meets the VM's conditions is the third one with a GPU
    local target
    target=$(printf 'gpu-%s\n' 1 2 3 | grep -vxe "$(vm "$1" machine)" -e "$(vm "$2" machine)")
    admin does machines drain "$(vm "$1" machine)"
    is "the machine of $1 after a drain" "$target" json ".[] | select(.name == \"$1\").machine" list
}

host() {
    unpack host
    serve_images
    start_host 1 --host-labels $host_labels
    sign_in 1
    same list "$vms"
    same machines "$machines"
    admin same 'machines export' "$file"
    for when in early late; do # from the snapshot, and from the log
        is "the key of db-$when" "$(vm db-$when)" seat db-$when --where gpu=a100,'rack!=9' --label db --not-with db
        is "that key with other conditions" KEY_REUSED \
            json .error.reason launch --region NRT --cores 1 --memory 1 --name db-$when --key db-$when --where gpu=a100
    done
    is "the key of zeros" "$(vm zeros)" json .id launch --region AMS --cores 1 --memory 1 --name zeros --key $zeros
    # No event is added either, as it would be if the node had to learn the labels from the file again.
    local of_rows=".[] | select((.type | startswith(\"machine_\")) and (.type != \"machine_resized\")) | $event"
    is "the events of machines" "$(stored events "$of_rows")" events "$(stored origin .)" "$of_rows"
    same 'history --type machine_changed' ".[] | $event"
    local limits='[.is_private // .isPrivate, .is_not_public // .isNotPublic, .closed_services // .closedServices,
        [(.loopback_ports // .loopbackPorts)[]?.port]] | tojson'
    for name in api huge intranet stack; do
        is "the limits of $name" "$(stored $name "$limits")" record $name ".first_limits // .firstLimits | $limits"
    done

    step "work goes on"
    for name in api huge; do
        does deploy home/$name --plan
        mentions --private
    done
    does deploy home/stack --plan
    mentions 18081
    drained db-early db-late
    expect_all_read
    echo added,AMS,,1,1,,,,fresh >>home/machines.csv
    is "the next version" "3 1 0" \
        admin json '"\(.version) \(.added) \(.changed)"' machines apply home/machines.csv --replaces 2
}

mark() { # without the file itself, its mark must tell that there was one, and which version comes next
    unpack host
    rm host1/cluster-file || fail "the file was not stored"
    start_host 1 --host-labels $host_labels
    sign_in 1
    same machines "$machines"
    is "the damage" true finds machines_file_damaged
    is "the next version" "3 true" \
        admin json '"\(.version) \(.replaces_damaged)"' machines apply home/machines.csv --yes
}

restore() { # onto an empty node
    unpack host
    rm -r host1
    export RESTIC_PASSWORD_FILE=/srv/home/password
    init_host 1
    start_host 1
    sign_in 1
    is "a new node" SIN json '.[].region' machines
    admin does backup restore /srv/repository
    is "the machines file" "$(stored backup "$rows")" admin json "$rows" machines export
    is "its machines" "gpu-1 gpu-2 gpu-3" json 'map(.name) | sort | join(" ")' machines --where gpu=a100
}

cluster() {
    unpack cluster
    for n in 1 2 3; do
        start_peer $n
    done
    sign_in 1
    same list "$vms"
    same machines "$machines"
    admin same 'machines export' "$file"
    again() { for n in $(seq 12); do seat "order-$n" --where 'rack!=1,ssd'; done; }
    is "the VMs of the keys" "$(for n in $(seq 12); do vm "order-$n"; done)" again
    same list "$vms"
    is "the deleted row" true finds rows_deleted
    is "the exceeded row" true finds rows_exceeded

    step "work goes on"
    # Only the ledger knows the cordon of a deleted machine, and that of a whole peer.
    local closed
    closed=$(stored machines 'map(select(.region == "NRT" and .cordoned))[0].slice')
    { echo retired-too,AMS,10.1.1.2,8,32,,,,; seq -f 'new-%g,LHR,,1,1,,,,' 20; } >>home/machines.csv
    is "a stale version" 1 exit_code admin fly machines apply home/machines.csv --replaces 2
    is "the next version" "4 21 0" \
        admin json '"\(.version) \(.added) \(.changed)"' machines apply home/machines.csv --replaces 3
    is "the new rows" 20 json "map(select(.state == \"free\" and .slice != \"$closed\")) | length" machines --region LHR
    is "the cordon of a machine that is listed again" cordoned state_of retired-too
    same machines "map(select(.region == \"NRT\")) | $machines" # each row still belongs to the same peer
    admin does machines uncordon "$(stored cordoned .)"
    is "the peer's machines" free json 'map(.state) | unique[]' machines --region NRT
    is "the renamed cordon" cordoned state_of kept-too
    for name in former shrunk dropped; do
        does destroy on-$name
    done
    is "the machines that have waited" "latter 8 shrunk 4" \
        json 'map(select(.state == "free") | "\(.name) \(.cores)") | sort | join(" ")' machines --region AMS
    drained db-1 db-2
    expect_all_read
}

successor() { # host1 took over from the lost first node. A new vote would choose host2.
    unpack successor
    start_peer 1
    start_peer 2
    sign_in 1
    same list "$vms"
    same machines "$machines"
    is "the successor" host1 recorder
    again() { for n in $(seq 12); do seat "order-$n"; done; }
    is "the VMs of the keys" "$(for n in $(seq 12); do vm "order-$n"; done)" again
    is "the key of the VM with a lifetime" "$(vm lease)" seat lease --where ssd --ttl 30d
    is "the day of its end" "$(vm lease 'ends_at[:10]')" json '.ends_at[:10]' status lease
    is "a key of the lost slice" KEY_EXPIRED \
        json .error.reason launch --region NRT --cores 1 --memory 1 --key "$(stored minted .)"
    local new
    new=$(seat new)
    local seen='map(select(.type == "reset" or .name == "new") | .vm // .type) | sort | join(" ")'
    is "a watch from after the loss" "$new" events "$(stored cursor .)" "$seen"
    is "a watch from before it" "$(printf '%s\n' "$new" reset | sort | paste -sd ' ')" \
        events "$(stored early .)" "$seen"

    step "an invite works once"
    for name in "earlier 77" "used 77" "unused 0" "unused 77"; do
        expect_exit "${name#* }" login "$(cat "home/invites/${name% *}")"
    done
    session() {
        echo "$(browser "$1" GET /v1/session)" "$(jq -r '"\(.subject) \(has("renew_in_s"))"' /run/body)" \
            "$(browser "$1" POST /v1/session/renew)"
    }
    for name in plain continued; do
        is "the $name cookie" "200 carol false 409" session $name
    done
    for name in signed-out before-renewal; do
        is "the $name cookie" 401 browser $name GET /v1/session
    done
    is "the remembered cookie" "200 carol true 200" session remembered
    cp /run/cookie home/cookies/renewed
    is "a code for another device" 200 browser remembered POST /v1/sign-in-codes
    is "signing out" 204 browser renewed DELETE /v1/session
    is "that session's stored cookie" 401 browser remembered GET /v1/session
    expect_all_read
}

if can_run_containers; then
    run_parts host mark restore cluster successor -- "$@"
else
    skip_part "the host $no_containers"
    run_parts cluster successor -- "$@"
fi
