#!/bin/bash
# What 0.1.0 stored opens whole: VMs, keys, machines and events; and it goes on.
# Labels: slow no-asan cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/stored.sh"
needs xz

stored=$root/tests/stored/0.1.0
tar -xJf "$stored/states.tar.xz" -C "$tmp"

# says NAME - the node says all that $tmp/NAME.json holds; of each thing it may say more
says() {
    told "$(jq -r .cursor "$tmp/$1.json")" >"$tmp/now"
    jq '{list, machines, events}' "$tmp/$1.json" >"$tmp/then"
    jq --slurpfile now "$tmp/now" 'with_entries(.key as $part | .value = ([.value, $now[0][$part]] | transpose |
        map(.[1] as $is | .[0] | with_entries(.value = $is[.key]))))' "$tmp/then" 2>>"$err" |
        diff "$tmp/then" - >"$out"
}

# opens NAME START - START starts the node
opens() {
    local name=$1 start=$2 vm key options
    cp "$stored/$name.json" "$tmp"

    step "$name: it is sound, and all is there"
    expect_exit 0 flynode check --state "$tmp/$name/state" --json
    expect_json '.sound'
    "$start" "$name" --machines "$stored/machines.csv"
    use "$name" regions,launch,read,destroy,watch
    wait_for 30 "what was stored" says "$name"

    step "$name: each key gives its VM; one that ended gives none"
    while read -r vm key options; do
        # shellcheck disable=SC2086
        expect_exit 0 flyrpc launch --key "$key" $options --json
        expect_json '.id == $id and .replayed' --arg id "$vm"
    done < <(jq -r '.list[] | "\(.id) \(if .name[:5] == "order" then .name else .key end) --name \(.name) " +
        "--region \(.region) --cores \(.cores) --memory \(.memory_bytes / 1e9)"' "$tmp/$name.json")
    for key in $(jq -r '.cancelled, .destroyed' "$tmp/$name.json"); do
        expect_exit 1 flyrpc launch --key "$key" --region SIN --cores 1 --memory 2 --name vm-2
    done

    step "$name: one more, and all is there again"
    expect_exit 0 flyrpc launch --region SIN --cores 1 --memory 1 --json
    jq --slurpfile new "$out" '$new[0] as $vm |
        .list |= (. + [$vm | {id, name, machine, key}] | sort_by(.id)) |
        .events += [{type: "vm_started", vm: $vm.id}] |
        (.machines[] | select(.name == $vm.machine)) |= (.cores_free -= 1 | .memory_free_bytes -= 1e9)' \
        "$tmp/$name.json" >"$tmp/more" && mv "$tmp/more" "$tmp/$name.json"
    stop_node "$name"
    "$start" "$name" --machines "$stored/machines.csv"
    wait_for 30 "what was stored, and one more" says "$name"
    stop_node "$name"
}

opens dev start_node
founder=run
ports_of run
opens run start_member
