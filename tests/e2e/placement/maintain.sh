#!/bin/bash
# `machines maintain` checks first, takes machines from whoever has them, and can be repeated.
# Labels: slow cost=30
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"
. "$root/tests/e2e/lib/dash.sh"
needs python3
export TZ=UTC

declare -A tokens id
as() { FLYRPC_TOKEN=${tokens[$1]} "${@:2}"; }
# takes USER KEY ARGUMENT... - reserves, and sets ${id[KEY]}
takes() { as "$1" expect_exit 0 flyrpc reserve "${@:3}" --json && id[$2]=$(json_get .id); }
vm_is() { flyrpc status "${id[$1]}" --json | jq -e "$2" >/dev/null; }
expect_vm() { vm_is "$@" || fail "$1 lacks $2: $(flyrpc status "${id[$1]}" --json)"; }
began=$(($(date +%s) / 60 * 60))
minute() { date -u -d "@$((began + 60 * $1))" +%FT%TZ; }
# ends_at MINUTE [FIELD] - a filter, which allows for the drift of slice time
ends_at() { echo "(.${2:-ends_at} | sub(\"[.].*\"; \"Z\") | fromdate) - $((began + 60 * $1)) | fabs <= 1"; }
all_vms() { { flyrpc list --json && flyrpc list --booked --json; } | jq -cs 'add | map([.id, .state]) | sort'; }
maintenances() { flyrpc list --booked --json | jq -c "map(select(.maintenance)) | $1"; }
has_notice() { as "$1" flyrpc notices --json | jq -e ".notices | any($2)" >/dev/null; }
period=(--at "$(minute 120)" --until "$(minute 180)")
rack=(flyrpc machines maintain --where rack=3 "${period[@]}" --reason firmware)

free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --http "${dash_url#*//}"
cluster_join b --roles peer,edge
start_member b
use_edges regions,launch,read,destroy,watch,admin a
wait_for 30 "all nodes" members_are alive a b
for user in ana ben; do tokens[$user]=$(user_token "$user"); done
tokens[weak]=$(user_token weak regions,launch,read,admin)
{
    echo name,region,cores,memory_gb,labels,teams,clean
    printf '%s,FRA,4,8,rack=3,,\n' endless brief held awaited closed broken
    echo cleaned,FRA,4,8,rack=3,,10m
    echo teamed,FRA,4,8,rack=3,fw,
    printf '%s,FRA,4,8,rack=4,,\n' asked soon web
    seq -f 'm%g,SIN,4,8,rack=5,,' 60
} >"$file"
accepts_file() { run flyrpc machines apply "$file" && [ "$code" = 0 ]; }
wait_for 60 "the cluster's version" accepts_file
has_rows() { [ -n "$(names_in "$(slice_led_by b)")" ]; }
wait_for 60 "the rows of b" has_rows
settles 71

takes ana endless endless
takes ana brief brief --until "$(minute 30)"
takes ben cleaned cleaned --until "$(minute 115)"
takes ben awaited awaited --ttl 5h
takes ben overlapping brief --at "$(minute 170)" --until "$(minute 200)" --name maintenance
takes ben later brief --at "$(minute 200)" --until "$(minute 260)"
takes ana adjacent cleaned --at "$(minute 185)" --until "$(minute 200)"
as ana flyrpc reserve held --json -- sleep 1000 >"$tmp/held" 2>"$tmp/held.err" </dev/null &
holder=$!
wait_for 30 "the held command" test -s "$tmp/held"
id[held]=$(jq -r .id "$tmp/held")
as ana expect_exit 0 flyrpc reserve awaited --name patient --ttl 1h --wait-for-room 10h --detach
expect_exit 0 flyrpc launch --candidates closed --cores 1 --memory 1 --json
plain=$(json_get .id)
expect_exit 0 flyrpc machines cordon closed --reason fan
flyrpc machines tend --where name=broken --check false >/dev/null 2>&1 </dev/null &
tend=$!
wait_for 30 "a machine that is down" machines_are 'any(.state == "down")'
kill "$tend"
expect_exit 0 flyrpc users quota set admin --vms 2 --ttl 10m
before=$(all_vms)

