#!/bin/bash
# Views name a VM's owner and its end, and `destroy` means the caller's own VMs.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
needs script

printf 'name,region,address,cores,memory_bytes,labels\nlab-1,FRA,10.0.1.1,64,64000000000,gpu=a100\n' >"$tmp/machines.csv"
cluster_init a
start_member a --machines "$tmp/machines.csv"
use_edges regions,launch,run,read,destroy,watch,admin a
wait_for 30 "the machine" adds_up "$tmp/machines.csv"
user() { flyrpc token create --sub "$1" --scope "${2:-regions,launch,read,destroy}"; }
ana=$(user ana)
ben=$(user ben)
# launch TOKEN OPTION... - sets `id`
launch() {
    FLYRPC_TOKEN=$1 expect_exit 0 flyrpc launch --region FRA --cores 1 --memory 6 --json "${@:2}"
    id=$(json_get '.id // .vms[0].id')
}
lives() { expect_exit 0 flyrpc status "$1" --json && expect_json '.state == "started"'; }
has_ended() { expect_exit 0 flyrpc status "$1" --json && expect_json '.state == "destroyed"'; }
# decline COMMAND - answers the question with no
decline() {
    rm -f "$tmp/asked"
    { wait_for 30 "the question" grep -qsF '[y/N]' "$tmp/asked" && echo n; } |
        script -qfec "exec $1" "$tmp/asked" >/dev/null || true
}

step "list, status and the question of destroy name the owner and the end"
launch "$ana" --name board --ttl 2h
anas=$id
ends=$(json_get .ends_at)
expect_exit 0 flyrpc list
expect_equal "$(head -n 1 "$out" | xargs)" "ID NAME REGION MACHINE CORES MEMORY STATE CREATED ABOUT OWNER ENDS DEVICES GUESTS OFFERED TO" "the titles"
expect_equal "$(awk 'NR == 2 { print $(NF - 4), substr($(NF - 3), 1, 13) }' "$out")" "ana ${ends:0:13}" "the last cells"
launch "$ana" --name other --ttl 2h
expect_exit 0 script -qec "stty cols 80 rows 24; flyrpc list" /dev/null
expect_equal "$(head -n 1 "$out" | tr -d '\r' | xargs)" "ID NAME REGION MACHINE CORES MEMORY STATE OWNER ENDS" "80 columns"
expect_exit 0 flyrpc status board
expect_text "$out" "owner      ana"
FLYRPC_TOKEN=$ben decline "flyrpc destroy board"
expect_text "$tmp/asked" "Destroy ana's allocation board ($anas) on lab-1, until $(date -d "$ends" +%a) "
FLYRPC_TOKEN=$ben decline "flyrpc destroy board other"
expect_text "$tmp/asked" "ana's allocation other"
expect_text "$tmp/asked" "destroy 2 VMs?"
lives "$anas"

step "an admin's script ends another user's VM only by its id, or with a reason"
for options in "" --yes --json "vm/other"; do
    read -ra words <<<"$options"
    expect_exit 1 flyrpc destroy board "${words[@]}"
    expect_text <(cat "$out" "$err") "board belongs to ana"
done
expect_exit 1 script -qec "flyrpc destroy board --yes" /dev/null
decline "flyrpc destroy board"
expect_text "$tmp/asked" "Destroy ana's allocation board"
lives "$anas"
launch "$ana" --name meant
expect_exit 0 flyrpc destroy "$id"
launch "$ana" --name meant
expect_exit 0 flyrpc destroy meant --reason "new fans"
has_ended "$id"
launch "$FLYRPC_TOKEN" --name own
expect_exit 0 flyrpc destroy own

step "a name means the caller's own VM, also after its end"
launch "$ben" --name board
bens=$id
FLYRPC_TOKEN=$ben expect_exit 0 flyrpc status board --json
expect_json '.id == $id' --arg id "$bens"
expect_exit 1 flyrpc destroy board
expect_text "$err" "matches 2 VMs"
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc destroy board
expect_text "$out" "owner      ana"
expect_text "$out" "was until  ${ends:0:13}"
has_ended "$anas"
FLYRPC_TOKEN=$ana expect_exit 1 flyrpc destroy board
expect_text "$err" "your VM board has ended"
expect_text "$err" "$bens"
launch "$ana" --name spare
FLYRPC_TOKEN=$ana expect_exit 1 flyrpc destroy board spare --json
expect_json 'map(.state // .error.code) == ["NOT_FOUND", "destroyed"]'
lives "$bens"
launch "$ana" --name board
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc destroy board
has_ended "$id"
lives "$bens"

step "the name of an ended VM is an error"
launch "$ana" --name unique
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc destroy unique
FLYRPC_TOKEN=$ana expect_exit 1 flyrpc destroy unique --json
expect_json '.error.code == "NOT_FOUND" and (.error.hint | contains($id))' --arg id "$id"

step "several VMs: a wrong name destroys nothing, and a lost id spares no other"
launch "$ana" --name one
one=$id
launch "$ana" --name two
FLYRPC_TOKEN=$ana expect_exit 1 flyrpc destroy one three two
lives "$one"
FLYRPC_TOKEN=$ana expect_exit 1 flyrpc destroy one "${one:0:7}zzzzz" two "$one" --json
expect_json 'map(.state // .error.code) == ["destroyed", "NOT_FOUND", "destroyed"]'
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc destroy other one
expect_text "$out" "destroyed: ana's allocation other"
expect_text "$out" "already destroyed: ana's allocation one"

step "--label destroys only the caller's own"
launch "$ben" --label job=7
bens=$id
launch "$ana" --label job=70
kept=$id
launch "$ana" --label job=7 --count 3
for wrong in "--label=" "--label a,b" "--label a --label b" "--label job=7 board" ""; do
    read -ra words <<<"$wrong"
    FLYRPC_TOKEN=$ana expect_exit 64 flyrpc destroy "${words[@]}"
done
expect_exit 0 flyrpc destroy --label job=7 --json
expect_json '. == []'
FLYRPC_TOKEN=$ana expect_exit 0 flyrpc destroy --label job=7 --json
expect_json 'length == 3 and all(.[]; .subject == "ana" and .state == "destroyed")'
lives "$bens"
lives "$kept"

step "a token that cannot read still destroys by id"
FLYRPC_TOKEN=$(user ana destroy) expect_exit 0 flyrpc destroy "$kept"

step "users remove names the VMs that stay"
expect_exit 0 flyrpc users remove ben --json
expect_json '(.vms | length) == 2 and (.vms | index($id)) != null' --arg id "$bens"
expect_text "$err" "ben's allocation board"

step "an invite of that name needs --yes, and names them too"
expect_exit 1 flyrpc users invite ben
expect_text "$err" "ben's allocation board"
expect_text "$err" --yes
expect_exit 0 flyrpc users invite ben --yes
expect_text "$err" "the new ben gets"
expect_exit 0 flyrpc users invite ana
expect_exit 0 flyrpc users remove dora
expect_exit 0 flyrpc users invite dora

step "wrong guesses get hints"
while IFS='|' read -r typed advice; do
    read -ra words <<<"$typed"
    expect_exit 64 flyrpc "${words[@]}"
    expect_text "$err" "$advice"
done <<'END'
vms|'list'
peers|'members'
cluster status|'flyrpc doctor'
machines show lab-1|'flyrpc machines --name NAME'
regions FRA|'flyrpc machines --region CODE'
allocate|'reserve'
launch --cpus=2|'--cores'
launch --machine lab-1|--candidates
list --user=ana|'--subject'
END
