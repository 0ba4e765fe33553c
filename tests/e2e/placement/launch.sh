#!/bin/bash
# The main job: regions, launch, once per key, refusals, list, status, destroy, watch.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

start_node a
use a regions,launch,read,destroy,watch

# of the whole inventory, from the file that the node read
csv_sum() {
    awk -F, -v column="$1" '
        NR == 1 { for (i = 1; i <= NF; i++) { at[$i] = i } next }
        { sum += column == "" ? 1 : $at[column] }
        END { printf "%d\n", sum }' "$root/data/machines.csv"
}

vm_is() { # ID STATE
    flyrpc status "$1" --json </dev/null | jq -e --arg state "$2" '.state == $state' >/dev/null
}

step "regions: machines and free capacity"
expect_exit 0 flyrpc regions --json
cp "$out" "$tmp/regions.json"
regions='(if type == "array" then . else .regions end)'
expect_json "$regions | length > 20"
expect_json "$regions"' | all(.[]; (.code | test("^[A-Z]{3}$")) and has("city") and has("status")
    and has("latitude") and has("longitude") and .machines >= 0 and .cores_free <= .cores_total
    and .memory_free_bytes <= .memory_total_bytes)'
expect_json "[$regions[].machines] | add == \$n" --argjson n "$(csv_sum "")"
expect_json "[$regions[].cores_total] | add == \$n" --argjson n "$(csv_sum cores)"
expect_json "$regions"' | any(.[]; .code == "SIN" and .machines > 0 and .cores_free == .cores_total)'
expect_exit 0 flyrpc regions
expect_text "$out" SIN
expect_text "$out" Singapore
expect_exit 0 flyrpc regions --sort free --json
expect_json "[$regions[].cores_free] | . == (sort | reverse) or . == sort"
expect_exit 0 flyrpc regions --sort code --json
expect_json "[$regions[].code] | . == sort"
expect_exit 0 flyrpc regions --filter operational --json
expect_json "$regions | length > 0 and all(.[]; .status == \"operational\")"

step "launch: what it prints for a person, and for a program"
expect_exit 0 flyrpc launch --region SIN --memory 6 --cores 4
for word in SIN "6 GB" started ms; do
    expect_text "$out" "$word"
done
expect_exit 0 flyrpc launch --region SIN --memory 6 --cores 4 --name web-1 --json
expect_json '.region == "SIN" and .cores == 4 and .memory_bytes == 6000000000 and .state == "started"
    and .name == "web-1" and .replayed == false and .elapsed_ms >= 0 and .tries >= 1 and .seq > 0
    and (.id | test("^[0-9a-z]{12}$")) and (.machine | length > 0) and (.slice | length > 0)
    and (.key | test("^f1[0-9a-f]{30}$")) and (.created_at | test("^2[0-9]{3}-.*Z$"))'
first=$(json_get .id)
expect_exit 0 flyrpc launch --vm-region sin --vm-memory 512MiB --vm-cores 1 --json
expect_json '.memory_bytes == 536870912 and .cores == 1 and .region == "SIN"'

step "the same key again is the same VM, and another size is refused"
expect_exit 0 flyrpc launch --region SIN --memory 6 --cores 4 --key order-4711 --json
expect_json '.replayed == false and (.key | startswith("00"))'
id=$(json_get .id)
key=$(json_get .key)
expect_exit 0 flyrpc launch --region SIN --memory 6 --cores 4 --key order-4711 --json
expect_json '.replayed == true and .id == $id' --arg id "$id"
expect_exit 0 flyrpc launch --region SIN --memory 6 --cores 4 --key "$key" --json
expect_json '.replayed == true and .id == $id' --arg id "$id"
expect_exit 0 flyrpc launch --region SIN --memory 6 --cores 4 --key order-4711
expect_text "$out" replayed
expect_text "$out" "$id"
expect_exit 1 flyrpc launch --region SIN --memory 7 --cores 4 --key order-4711
expect_text "$err" key
[ ! -s "$out" ] || fail "something on stdout"
run flyrpc launch --region SIN --memory 6 --cores 5 --key order-4711 --json
cat "$err" >>"$out"
expect_text "$out" KEY_REUSED

step "too large for any machine exits 2 and says which limit"
expect_exit 2 flyrpc launch --region SIN --memory 100000 --cores 4
expect_text "$err" memory
expect_exit 2 flyrpc launch --region SIN --memory 6 --cores 1024
expect_text "$err" cores
run flyrpc launch --region SIN --memory 100000 --cores 4 --json
expect_equal "$code" 2 "exit code"
[ -s "$out" ] || cp "$err" "$out"
expect_json '.error | .reason == "TOO_LARGE" and has("code") and has("message") and has("hint")
    and .retryable == false'