step "a refusal changes nothing"
expect_exit 64 flyrpc machines maintain "${period[@]}" --reason firmware
expect_exit 64 flyrpc machines maintain endless "${period[@]}"
expect_exit 64 flyrpc machines maintain endless --at +100d --until +1h --reason firmware --yes
expect_exit 1 flyrpc machines maintain endless nothing "${period[@]}" --reason firmware --yes
expect_exit 2 flyrpc machines maintain --where 'rakc!=3' "${period[@]}" --reason firmware --yes
as ana expect_exit 77 "${rack[@]}" --yes
as weak expect_exit 77 "${rack[@]}" --yes
expect_exit 2 "${rack[@]}" --yes
expect_text "$out" "($plain) on closed"
expect_text "$err" "machines drain"
expect_exit 2 "${rack[@]}" --plan --json
expect_json '(.possible | not) and [.machines[] | select(.obstacle) | [.machine, .obstacle.code]] == [["closed", "allocation"]]'
expect_equal "$(all_vms)" "$before"
expect_exit 0 flyrpc destroy "$plain" --yes
before=$(all_vms)
expect_exit 0 "${rack[@]}" --plan
expect_text "$out" "(${id[endless]}) on endless, without an end: it ends at"
expect_text "$out" "cancel   ben's booking maintenance (${id[overlapping]})"
for spared in brief later; do refuse_text "$out" "${id[$spared]}"; done
expect_exit 1 "${rack[@]}"
expect_text "$err" "shorten 4 reservations, and cancel 2 bookings"
freeze b
expect_exit 75 flyrpc machines maintain --where rack "${period[@]}" --reason firmware --yes
expect_text "$err" "nothing has changed"
thaw b
is_as_before() { [ "$(all_vms 2>/dev/null)" = "$before" ] && machines_are 'all(.state != "unreachable")'; }
wait_for 60 "b to answer" is_as_before
expect_vm endless '.ends_at == null'

step "only an admin books a maintenance, or shortens for one"
launch() { flyrpc rpc call fly.v1.Edge/Launch "{\"key\": \"$(echo "k$RANDOM" | base64)\", \"wholeMachine\": true, \"maintenance\": true, $1}"; }
times="\"startsAtMs\": $(((began + 7200) * 1000)), \"endsAtMs\": $(((began + 10800) * 1000))"
as ana expect_exit 77 launch "\"candidates\": [\"closed\"], $times"
expect_exit 64 launch '"candidates": ["closed"]'
as ana expect_exit 77 flyrpc rpc call fly.v1.Tending/Shorten "{\"vm\": \"${id[awaited]}\", \"endsByMs\": 5000}"

step "it passes waiters, quotas, teams and cordons, and lengthens nothing"
expect_exit 0 "${rack[@]}" --yes --json
expect_json '.applied and .name == "maintenance-2" and (.machines | length == 8 and all(.vm))'
expect_json '([.machines[].shorten[].machine] | sort) == ["awaited", "cleaned", "endless", "held"]'
expect_vm endless "$(ends_at 120)"
expect_vm cleaned "$(ends_at 110)"
expect_vm held "$(ends_at 120 limit_at)"
expect_vm brief "$(ends_at 30)"
expect_vm overlapping '.state == "destroyed" and .end_reason == "maintenance: firmware"'
expect_vm adjacent '.state == "destroyed"'
expect_vm later '.state == "booked" and .maintenance == null'
machines_are 'any(.name == "closed" and .cordoned)' || fail "the cordon has ended"
wait_for 30 "ana's notice" has_notice ana ".kind == \"shortened\" and .vm == \"${id[endless]}\" and .reason == \"maintenance: firmware\""
wait_for 30 "ben's notice" has_notice ben ".kind == \"ended\" and .vm == \"${id[overlapping]}\" and .reason == \"maintenance: firmware\""
as ana expect_exit 2 flyrpc extend "${id[endless]}" 3h
as ana expect_exit 2 flyrpc reserve endless --at "$(minute 150)" --until +1h
expect_text "$err" "booked by admin for a maintenance"
expect_line patient
expect_exit 0 flyrpc reserve web --at "$(minute 130)" --until "$(minute 135)" --json
expect_exit 0 flyrpc destroy "$(json_get .id)" --yes

