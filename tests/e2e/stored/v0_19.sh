#!/bin/bash
# What 0.19.0 stored opens whole: reservations, devices, leases and cordons in a snapshot and in a log, a retired slice,
# a store that orderly stops have shrunk, one that was rescued twice, and a cursor of 67 slices.
# Labels: heavy no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/archives.sh"
release=0.19.0
needs restic
needs_etcd

# An end counts to the minute, because each leader rounds it anew. That of a lease is omitted: a restart lengthens it.
vms='sort_by(.id)[] | [.id, .name, .key, .subject, .machine, .state, .cores, .memory_bytes, .reserved_millicores,
    .where, .created_at, .reserved, .whole_machine, .held, .devices, .limit_at[:16], .revoked_by,
    if .held then null else .ends_at[:16] end] | tojson'
machines='sort_by(.name)[] | [.name, .slice, .state, .cores, .millicores_free, .cordoned_by, .cordon_reason,
    (.devices // {} | to_entries | sort_by(.key) | map([.key, .value.total, .value.free])),
    (.reservations // [] | map(.id) | sort)] | tojson'
rows='.rows[] | [.name, .region, .address, .cores, .memory_bytes, .labels,
    (.devices // {} | to_entries | sort_by(.key))] | tojson'
quotas='sort_by(.subject)[] | select(.ttl_max_s) | [.subject, .ttl_max_s, .vms_max] | tojson'
event='[.slice, .seq, .type, .time, .vm, .machine, .by, .ends_at, .revoked, .cordon_reason,
    (.machine_devices // {} | to_entries | sort_by(.key) | map([.key, .value.total, .value.free]))] | tojson'

machine() { json ".[] | select(.name == \"$1\") | $2" machines list; }
refusal() { json .error.reason "$@"; }
serving() { json 'map(select(.state == "serving")) | length' cluster slice list; }
replicated() { json '[.replicas[].up, .slices[].together] | map(select(.)) | length' cluster store list; }

replacements() { # each old id leads to the VM that has its name now
    local name id
    while read -r name id; do
        is "the replacement of $id" "$(vm "$name")" json '.replaced_by // .error.replaced_by' status "$id"
    done < <(stored moved .)
}

node() {
    unpack node
    start_peer 1
    sign_in 1
    local when id
    local lasting='map(select(.name | startswith("brief") | not))'
    same list "$lasting | $vms"
    is "the reservations whose ends have passed" 0 json length list --name brief
    # Those two have given back one device each.
    local unchanged='map(select(.name | startswith("gpu") | not))' newest
    newest=$(stored events 'map(.seq) | max')
    same 'machines list' "$unchanged | $machines"
    admin same 'machines export' "$rows"
    admin same 'users quota list' "$quotas"
    same 'history --limit 500' "map(select(.seq <= $newest)) | sort_by(.seq)[] | $event"
    is "the events" "$(stored events ".[] | $event")" \
        events "$(stored origin .)" ".[] | select(.seq <= $newest) | $event"
    replacements

    for when in early late; do # from the snapshot, and from the log
        is "the key of whole-$when" "$(vm whole-$when)" \
            json .id reserve --name whole-$when --key whole-$when --where whole=$when
        local cards="reserve --name cards-$when --key cards-$when --where cards=$when --device fpga --ttl 30d --device"
        is "the key of cards-$when" "$(vm cards-$when)" json .id $cards gpu=3
        is "that key with other devices" KEY_REUSED refusal $cards gpu=2
        is "the key of mover-$when" "$(vm mover-$when)" user eve json '.replaced_by // .error.replaced_by' \
            launch --cores 1 --memory 1 --name mover-$when --key mover-$when --region AMS --where plain=$when --ttl 80m

        step "work goes on with the $when ones"
        is "a launch on a whole machine that has grown" REGION_FULL refusal launch --region NRT --cores 1 --memory 1 \
            --where grown=$when
        is "the free devices" "[0,1,5] [1] [0]" json '.devices | "\(.gpu) \(.fpga) \(.tpu)"' reserve \
            --where cards=$when --device gpu=3 --device fpga --device tpu --key new-$when
        is "the last of 64 devices" 63 json '.devices.lane[]' reserve --where wide=$when --device lane --key lane-$when
        is "an extension beyond the time limit" QUOTA user ben refusal extend "$(vm limited-$when)" 8h
        is "a drain of a reservation" 2 exit_code admin fly machines drain gpu-$when
        is "its machine" gpu-$when json .machine status "$(vm share-$when)"

        renew() {
            http PUT "/v1/vms/$1/lease" '{"lease": "20h"}' | jq -r '"\(.left_ms > 19 * 3600000) \(.vm.revoked_by)"'
        }
        is "the lease" "true null" renew "$(vm held-$when)"
        is "the revoked lease" "false ben" renew "$(vm revoked-$when)"
        for id in held-$when revoked-$when; do
            http DELETE "/v1/vms/$(vm $id)/lease" >/dev/null
            is "the machine after the release of $id" free machine $id .state
        done
        admin does machines uncordon plain-$when-1
        is "an ended cordon" "free null" machine plain-$when-1 '"\(.state) \(.cordon_reason)"'
    done
}

restore() { # onto an empty node
    unpack node
    rm -r host1
    export RESTIC_PASSWORD_FILE=/srv/home/password
    init_peer 1
    start_peer 1
    sign_in 1
    is "a new node" 1 serving
    admin does backup restore /srv/repository
    admin same 'machines export' "$rows"
    admin same 'users quota list' "$quotas"
    is "the devices" 8 machine gpu-late .devices.gpu.free
}

cluster() { # host3 has stopped last, and the others must not serve what they knew before
    unpack cluster
    start_peer 1
    start_peer 2
    sign_in 1 2
    local n own
    is "two peers" 2 json 'map(select(.name != "host3" and (.state | IN("alive", "stalled")))) | length' members list
    sleep 12 # long enough for an election
    run fly list --json
    [ "$code" -ne 0 ] || mentions "$(vm last)"
    start_peer 3
    same list "$vms"
    admin same 'machines export' "$rows"
    same 'machines list' "map(select(.name != \"$(vm last machine)\")) | $machines" # that was stored before the stops
    same 'cluster slice list' \
        'sort_by(.slice)[] | [.slice, .incarnation, .state, .retired, .left_behind, .machines] | tojson'
    is "the renamed machine" true finds row_renamed
    replacements
    is "the events since the stored cursor" "$(vm last)" \
        events "$(stored cursor .)" '.[] | select(.type | IN("reset", "vm_started")) | .vm // .type'
    for n in early-1 late-2 early-4 late-4; do # the fourth slice is the retired one
        is "the key of seat-$n" "$(vm seat-$n)" \
            json .id launch --cores 1 --memory 1 --name seat-$n --key seat-$n --candidates "$(vm seat-$n machine)"
    done

    step "work goes on"
    does extend "$(vm whole-late-4)" 200d
    local retired
    retired=$(vm whole-early-4 slice)
    does destroy "$(vm whole-early-4)" --yes
    is "an empty machine of the retired slice" true machine "$(vm whole-early-4 machine)" \
        ".slice != \"$retired\" and .state == \"free\""
    admin does machines uncordon host2
    is "the cordons after that of the peer" \
        "$(stored 'machines list' 'map(select(.cordon_reason // "" | startswith("a new disk")))[].name')" \
        json '.[] | select(.cordon_reason).name' machines list
    is "the store" 6 replicated
    own=$(vm seat-late-2 slice)
    own=$(json "map(select(.slice == \"$own\" and .state == \"free\"))[0].name" machines list)
    stop_peer 2
    sign_in 1
    is "a launch on a machine of a stopped peer" "$own" \
        json .machine launch --cores 1 --memory 1 --candidates "$own" --key handed-over
}

rescued() { # host2 has the store from before the second rescue, with VMs that are lost
    unpack rescued
    start_peer 1
    start_peer 3
    sign_in 1 3
    local n
    same list "$vms"
    same 'machines list' "$machines"
    superseded() { admin json 'map(select(.code == "store_superseded").subject.name) | sort | join(" ")' doctor; }
    is "the peer with the data from before the first rescue" host3 superseded
    start_peer 2
    is "the store after the lost peer's return" 6 replicated
    same list "$vms"
    is "the peers with old data" "host2 host3" superseded

    step "work goes on"
    for n in 1 2 3; do
        is "the key of after-second-$n" "$(vm after-second-$n)" json .id launch --cores 1 --memory 1 \
            --name after-second-$n --key after-second-$n --candidates "$(vm before-$n machine)"
        does launch --cores 1 --memory 1 --name new-$n --key lost-second-$n --candidates "$(vm before-$n machine)"
    done
    does list --json
    expect_equal "$(json_get '.[].id' | grep -Fx "$(stored lost .)")" "" "new VMs with the ids of lost ones"
    is "the removal of a peer that never was a host" 0 exit_code admin fly machines remove host3 --plan
}

cursors() { # the earlier one names 67 slices
    unpack cursors
    start_peer 1 --members 0
    sign_in 1
    is "the slice" 1 serving
    same list "$vms"
    does launch --candidates home --cores 1 --memory 1 --name new --timeout 60s
    local new
    new=$(json .id status new)
    local seen='map(select(.type | IN("reset", "vm_started")) | .vm // .slice) | sort[]'
    is "a watch from after the last loss" "$new" events "$(stored cursor .)" "$seen"
    is "a watch from before it" "$({ stored lost .; vm between; vm last; echo "$new"; } | sort)" \
        events "$(stored earlier .)" "$seen"
    stream() {
        http GET /v1/events '' -m 3 -H "Last-Event-ID: $(stored cursor .)" | sed -n 's/^data: *//p' | jq -r .vm
    }
    is "the same over HTTP" "$new" stream
}

run_parts node restore cluster rescued cursors -- "$@"
