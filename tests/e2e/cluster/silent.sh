#!/bin/bash
# What is told while owners are down, also by edges that restart or are new: lists name the slices that
# do not answer, what may be there is not denied, a region is full only on the word of all its owners,
# and only the machines of who is down are unreachable.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

# alpha and beta have SIN together, and alpha a cordoned machine; gamma has DEN, and a region of which no
# file tells
machines() { # machines NAME ROW... - a row is name,region,cores,bytes,status
    printf 'name,region,cores,memory_bytes,status\n' >"$tmp/$1.csv"
    printf '%s\n' "${@:2}" >>"$tmp/$1.csv"
}
machines alpha sin-01,SIN,4,16000000000, sin-02,SIN,2,4000000000, nrt-01,NRT,4,16000000000,maintenance
machines beta sin-11,SIN,16,64000000000,
machines gamma den-01,DEN,8,32000000000, lab-01,LAB77,8,32000000000,
all=regions,launch,run,read,destroy,watch,admin

launch_peer() { launch_member "$1" --roles peer --machines "$tmp/$1.csv"; }

launch_in() { # launch_in REGION CORES - sets id and slice
    expect_exit 0 flyrpc launch --region "$1" --memory 1 --cores "$2" --json
    id=$(json_get .id)
    slice=$(json_get .slice)
}

machines_known() { # machines_known N - and each can be asked
    flyrpc machines --json >"$out" 2>"$err" </dev/null &&
        jq -e "map(select(.state != \"unreachable\")) | length == $1" "$out" >/dev/null
}

slices_known() { # slices_known N
    flyrpc slice list --json >"$out" 2>"$err" </dev/null && jq -e "length == $1" "$out" >/dev/null
}

# refused WORDS COMMAND... - 75 with these words. It tries until its time is over; if that cuts the last try
# short it says less, and is asked again.
refused() { wait_for 30 "exit code 75 with \"$1\"" says_unavailable "$@"; }
says_unavailable() {
    run "${@:2}"
    [ "$code" -eq 75 ] || [ "$code" -eq 124 ] || fail "exit code $code, not 75 with \"$1\""
    [ "$code" -eq 75 ] && grep -qiF -- "$1" "$err"
}

# The VM $id of the slice $slice, which is silent and of whose machines this edge never heard, is neither
# listed nor denied, nor are they.
not_denied() {
    for command in machines regions "machines --region DEN"; do
        # shellcheck disable=SC2086
        expect_exit 75 flyrpc $command --json
        expect_text "$err" "$slice"
    done
    expect_exit 124 flyrpc watch --for "region=DEN:free<=1" --timeout 1s
    expect_exit 64 flyrpc cancel "$id"
    expect_text "$err" "flyrpc destroy $id"
    refused "" flyrpc logs "$id" --follow --timeout 2s
    refused "is unreachable" flyrpc launch --region DEN --memory 1 --cores 1 --timeout 2s -- true
    expect_exit 75 flyrpc list --json
    expect_text "$err" "$slice"
    refused "is unreachable" flyrpc status "$id" --timeout 2s
    refused "" flyrpc status "${id:0:3}" --timeout 2s
    refused "" flyrpc destroy "$id" --timeout 2s
}

step "three peers and an edge"
cluster_init alpha --region SIN
launch_peer alpha
wait_for "$ready_s" "alpha to serve" member_serves alpha
for name in beta gamma e1 e2; do
    cluster_join "$name"
done
launch_peer beta
launch_peer gamma
launch_member e1 --roles edge
use_edges "$all" e1
wait_for "$ready_s" "all to be alive" members_are alive alpha beta gamma e1
wait_for "$ready_s" "all machines to be known" machines_known 6

# What is true of the cluster. A node whose disk lets it wait for a second is unreachable meanwhile, so that
# may be told first.
is_told() { # FILTER COMMAND...
    "${@:2}" --json >"$out" 2>"$err" </dev/null && jq -e "$1" "$out" >/dev/null
}
told() { wait_for 30 "$1 of ${*:2}" is_told "$@"; }
is_refused() { # WORDS COMMAND...
    local code=0
    "${@:2}" >"$out" 2>"$err" </dev/null || code=$?
    [ "$code" -eq 2 ] && grep -qF -- "$1" "$err"
}

step "a machine is found by its name in any case, and says how it stands"
told 'map(.name) == ["sin-01"] and .[0].state == "free"' flyrpc machines --name SIN-01
launch_in SIN 16
beta_slice=$slice
told '.[0] | .cores_free == 0 and .state == "free"' flyrpc machines --name sin-11
expect_exit 0 flyrpc destroy "$id"