step "a repeat changes nothing, and other times are refused"
before=$(all_vms)
expect_exit 0 "${rack[@]}" --json
expect_json '.name == "maintenance-2" and all(.machines[]; .shorten + .cancel == [])'
expect_exit 2 flyrpc machines maintain endless --at "$(minute 150)" --until "$(minute 240)" --reason more --yes
expect_text "$err" "admin's maintenance maintenance-2"
expect_equal "$(all_vms)" "$before"

step "a restart keeps it, and destroy restores nothing"
stop_node b
start_member b
has_all() { [ "$(maintenances length 2>/dev/null)" = "$1" ]; }
wait_for 60 "the maintenances" has_all 8
expect_exit 0 flyrpc destroy maintenance-2 --yes
has_all 0 || fail "a maintenance is left"
expect_vm endless "$(ends_at 120)"
expect_vm overlapping '.state == "destroyed"'

step "it asks, and also takes the machine from those who arrive meanwhile"
cat >"$tmp/answer.py" <<'PY'
import os, pty, subprocess, sys
pid, terminal = pty.fork()
if pid == 0:
    os.execvp(sys.argv[3], sys.argv[3:])
seen = b""
while b"Carry this plan out?" not in seen:
    seen += os.read(terminal, 4096)
subprocess.run(sys.argv[2], shell=True, check=True)
os.write(terminal, sys.argv[1].encode() + b"\n")
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
PY
asked=(flyrpc machines maintain asked "${period[@]}" --reason fans)
expect_exit 1 python3 "$tmp/answer.py" n true "${asked[@]}"
has_all 0 || fail "it has booked without consent"
expect_exit 0 python3 "$tmp/answer.py" y "export FLYRPC_TOKEN=${tokens[ana]}
    flyrpc reserve asked --at $(minute 150) --until +1h --json >$tmp/booked &&
    flyrpc reserve asked --until $(minute 140) --json >$tmp/slipped" "${asked[@]}"
id[slipped]=$(jq -r .id "$tmp/slipped") id[booked]=$(jq -r .id "$tmp/booked")
expect_vm slipped "$(ends_at 120)"
expect_vm booked '.state == "destroyed"'
expect_exit 0 flyrpc destroy maintenance --yes

step "a repeat finishes an interrupted run, also over a holder that came just before a booking, and offline"
takes ana first m1
takes ben last m9
expect_exit 0 flyrpc regions add SIN Singapore --status offline
expect_exit 0 launch "\"candidates\": [\"m9\"], \"name\": \"many\", $times"
many=(flyrpc machines maintain --where rack=5 "${period[@]}" --reason power --yes)
"${many[@]}" >/dev/null 2>&1 </dev/null &
interrupted=$!
until vm_is first .ends_at || has_ended "$interrupted"; do :; done
kill -KILL "$interrupted" 2>/dev/null || true
wait "$interrupted" || true
expect_exit 0 "${many[@]}"
expect_equal "$(maintenances '[length, (map(.machine) | unique | length), (map(.name) | unique)]')" '[60,60,["many"]]'
expect_vm last "$(ends_at 120)"

step "a maintenance from now on stops a held command, and then has the machine"
expect_exit 0 flyrpc machines maintain held closed --at now --until +1h --reason smoke --yes --name urgent
expect_end "$holder" 124
has_started() { flyrpc list --json | jq -e 'map(select(.maintenance).machine) | sort == ["closed", "held"]' >/dev/null; }
wait_for 30 "its start" has_started
expect_exit 0 flyrpc machines maintain held closed --at now --until +30m --reason smoke
expect_exit 0 flyrpc destroy urgent --yes

