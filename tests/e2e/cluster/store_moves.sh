#!/bin/bash
# Commands give complete results, and no acknowledged write is lost, while the slices move into etcd and back.
# Labels: slow no-asan cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/standby/verbs.sh"

slices_are() { fly store --json 2>"$err" </dev/null | jq -e "all(.slices[]; .together == $1)" &>/dev/null; }

repeat() {
    local said
    local -x FLYRPC_TIMEOUT=30s # as in expect_exit
    until [ -e "$tmp/stop" ]; do
        said=$(fly "$@" 2>&1 >/dev/null </dev/null) || echo "$*: exit code $?: $said" >>"$tmp/failures"
        echo >>"$tmp/runs"
    done
}

# Each launch is one write to a slice, and so is each destroy. Every fifth VM stays.
write_vms() {
    local said number=0
    local -x FLYRPC_TIMEOUT=30s
    until [ -e "$tmp/stop" ]; do
        number=$((number + 1))
        if ! said=$(fly launch --region SIN --cores 0.01 --memory 1MB --name "vm-$number" 2>&1 </dev/null); then
            echo "launch: $said" >>"$tmp/failures"
        elif [ $((number % 5)) -eq 1 ]; then
            echo "vm-$number" >>"$tmp/kept"
        else
            said=$(fly destroy "vm-$number" 2>&1 </dev/null) || echo "destroy: $said" >>"$tmp/failures"
        fi
        sleep 0.2 # a host's capacity must last
    done
}

# An edge asks the slices in the order of their tags. At the host with the last one, a list that began before a move
# therefore reaches the host's own slice during it. Without a pause, such a list is under way at every move.
list_without_pause() {
    local contexts=$tmp/home$laptop/.config/flylight/contexts token host
    token=$(jq -r .token "$contexts"/*.json)
    host=$(cd "$tmp" && printf '%s\n' home?/state/slices/* | sort -t/ -k4 | sed -n '$s/^home\(.\).*/\1/p')
    until [ -e "$tmp/stop" ]; do
        at "$laptop" curl -sS --cacert "$contexts"/*.pem -H "Authorization: Bearer $token" -w '\n' \
            "https://10.74.0.$host:7403/v1/vms?name=none-[1-200]" 2>&1 </dev/null |
            sed -u '/"unreachable":\[\]/d; /^$/d; s/^/GET vms: /' >>"$tmp/failures"
    done
}

step "three hosts with an app"
with_etcd
slices_move_at_start=
app_hosts_up 3
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,run,exec,read,destroy,watch,admin
expect_exit 0 fly login "$(cat "$out")"
mkdir "$tmp/site"
echo hello >"$tmp/site/index.html"
expect_exit 0 fly deploy "$tmp/site" --count 3

step "the slices move five times under reads and writes"
: >"$tmp/failures"
write_vms &
clients=($!)
for command in "volume list" apps list "logs site" machines; do
    # shellcheck disable=SC2086
    repeat $command &
    clients+=($!)
done
list_without_pause &
clients+=($!)
wait_for 60 "the first write" test -s "$tmp/kept"
slices_are false || fail "the slices moved before the test let them"
move_slices_into_etcd 3
wait_for 180 "the move" slices_are true
for move in local=false together=true local=false together=true; do
    expect_exit 0 fly store "${move%=*}"
    wait_for 180 "the move" slices_are "${move#*=}"
done
touch "$tmp/stop"
wait "${clients[@]}"
[ -s "$tmp/runs" ] || fail "no command ran"
expect_equal "$(sort "$tmp/failures" | uniq -c)" "" "the failures of $(wc -l <"$tmp/runs") commands"
expect_exit 0 fly list --json
expect_equal "$(json_get '.[].name | select(startswith("vm-"))' | sort)" "$(sort "$tmp/kept")" "the VMs that stay"
