# rows.sh - writes machines files, and checks what the peers have made of them; after lib.sh.
# shellcheck shell=bash disable=SC2154

file=$tmp/rows.csv

# write_rows COUNT - m1, m2 and so on, with 8 cores each
write_rows() {
    local i
    echo name,region,address,cores,memory_gb,status
    for ((i = 1; i <= $1; i++)); do echo "m$i,SIN,10.9.0.$i,8,64,up"; done
} >"$file"
# machines_are FILTER
machines_are() {
    run flyrpc machines --json
    jq -e "$1" "$out" >/dev/null 2>&1
}
# settles COUNT [CORDONED...] - so many machines exist once each, and exactly these are not open
settles() {
    wait_for 60 "$1 machines, with '${*:2}' cordoned" machines_are "length == $1 and (unique_by(.name) | length) == $1 and
        (map(select(.state != \"free\") | .name) | sort) == (\"${*:2}\" | split(\" \") - [\"\"] | sort)"
}
slice_of() { flyrpc machines --json | jq -er --arg name "$1" '.[] | select(.name == $name).slice'; }
slice_led_by() { flyrpc cluster slice list --json | jq -er --arg name "$1" '.[] | select(.owner == $name).slice'; }
names_in() { flyrpc machines --json | jq -r --arg slice "$1" '.[] | select(.slice == $slice).name | select(test("^m"))'; }
# launch_on MACHINE CORES
launch_on() { flyrpc launch --candidates "$1" --cores "$2" --memory 1 --json "${@:3}"; }
# finds CODE TEXT
finds() {
    run flyrpc doctor --json
    jq -e --arg code "$1" --arg text "$2" 'any(.[]; .code == $code and (tojson | contains($text)))' "$out" >/dev/null
}
finds_no_row() {
    run flyrpc doctor --json
    jq -e 'length > 0 and all(.[]; .about != "inventory")' "$out" >/dev/null
}
# remove_peer NAME [CLIENT] - accepts the losses that the command names
remove_peer() {
    run "${2:-flyrpc}" machines remove "$1" --yes
    [ "$code" = 0 ] || run "${2:-flyrpc}" machines remove "$1" --yes --accept-loss "$(grep -ohP 'add --accept-loss \K.*' "$out" "$err")"
    [ "$code" = 0 ]
}
