#!/bin/bash
# `tend --idle` shortens only what its script finds idle, and the owner can take the time back.
# Labels: slow cost=15
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/dash.sh"

declare -A tokens id
as() { FLYRPC_TOKEN=${tokens[$1]} "${@:2}"; }
# takes USER MACHINE OPTION... - sets ${id[MACHINE]}
takes() { as "$1" expect_exit 0 flyrpc reserve "${@:2}" --json && id[$2]=$(json_get .id); }
vm_is() { flyrpc status "${id[$1]}" --json | jq -e "$2" >/dev/null; }
expect_vm() { vm_is "$@" || fail "$1 lacks $2: $(flyrpc status "${id[$1]}" --json)"; }
left='((.ends_at | sub("[.].*"; "Z") | fromdate) - now)'
has_notice() { as "$1" flyrpc notices --json | jq -e ".notices | any(.kind == \"shortened\" and .vm == \"${id[$2]}\" and (.text | test(\"idle\")))" >/dev/null; }
shorten() { flyrpc rpc call fly.v1.Tending/Shorten "{\"vm\": \"${id[$1]}\", $2}"; }
tend_as() {
    : >log
    FLYRPC_TOKEN=${tokens[$1]} flyrpc machines tend --check-every 1s "${@:2}" >>log 2>&1 </dev/null &
    tend=$!
}
stop_tend() { kill "$tend" && expect_end "$tend" 0; }
# The script runs for the busy machine in each round.
has_run() { [ "$(grep -c '^busy ' ran)" -ge "$1" ]; }
await_rounds() { wait_for 30 "three rounds" has_run $(($(grep -c '^busy ' ran || true) + 3)); }

cd "$tmp" || fail "cannot enter $tmp"
free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --http "${dash_url#*//}"
use_edges regions,launch,read,destroy,watch,admin a
cluster_join b --roles peer,edge
{
    echo name,region,cores,memory_gb,labels
    printf '%s,FRA,4,8,lab\n' idle endless taken busy failing slow held booked maintained brief plain own
    echo other,FRA,4,8,
} >"$file"
expect_exit 0 flyrpc machines apply "$file"
settles 13
tokens=([admin]=$FLYRPC_TOKEN [ana]=$(user_token ana) [ben]=$(user_token ben) [tender]=$(user_token tender tend))
for machine in idle taken busy failing slow other; do takes ana "$machine" --ttl 8h; done
takes ana endless
takes ana brief --ttl 10m
takes ana booked --at now --until +8h
as ana flyrpc reserve held --ttl 8h --json -- sleep 1000 >vm.json 2>/dev/null </dev/null &
holder=$!
wait_for 30 "the held command" test -s vm.json
id[held]=$(jq -r .id vm.json)
expect_exit 0 flyrpc launch --candidates plain --cores 1 --memory 1 --json
id[plain]=$(json_get .id)
expect_exit 0 flyrpc machines maintain maintained --at now --until +8h --reason fans --json
id[maintained]=$(json_get '.machines[0].vm')
for machine in booked maintained; do wait_for 30 "the start" vm_is "$machine" '.state == "started"'; done
expect_exit 0 flyrpc users quota set ana --ttl 1h
former=$(end_of "${id[idle]}")
cat >is-idle <<'SH'
#!/bin/sh
echo "$FLY_MACHINE $FLY_VM" >>ran
case $FLY_MACHINE in busy) exit 0 ;; failing) exit 255 ;; slow) sleep 1000 ;; esac
exit 10
SH
chmod +x is-idle
touch ran
# From here on, each call crosses an edge that does not lead the slice.
start_member b
wait_for 30 "all nodes" members_are alive a b
export FLYRPC_ADDR=127.0.0.1:${node_port[b]}
wait_for 60 "b to know the machines" machines_are 'length == 13 and all(.state != "unreachable")'

