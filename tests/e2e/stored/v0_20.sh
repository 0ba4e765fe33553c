#!/bin/bash
# What 0.20.0 stored opens whole: cleanings, bookings, detached waiters and the authors of rows in a snapshot and in a
# log, the wider quotas, open invites, the history for `usage`, a store after orderly stops, and a proven store.
# Labels: heavy no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/archives.sh"
release=0.20.0
needs restic
needs_etcd

# The names `due` and `passed` belong to bookings that begin between the archive and this time.
later_s=1800

# An end counts to the nearest minute, because each leader rounds it anew. A restart lengthens a lease.
minute='(if . then (.[:19] + "Z" | fromdate + 30) / 60 | floor else . end)'
vms="sort_by(.id)[] | [.id, .name, .key, .subject, .machine, .state, .cores, .memory_bytes, .labels, .created_at,
    .reserved, .whole_machine, .held, .devices, .starts_at, .missed, .fixed_end, .revoked_by, .end_reason,
    (.limit_at | $minute), if .held then null else .ends_at | $minute end] | tojson"
care='[.state, .since, .phase, .failures, .last_owner, .last_vm]'
machines="sort_by(.name)[] | [.name, .slice, .state, .millicores_free, .devices.gpu.free, .cordoned_by, .clean_s,
    .booked_at, (.care | $care)] | tojson"
waiters='.[] | [.subject, .name, .arrived_at, .position, .urgent, .labels, .candidates, (.and | length),
    .detached.key, .detached.until, .detached.node] | tojson'
quotas='sort_by(.subject)[] | select(.inherited | not) | [.subject, .unlimited, .vms_max, .ttl_max_s,
    .devices_max.gpu] | tojson'
invites='.[] | .name as $name | .invites[] | [$name, .id, .scope, .expires_at] | tojson'
event="[.seq, .type, .time, .vm, .machine, .by, .owner, .reserved, .whole_machine, .devices, .labels, .started_at,
    .starts_at, .ends_at, .lease_s, .waited_ms, .end_cause, .end_reason, .machine_devices.gpu.free, .machine_clean_s,
    .machine_booked_at, .care_change, (.machine_care | $care)] | tojson"
sums='(.rows | sort_by(.name)[]), .total |
    [.name, .reservations, .machine_hours, .core_hours, .device_hours.gpu, .waiting_hours] | tojson'
unaffected='map(select(.name | test("^(due|passed)-") | not))'

machine() { json ".[] | select(.name == \"$1\") | $2" machines list; }
holders() { json 'map(.name) | join(" ")' list --machine "$1"; }
refusal() { json .error.reason "$@"; }
booking() { stored 'list --booked' "map(select(.name == \"$1\"))[0].${2:-id}"; }
author() { json "map(select(.type == \"$2\"))[0].by" history --machine "$1"; }
signs_in() { http POST /v1/login "{\"invite\": \"$(cat "home/$1.invite")\"}" | jq '.token != null'; }
# finish MACHINE OUTCOME - ends the cleaning that the stored tender has claimed
finish() {
    admin json .accepted rpc call fly.v1.Tending/Finish "{\"machine\": \"$1\", \"claim\": 7, \"outcome\": \"$2\"}"
}

expect_rules() { # those that a backup has too
    admin same 'users quota list' "$quotas"
    is "the destroy policy" everyone json .destroy_policy cluster destroy-policy
    is "a cleaning time" 600 machine dirty-late .clean_s
    is "the default quota" QUOTA user zoe refusal reserve ends-late --device gpu=3
    is "ben's quota" QUOTA user ben refusal reserve ends-late --device gpu=2
}