step "a cordoned machine is cordoned, not full and not free"
told '.[0].state == "cordoned" and .[0].cordoned' flyrpc machines --region nrt
told '.[] | select(.code == "NRT") | .cordoned == 1 and .cores_free == 0' flyrpc regions
wait_for 30 "the cordon to be said" is_refused cordoned flyrpc launch --region NRT --memory 1 --cores 1
wait_for 30 "the size to be said" is_refused "the largest has 4" flyrpc launch --region NRT --memory 1 --cores 5
told '.totals.cordoned == 1 and .totals.cores_free == 38' flyrpc top --batch --count 1

step "beta is down: only its machine is unreachable"
launch_in DEN 1
kill9_node beta
wait_for 30 "beta to be dead" members_are dead beta
unreachable() { # unreachable NAME... - exactly these machines are
    flyrpc machines --json >"$out" 2>"$err" </dev/null &&
        jq -e '[.[] | select(.state == "unreachable") | .name] | sort == ($ARGS.positional | sort)' \
            "$out" --args "$@" >/dev/null
}
wait_for 15 "beta's machine to be unreachable" unreachable sin-11
told '[.[] | select(.machines > 0) | {code, machines, unreachable}] | sort_by(.code) ==
    [{code: "DEN", machines: 1, unreachable: 0}, {code: "LAB77", machines: 1, unreachable: 0},
     {code: "NRT", machines: 1, unreachable: 0}, {code: "SIN", machines: 3, unreachable: 1}]' flyrpc regions

step "SIN is not full while beta was not asked, nor too small"
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 4 --timeout 60s
for cores in 4 16; do
    refused "beta is unreachable" flyrpc launch --region SIN --memory 1 --cores "$cores" --timeout 2s
done
expect_exit 2 flyrpc launch --region SIN --memory 1 --cores 17 --timeout 60s
expect_text "$err" "the largest has 16"

step "the edge restarts while two are down, and knows of both"
kill9_node gamma
wait_for 30 "gamma to be dead" members_are dead gamma
stop_node e1
launch_member e1 --roles edge
wait_for "$ready_s" "e1 to answer" slices_known 3
not_denied
refused "is unreachable" flyrpc launch --region DEN --memory 1 --cores 1 --timeout 2s
refused "" flyrpc launch --region LAB77 --memory 1 --cores 1 --timeout 2s
expect_exit 64 flyrpc launch --region DNE --memory 1 --cores 1 --timeout 60s
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 1 --timeout 60s

step "so does an edge that never met them"
launch_member e2 --roles edge
use_edges "$all" e2
wait_for "$ready_s" "e2 to answer" slices_known 3
not_denied

step "gamma is back: all of it is there, and a watch that began meanwhile tells nothing twice"
flyrpc watch --json >"$tmp/watched" 2>"$tmp/watch.err" </dev/null &
watcher=$!
listens() { [ -s "$tmp/watched" ]; }
echoes() { # until the watch is there, a change that it must tell
    flyrpc launch --region SIN --memory 1 --cores 1 --json --timeout 5s >"$out" 2>"$err" </dev/null &&
        flyrpc destroy "$(jq -r .id "$out")" >/dev/null 2>&1
    listens
}
wait_for 30 "the watch to tell a change" echoes
launch_peer gamma
hosts() { flyrpc launch --region "$1" --memory 1 --cores 1 --timeout 5s >"$out" 2>"$err" </dev/null; }
found() { flyrpc status "$id" >"$out" 2>"$err" </dev/null; }
wait_for "$ready_s" "its VM to be found" found
wait_for "$ready_s" "gamma to host" hosts LAB77
wait_for 30 "the watch to tell it" grep -q LAB77 "$tmp/watched"
kill "$watcher"
refuse_text "$tmp/watched" "$id" # it was launched before the watch began
refuse_text "$tmp/watched" machine_added

step "beta is declared lost: then SIN is full, and lists are complete"
use_edges "$all" alpha
expect_exit 0 flyrpc slice forget "$beta_slice" --yes
use_edges "$all" e2
is_full() { ! flyrpc launch --region SIN --memory 1 --cores 4 --timeout 5s >"$out" 2>"$err" </dev/null &&
    grep -q "is full" "$err"; }
wait_for 30 "SIN to be full" is_full
expect_exit 2 flyrpc launch --region SIN --memory 1 --cores 4
expect_exit 0 flyrpc list --json

step "all owners of a region are down"
kill9_node gamma
wait_for 30 "gamma to be dead" members_are dead gamma
refused "gamma is unreachable" flyrpc launch --region DEN --memory 1 --cores 1 --timeout 2s
for name in e1 e2 alpha; do
    stop_node "$name"
done