step "the options are checked, and the node enforces the grace and the scope"
expect_exit 64 flyrpc machines tend --idle ./is-idle --idle-grace 14m
expect_exit 64 flyrpc machines tend --check true --idle-grace 30m
expect_exit 64 flyrpc machines tend --idle ./missing
as tender expect_exit 64 shorten idle '"idleGraceS": 899'
as tender expect_exit 77 shorten idle '"endsByMs": 5000'
as tender expect_exit 77 flyrpc extend "${id[idle]}" 20m --shorten
as ben expect_exit 77 shorten idle '"idleGraceS": 900'
as tender expect_exit 1 shorten plain '"idleGraceS": 900'
for machine in held booked maintained brief; do
    as tender expect_exit 0 shorten "$machine" '"idleGraceS": 900'
    expect_json .unchanged
done

step "without the option, nothing is shortened"
tend_as tender --check 'echo "busy " >>ran; exit 10' --where name=own
await_rounds
stop_tend
expect_exit 0 flyrpc machines ready own
expect_vm idle "$left > 7 * 3600"

step "only exit code 10 shortens, with a notice, and a later round postpones nothing"
: >ran
tend_as tender --idle ./is-idle --idle-grace 15m --check-timeout 2s --where lab
for machine in idle endless taken; do
    wait_for 20 "the notice for $machine" has_notice ana "$machine"
    expect_vm "$machine" "$left > 800 and $left <= 901"
done
expect_exit 0 flyrpc status "${id[idle]}" --json
shortened=$(json_get .ends_at)
await_rounds
expect_vm idle "(.ends_at | sub(\"[.].*\"; \"Z\") | fromdate) - (\"$shortened\" | sub(\"[.].*\"; \"Z\") | fromdate) | fabs <= 1"
for machine in busy failing slow other booked maintained; do expect_vm "$machine" "$left > 7 * 3600"; done
expect_equal "$(cut -d' ' -f1 ran | sort -u | xargs)" "busy endless failing idle slow taken"
expect_text ran "idle ${id[idle]}"
expect_equal "$(grep -c '  idle  *idle  ' log)" 1
expect_equal "$(grep -c 'has failed for 2 reservations' log)" 1

step "the owner extends back beyond her time limit, but no further, and not into a booking"
as ana expect_exit 0 flyrpc status "${id[idle]}"
expect_text "$out" "former end"
dash GET "/v1/vms/${id[idle]}"
back=$(json_get .former_end_at)
as ana expect_exit 2 flyrpc extend "${id[idle]}" 9h
as ana expect_exit 0 flyrpc extend "${id[idle]}" +2h
as ana expect_exit 0 flyrpc extend "${id[idle]}" --until "$back"
as ana expect_exit 0 flyrpc extend "${id[idle]}" --until "$former"
as ana expect_exit 2 flyrpc extend "${id[idle]}" +1m
expect_vm endless .formerly_endless
as ana expect_exit 0 flyrpc extend "${id[endless]}" 30d
as ana expect_exit 64 flyrpc extend "${id[endless]}" 1h --restore
as ben expect_exit 77 flyrpc extend "${id[endless]}" --restore
as ana expect_exit 0 flyrpc extend "${id[endless]}" --restore
expect_vm endless '.ends_at == null and .formerly_endless == null'
dash POST "/v1/vms/${id[endless]}/extend" --json '{"restore": true}'
expect_json .unchanged
as ben expect_exit 2 flyrpc reserve endless --at +40d --until +1h
as ben expect_exit 0 flyrpc reserve taken --at +2h --until +1h
as ana expect_exit 2 flyrpc extend "${id[taken]}" --restore
as ana expect_exit 2 flyrpc extend "${id[taken]}" 7h
as ana expect_exit 0 flyrpc extend "${id[taken]}" 90m
await_rounds
expect_vm idle "$left > 7 * 3600 and .former_end_at == null"
stop_tend

step "tend outlasts a stopped peer, and an admin's own reservation gets a notice too"
takes admin own --ttl 8h
freeze a
tend_as admin --idle ./is-idle --where name=own
wait_for 60 "tend to start" grep -q tending log
thaw a
wait_for 20 "the notice" has_notice admin own
expect_vm own "$left > 1700 and $left <= 1801"
expect_exit 0 flyrpc extend "${id[own]}" --restore
expect_vm own "$left > 7 * 3600"
dash GET "/v1/history?vm=${id[own]}"
expect_json 'any(.. | objects; .idle and .shortened)'
stop_tend
kill "$holder"