node() {
    unpack node "$later_s"
    is "the stored version" 0.20.0 flynode version --cluster --state /srv/host1
    start_peer 1
    sign_in 1
    local newest name when
    newest=$(stored events 'map(.seq) | max')
    same list "map(select(.name | startswith(\"due-\") | not)) | $vms"
    same 'list --booked' "$unaffected | $vms"
    same 'machines list' "$unaffected | $machines"
    same 'list --waiting' "$waiters"
    admin same 'users list' "$invites"
    for name in ben dan eve; do
        local outcomes='sort_by(.detached.key)[] | [.detached.key, .state, .ended_at, .cancelled_by] | tojson'
        is "the detached waiters of $name" "$(stored "detached $name" "fromjson | $outcomes")" \
            user "$name" json ".waiters | $outcomes" notices
    done
    same 'history --limit 2000' "map(select(.seq and .seq <= $newest)) | sort_by(.seq)[] | $event"
    is "the events" "$(stored events ".[] | $event")" \
        events "$(stored origin .)" ".[] | select(.seq <= $newest) | $event"
    for name in user machine label; do same "$(stored usage .) --by $name" "$sums"; done
    expect_rules
    is "the withdrawn invite" false signs_in withdrawn
    is "the used invite" false signs_in used
    is "the open invite" true signs_in open

    for when in early late; do # from the snapshot, and from the log
        step "work goes on with the $when ones"
        is "a dirty machine" REGION_FULL refusal reserve dirty-$when
        is "a machine that is down" REGION_FULL refusal reserve down-$when
        is "the end of a running cleaning" true finish claimed-$when CLEANING_SUCCEEDED
        is "its machine" free machine claimed-$when .state
        is "the device beside a share's cleaning" 3 \
            json '.devices.gpu[]' reserve shares-$when --device gpu=1 --key beside-$when
        user ben does destroy "$(vm busy-$when)" --yes
        is "a machine after its stored holder" cleaning machine busy-$when .state

        is "a booking that began while the node was off" started json .state status "$(booking due-$when)"
        is "one that also ended then" true json .missed status "$(booking passed-$when)"
        is "the key of a booking" "$(booking future-$when)" json .id reserve future-$when --name future-$when \
            --key future-$when --at 2037-02-20T09:00+00:00 --until 2037-02-20T17:00+00:00
        is "another booking of its time" TIME_TAKEN \
            json .error.cause reserve future-$when --at 2037-02-20T16:00+00:00 --ttl 2h

        is "a repeated addition" true json .unchanged extend added-$when +3h --key more
        is "an extension of a fixed end" 1 user ben exit_code fly extend "$(vm gap-$when)" +1h
        does destroy "$(vm wanted-$when)" --yes
        is "the urgent waiter's turn" urgent-$when holders wanted-$when
        user ben does destroy "$(vm gap-$when)" --yes
        does destroy "$(vm left-$when)" --yes
        is "the turn of a request with two parts" "dan dan" \
            json "map(select(.machine | IN(\"left-$when\", \"right-$when\")).subject) | join(\" \")" list

        does destroy "$(vm on-deleted-$when)" "$(vm on-shrunk-$when)" --yes
        is "the author of a removal" olga author deleted-$when machine_removed
        is "the author of a new size" pat author shrunk-$when machine_resized
    done
}

restore() { # onto an empty node
    unpack node "$later_s"
    rm -r host1
    export RESTIC_PASSWORD_FILE=/srv/home/password
    init_peer 1
    start_peer 1
    sign_in 1
    is "a new node" 1 json 'map(select(.state == "serving")) | length' cluster slice list
    admin does backup restore /srv/repository
    expect_rules
}

cluster() { # host1 has stopped first, and lacks the last booking
    unpack cluster "$later_s"
    start_peer 1
    start_peer 3
    sign_in 1 3
    local name
    same list "$vms"
    same 'list --booked' "$vms"
    same 'machines list' "$machines"
    admin same 'users quota list' "$quotas"
    admin same 'users list' "$invites"
    is "a booking while a member is off" booked \
        json .state reserve "$(booking future-early-2 machine)" --at 2037-02-27T09:00+00:00 --ttl 1h --key new
    start_peer 2
    is "the store" 6 json '[.replicas[].up, .slices[].together] | map(select(.)) | length' cluster store list
    same 'list --waiting' "$waiters"

    step "work goes on"
    name=$(vm started-late-2 machine)
    does destroy "$(vm started-late-2)" --yes
    is "the machine after its holder" cleaning machine "$name" .state
    admin does machines ready "$name"
    is "the first waiter's turn" waiter-1 holders "$name"
}

proven() { # host1 and host2 were each rescued alone, and only host1 has served long enough
    unpack proven "$later_s"
    start_peer 1
    start_peer 2
    sign_in 1
    is "the peer whose store has yielded" host2 \
        admin json 'map(select(.code == "store_superseded").subject.name) | join(" ")' doctor
    same list "$vms"
    sign_in 2
    same list "$vms"
    is "a dispute" false finds store_disputed
    is "the machine of a lease from before the rescue" "cordoned flylight" \
        machine "$(stored fenced .)" '"\(.state) \(.cordoned_by)"'
    is "a launch with the key of a lost VM" true json ".id != null and .id != \"$(stored lost .)\"" \
        reserve "$(vm before-2 machine)" --name lost --key lost --cores 1 --memory 1
}

run_parts node restore cluster proven -- "$@"
