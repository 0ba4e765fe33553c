#!/bin/bash
# Two peers and a laptop are each 400 ms from the others. With default timeouts, a team's members book and move a group
# of machines, name guests and hand a machine over, and an admin plans a maintenance.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/hosts.sh"
. "$root/tests/e2e/lib/delay.sh"

unset FLYRPC_TIMEOUT FLYNODE_NNG
# as USER COMMAND... - each user has a home directory on the laptop
as() { at 3 env HOME="$tmp/$1" flyrpc "${@:2}"; }
does() { expect_exit 0 as "$@" --json; }
says() { as admin "${@:2}" --json 2>"$err" </dev/null | tee "$out" | jq -e "$1" >/dev/null; }
# sign_in USER OPTION...
sign_in() {
    mkdir "$tmp/$1"
    expect_exit 0 at 1 flyrpc invite "$@"
    expect_exit 0 as "$1" login "$(cat "$out")"
}
day=$(date -u -d '+3 days' +%F)
time_of() { echo "${day}T$1:00Z"; }

step "two distant peers divide a team's machines"
hosts_up 3
for i in 1 2 3; do
    delay "$i" 100
done
expect_exit 0 at 1 flynode init --advertise 10.74.0.1 --json
join_token=$(grep -om1 'fly-join-1[^" ]*' "$out")
service 1
wait_for "$ready_s" "the first peer" serves 1
expect_exit 0 at 2 flynode join "$join_token"
service 2
sign_in admin --scope regions,launch,read,destroy,watch,admin
for user in ana ben; do
    sign_in "$user"
done
wait_for 60 "the measured distance" says 'any(.rtt_us > 300000)' members
{ echo name,region,cores,memory_gb,labels,teams && seq -f 'pi-%g,SIN,4,8,board,fw' 16; } >"$tmp/machines.csv"
wait_for 60 "the cluster's version" as admin machines apply "$tmp/machines.csv"
wait_for 90 "the divided machines" says 'map(select(.state == "free")) | length == 16 and (map(.slice) | unique | length) == 2' machines
does admin users team add fw ana ben

step "a group is booked and moved whole"
does ana reserve --count 14 --name class --at "$(time_of 14:00)" --until "$(time_of 18:00)"
expect_json '.vms | length == 14'
does ana allow class ben
does ana reschedule class --at "$(time_of 15:00)"
does ana list --booked
expect_json 'length == 14 and all(.guests == ["ben"])'
expect_equal "$(json_get 'map(.starts_at | sub("\\.000Z"; "Z")) | unique | join(" ")')" "$(time_of 15:00)" "the starts"

step "a group that does not fit books nothing"
expect_exit 2 as ben reserve --count 3 --at "$(time_of 16:00)" --ttl 1h
does admin list --booked
expect_json 'length == 14'

step "a machine changes hands"
does ana reserve pi-1 --ttl 1h
does ana give pi-1 ben
does ben reserve --take pi-1
does admin list
expect_json 'map(select(.state == "started") | [.machine, .subject]) == [["pi-1", "ben"]]'

step "a maintenance replaces the bookings that it overlaps"
does admin machines maintain --where board --at "$(time_of 14:00)" --until "$(time_of 20:00)" --reason firmware --yes
does admin list --booked
expect_json 'length == 16 and all(.name == "maintenance")'
does admin destroy maintenance --yes
does admin list --booked
expect_json 'length == 0'