step "an unknown region exits 64 and suggests the nearest"
expect_exit 64 flyrpc launch --region MLE --memory 6 --cores 4
expect_text "$err" MEL

step "of several regions the first with room gets it; a misspelt one is refused before anything"
expect_exit 0 flyrpc launch --region 'nrt, SIN,any' --memory 6 --cores 4 --key wish --json
expect_json '.region == "NRT"'
id_of_wish=$(json_get .id)
expect_exit 0 flyrpc launch --region NRT,SIN,any --memory 6 --cores 4 --key wish --json
expect_json '.id == $id and .replayed' --arg id "$id_of_wish"
expect_exit 1 flyrpc launch --region NRT --memory 6 --cores 4 --key wish
expect_exit 0 flyrpc destroy "$id_of_wish"
expect_exit 64 flyrpc launch --region SIN,MLE,any --memory 6 --cores 4
expect_text "$err" MEL
expect_exit 64 flyrpc launch --region SIN,,NRT --memory 6 --cores 4
expect_exit 64 flyrpc launch --region any,SIN --memory 6 --cores 4
expect_exit 2 flyrpc launch --region SIN,NRT --memory 100000 --cores 4
expect_text "$err" "SIN has no machine large enough, NRT has no machine large enough"
expect_exit 2 flyrpc launch --region any --memory 100000 --cores 4
expect_text "$err" "no other region has capacity"

step "binpack fills the machine that is in use, spread takes another one"
expect_exit 0 flyrpc launch --region MEL --memory 1 --cores 2 --json
packed=$(json_get .machine)
expect_exit 0 flyrpc place --region MEL --memory 1 --cores 2 --binpack --json
expect_json '.next == [$m]' --arg m "$packed"
for how in binpack binpack spread; do
    expect_exit 0 flyrpc launch --region MEL --memory 1 --cores 2 --$how --name "mel-$how" --json
    expect_json '(.machine == $m) == ($how == "binpack")' --arg m "$packed" --arg how "$how"
done
for id_of_mel in $(flyrpc list --region MEL --json | jq -r '.[].id'); do
    expect_exit 0 flyrpc destroy "$id_of_mel"
done

step "sizes below one exit 64"
expect_exit 64 flyrpc launch --region SIN --memory 6 --cores 0
expect_exit 64 flyrpc launch --region SIN --memory -6 --cores 4
expect_exit 64 flyrpc launch --region SIN --memory=-6 --cores 4
expect_exit 64 flyrpc launch --region SIN --memory 0 --cores 4

step "no token, a broken one, a foreign one, or one without the scope exits 77"
mine=$FLYRPC_TOKEN
unset FLYRPC_TOKEN
expect_exit 77 flyrpc launch --region SIN --memory 6 --cores 4
expect_exit 77 flyrpc regions
export FLYRPC_TOKEN=${mine%?????}AAAAA
expect_exit 77 flyrpc launch --region SIN --memory 6 --cores 4
use a read,regions
expect_exit 77 flyrpc launch --region SIN --memory 6 --cores 4
expect_text "$err" launch
expect_exit 77 flyrpc destroy "$first"
expect_exit 0 flyrpc list
FLYRPC_TOKEN=$(token_of a launch 1s)
sleep 2
expect_exit 77 flyrpc launch --region SIN --memory 6 --cores 4
FLYRPC_TOKEN=$mine

step "a full region exits 2, and room comes back with a destroy"
cores=$(jq -r "$regions[] | select(.code == \"SIN\") | .cores_total" "$tmp/regions.json")
taken=0
filled=
for ((i = 0; i <= cores; i++)); do
    run flyrpc launch --region SIN --memory 1 --cores 16 --json
    [ "$code" -eq 0 ] || break
    filled=$(json_get .id)
    taken=$((taken + 1))
done
expect_equal "$code" 2 "exit code"
[ "$taken" -gt 0 ] && [ $((taken * 16 + 13)) -le "$cores" ] ||
    fail "$taken launches of 16 cores and 13 more on $cores"
[ -s "$out" ] || cp "$err" "$out"
expect_json '.error.reason == "REGION_FULL"'
expect_exit 0 flyrpc launch --region SIN,NRT --memory 1 --cores 16 --json
expect_json '.region == "NRT"'
expect_exit 0 flyrpc destroy "$(json_get .id)"
expect_exit 0 flyrpc launch --region SIN,any --memory 1 --cores 16 --json
expect_json '.region != "SIN"'
expect_exit 0 flyrpc destroy "$(json_get .id)"
expect_exit 0 flyrpc destroy "$filled"
expect_exit 0 flyrpc launch --region SIN --memory 1 --cores 16 --json