step "it starts on a machine that is down, is only an admin's, and destroy also ends what is late"
expect_exit 0 flyrpc machines maintain broken --at now --until +1h --reason repair --json
id[repair]=$(json_get '.machines[0].vm')
wait_for 30 "its start" vm_is repair '.state == "started"'
takes ana late soon
expect_exit 0 launch "\"candidates\": [\"soon\"], \"name\": \"maintenance\", \"startsAtMs\": $(date +%s)000, \"ttlS\": 3600"
expect_exit 0 flyrpc machines maintain broken --at +1d --until +1h --reason repair --name maintenance --json
id[tomorrow]=$(json_get '.machines[0].vm')
expect_exit 1 flyrpc give "${id[repair]}" ana
expect_exit 1 flyrpc reschedule "${id[tomorrow]}" --at +2d
expect_exit 0 flyrpc allow "${id[repair]}" ana
as ana expect_exit 77 flyrpc extend "${id[repair]}" 2h
expect_exit 0 flyrpc cluster destroy-policy everyone
for which in repair tomorrow; do as ana expect_exit 77 flyrpc destroy "${id[$which]}" --yes; done
expect_exit 0 flyrpc cluster destroy-policy owner
tokens[demoted]=$(user_token admin regions,launch,read,destroy)
as demoted expect_exit 77 flyrpc extend "${id[repair]}" 2h
expect_exit 0 flyrpc extend "${id[repair]}" 2h
expect_exit 0 flyrpc destroy maintenance --yes
expect_equal "$(maintenances 'map(select(.name == "maintenance").id)')" "[\"${id[tomorrow]}\"]"
expect_exit 1 flyrpc destroy maintenance --yes
expect_exit 0 flyrpc destroy maintenance --booked --yes
machines_are 'any(.name == "broken" and .state == "down")' || fail "the maintenance has opened a dead machine"
expect_exit 0 flyrpc destroy "${id[late]}" --yes

step "it takes one machine of a group, a reservation with a guest and an offer, and a used name"
as ben expect_exit 0 flyrpc reserve asked soon --name class --at "$(minute 170)" --until "$(minute 200)"
expect_exit 0 flyrpc destroy "${id[slipped]}" --yes
takes ana offered asked --until "$(minute 160)"
as ana expect_exit 0 flyrpc allow "${id[offered]}" ben
as ana expect_exit 0 flyrpc give "${id[offered]}" ben
expect_exit 0 flyrpc machines maintain asked "${period[@]}" --reason fans --yes --json
expect_json '.name == "maintenance" and (.machines[0] | (.shorten | length) == 1 and (.cancel | length) == 1)'
expect_vm offered "($(ends_at 120)) and .guests == [\"ben\"]"
takes ben taken --take asked
expect_vm taken "$(ends_at 120)"
as ben expect_exit 0 flyrpc status class --json
expect_json '.machine == "soon"'
as ben expect_exit 0 flyrpc destroy class --yes
expect_exit 0 flyrpc destroy maintenance --yes

step "the HTTP API has the same plan"
takes ana web web
body=$(jq -cn --arg from "$(minute 120)" --arg to "$(minute 180)" '{machines: ["web", "soon"], starts_at: $from, ends_at: $to, reason: "dust"}')
expect_exit 0 flyrpc machines maintain web soon "${period[@]}" --reason dust --plan --json
plan=$(jq -cS . "$out")
dash POST '/v1/maintenances?plan=true' --json "$body"
http_is 200
expect_equal "$(jq -cS . "$out")" "$plan"
expect_vm web '.ends_at == null'
as ana dash POST /v1/maintenances --json "$body"
http_is 403
for change in 'del(.reason)' 'del(.machines)' '.ends_at = "noon"' '.ends_at = .starts_at'; do
    dash POST /v1/maintenances --json "$(jq -c "$change" <<<"$body")"
    http_is 400
done
for shortened in 1 0; do
    dash POST /v1/maintenances --json "$body"
    http_is 200
    expect_json ".applied and ([.machines[].shorten[]] | length) == $shortened"
done
dash POST /v1/maintenances --json "$(jq -c --arg to "$(minute 200)" '.ends_at = $to' <<<"$body")"
http_is 409
dash GET '/v1/vms?state=booked'
expect_json 'any(.vms[]; .machine == "web" and .maintenance)'
