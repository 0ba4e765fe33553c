#!/bin/bash
# A host of 0.17.0, its backup and three killed hosts open whole: apps without a release, the sources of settings, an
# unfinished `apps keep`, the destroy policy, remembered addresses and machines files, and keys in every slice.
# Labels: slow no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/archives.sh"
release=0.17.0
needs_hosts
needs_etcd
needs git restic

apps='sort_by(.name)[] | [.name, .owner, .state, .release, .collaborators, .databases,
    (.processes | map([.name, .count, .stop_first]))] | tojson'
trash='sort_by(.id)[] | "\(.id) \(.kind) \(.name) \(.user) \(.evicted_at)"'

git() { GIT_CONFIG_NOSYSTEM=1 command git -c user.name=ada -c user.email=ada@example.org "$@"; }
address() { plug_in "$1"; ip -n "host$1" addr "$2" "10.74.0.$3/24" dev eth0; } # address N add|del LAST-BYTE
addresses() {
    json 'sort_by(.name) | map(select(.state == "alive").rpc | capture("10.74.0.(?<n>[0-9]+)").n) | join(" ")' members
}
order() { json .id launch --region NRT --cores 0.25 --memory 1 --key "order-$1"; }
slices_of() { json ".[] | select(.name == \"$1\").slice" machines; }
from_servers() { for vm in $servers; do fly cp "$vm:/var/db/$1" /run/copied >&2 && cat /run/copied; done; }

policy() { # policy VM - it is ada's
    is "the destroy policy" owner json .destroy_policy cluster destroy-policy
    is "another user's destroy" 77 exit_code user eve fly destroy "$1"
}

content() { # what the state directory and the backup both have
    same 'apps settings shop' '.[] | select(.name | IN("memory", "stop-first", "submodules", "private-submodule")) |
        "\(.name) \(.source) \(.value)"'
    is "the commit, and the rule for the stop signal" "$(stored commit .) 1" pages shop /env/FLY_{COMMIT,STOP_MAIN}
    is "/tmp on disk" 0 exit_code grep -qs '"tmp_on_disk": *true' "host1/vms/$(json '.[0].id' ps shop)/vm.json"
    is "both versions of the kept file" "ada replica run" \
        in_app shop 'echo $(cat users /kept/*/users.flylight-conflict-1)'
    local servers vm
    servers=$(json '.[].id' ps cache)
    for vm in $servers; do
        echo "$vm" >own
        does cp own "$vm:/var/db/own"
    done
    is "a directory for each server" "$servers" from_servers own
    is "their rows" rows eval 'from_servers rows | uniq'
    is "a held name" 64 exit_code user eve fly deploy home/blank

    step "work goes on"
    user bob does deploy home/later --name later
    is "the values of the created app" "hush blue" pages later /env/{WORD,COLOUR}
    is "its database" postgres pages later /via/later-postgres:5432/version
    git clone -q home/shop clone && git -C clone mv uploads/tracked uploads/renamed && git -C clone commit -qm second \
        || fail "cannot commit"
    does deploy clone --name shop
    is "the kept directory after a deploy from a clone" "own renamed untracked" in_app shop 'echo $(ls uploads)'
}

host() {
    unpack host
    serve_images
    start_host 1
    sign_in 1
    same apps "$apps"
    same 'apps --all' "$apps"
    same 'trash list' "$trash"
    same 'volume list' 'map(.name) | sort | join(" ")'
    same 'apps show later' '.history[] | [.time, .type, .by] | tojson'
    is "the cut run" 1 record shop '[.history[] | .cut_run // .cutRun | select(. and . != "0")] | length'
    does logs broken
    mentions "broken 42"
    is "the status of that app" 1 exit_code fly status broken
    is "the conflict" true finds kept_file_conflict
    is "the unfinished keep" true finds keep_unfinished
    policy seat
    content

    does apps keep half
    is "the files of the first attempt" early in_app half 'cat pages/own'
    is "the finished keep" false finds keep_unfinished
    for name in gone void; do
        does trash restore "$(trash_id app $name)"
        is "$name from the trash" pending json ".[] | select(.name == \"$name\").state" apps
    done
    does deploy home/gone
    is "the values from the trash" "hush blue" pages gone /env/{WORD,COLOUR}
}

restore() { # onto an empty node
    unpack host
    serve_images
    rm -r host1
    export RESTIC_PASSWORD_FILE=/srv/home/password
    init_host 1
    start_host 1
    sign_in 1
    is "a new node" SIN json '.[].region' machines
    admin does backup restore /srv/repository
    local saved='map(select(.name != "half") | .release = null)'
    same apps "$saved | $apps"
    same 'apps --all' "$saved | $apps"
    does launch --region SIN --cores 1 --memory 10MB --name chair
    policy chair
    content
}

# no node is told its address or its machines. host2 still has its first address too, and host3 has a third lease.
cluster() {
    unpack cluster
    serve_images
    address 2 add 22
    address 3 del 3
    address 3 add 43
    for n in 1 2 3; do
        start_host $n
    done
    sign_in 1
    is "the remembered and the followed address" "1 22 43" addresses
    for n in 22 43; do
        is "the certificate for .$n" 0 exit_code curl -s -m 10 --cacert host1/tls-ca.pem "https://10.74.0.$n:7403/"
    done
    same machines 'sort_by(.name)[] | select(.region != "SIN") | "\(.name) \(.slice) \(.state) \(.millicores_free)"'
    local vms='sort_by(.id)[] | select(.region == "NRT") | "\(.id) \(.key) \(.machine) \(.state)"'
    # null: that launch was not acknowledged
    again() { for n in $(grep -nvx null orders | cut -d: -f1); do order "$n"; done; }
    same list "$vms"
    is "the VMs of the keys" "$(grep -vx null orders)" again
    same list "$vms"
    same apps "$apps"
    is "shop" before pages shop /uploads/note
    is "the protection" "true synchronous" protection shop
    is "the takeover wait" 12 record shop '.protection | .takeover_s // .takeoverS'
    local folded='[.history[] | .first_sync_change_ms // .firstSyncChangeMs | select(. and . != "0")][0]'
    is "the folded event" "$(stored record "$folded")" record shop "$folded"
    policy tenant
    does deploy home/later
    is "the secret of the created app" hush pages later /env/WORD

    is "the waiting machine" true finds machines_waiting
    local former
    former=$(slices_of busy)
    does destroy tenant
    is "its move" true json \
        "map(select(.name == \"busy\")) | length == 1 and all(.slice != \"$former\" and .state == \"free\")" machines
    echo added,NRT,1,1 >>home/own.csv
    kill -HUP "${node_pid[host3]}"
    is "a reload of the remembered file" "$former" slices_of added
}

run_parts host restore cluster -- "$@"