step "place tells where a launch would go, why each machine does not take it; both change nothing"
expect_exit 0 flyrpc place --region SIN,NRT --memory 1 --cores 16 --json
expect_json '.region == "NRT" and (.next | length > 0) and .regions[0] == {"region": "SIN", "machines":
    .regions[0].machines, "fits": 0} and .regions[1].fits > 0'
expect_exit 2 flyrpc place --region SIN --memory 1 --cores 16
expect_exit 0 flyrpc place --region any --memory 1 --cores 16
expect_text "$out" "next       one of"
expect_exit 64 flyrpc place --region MLE,any --memory 1 --cores 16
expect_exit 0 flyrpc why --region SIN --memory 1 --cores 16 --json
expect_json 'length > 0 and all(.[]; .region == "SIN" and .fits == 0 and (.why_not | index("cores_free")
    or index("cores")))'
expect_exit 0 flyrpc why --region SIN --memory 1 --cores 16
expect_text "$out" "too few cores free"
expect_exit 0 flyrpc why "$first" --json
expect_json '[.[] | select(.has_vm)] | length == 1'
expect_exit 0 flyrpc why --region any --memory 1 --cores 1 -- sh
expect_text "$out" "cannot run programs"

step "list and status agree; a unique beginning of an id is enough"
vms='(if type == "array" then . else .vms end)'
expect_exit 0 flyrpc list --json
expect_json "$vms | length == \$n" --argjson n $((taken + 4))
expect_json "[$vms[] | select(.id == \$id)] | length == 1" --arg id "$first"
expect_json "[$vms[] | .machine as \$m | .cores] | add <= \$n" --argjson n "$cores"
expect_exit 0 flyrpc list --region DEN --json
expect_json "$vms | length == 0"
expect_exit 0 flyrpc list --name web- --json
expect_json "[$vms[].name] == [\"web-1\"]"
machine=$(json_get '.[0].machine')
subject=$(json_get '.[0].subject')
expect_exit 0 flyrpc list --machine "$machine" --json
expect_json "$vms | any(.[]; .name == \"web-1\") and all(.[]; .machine == \$m)" --arg m "$machine"
expect_exit 0 flyrpc list --subject "$subject" --region SIN --json
expect_json "$vms | length >= \$n" --argjson n "$taken"
expect_exit 0 flyrpc list --subject nobody --json
expect_json "$vms | length == 0"
expect_exit 0 flyrpc status "$first" --json
expect_json '.id == $id and .state == "started" and .name == "web-1"' --arg id "$first"
expect_exit 0 flyrpc status WEB-1 --json
expect_json '.id == $id' --arg id "$first"
expect_exit 1 flyrpc status web-
expect_exit 1 flyrpc status 000000000000
expect_exit 1 flyrpc status 0

step "destroy stays, twice is no harm, and its key does not launch again"
expect_exit 0 flyrpc destroy "$id"
expect_exit 0 flyrpc status "$id" --json
expect_json '.state == "destroyed"'
expect_exit 0 flyrpc destroy "$id"
run flyrpc launch --region SIN --memory 6 --cores 4 --key order-4711 --json
if [ "$code" -eq 0 ]; then
    expect_json '.replayed == true and .id == $id' --arg id "$id"
fi

step "cancel settles a key for good"
expect_exit 0 flyrpc cancel never-launched
run flyrpc launch --region DEN --memory 1 --cores 1 --key never-launched
[ "$code" -ne 0 ] || fail "a cancelled key was launched"
[ ! -s "$out" ] || fail "something on stdout"

step "all of it is still there after -9"
flyrpc list --json | jq "$vms | sort_by(.id)" >"$tmp/before"
kill9_node a
start_node a
flyrpc list --json | jq "$vms | sort_by(.id)" >"$tmp/after"
cmp -s "$tmp/before" "$tmp/after" || fail "the list is another: $(diff "$tmp/before" "$tmp/after" | head)"

step "an allocation whose time is up is destroyed by itself, also after -9"
expect_exit 0 flyrpc launch --region DEN --memory 1 --cores 1 --ttl 1s --json
expect_json '.ends_at > .created_at'
short=$(json_get .id)
expect_exit 0 flyrpc launch --region DEN --memory 1 --cores 1 --ttl 1h --json
long=$(json_get .id)
kill9_node a
start_node a
wait_for 30 "the end of $short" vm_is "$short" destroyed
vm_is "$long" started || fail "$long has an hour, and does not run"
expect_exit 64 flyrpc launch --region DEN --memory 1 --cores 1 --ttl 0
stop_node a
expect_exit 0 flynode check --state "$tmp/a/state"
