#!/bin/bash
# The README's set-up on three hosts. The founder is lost for good and replaced, and both keys rotate under requests.
# Labels: slow cost=100 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/app_hosts.sh"

with_etcd
laptop=5
tolerates_loss() { fly store 2>/dev/null | grep >/dev/null 'Any one node may die'; }
is_dead() { fly members --json 2>/dev/null | jq -e "any(.name == \"$1\" and .state == \"dead\")" >/dev/null; }
serves_site() { [ "$(at "$laptop" curl -sS -m 30 -H 'Host: site.local' "http://10.74.0.$1/" 2>"$err")" = hello ]; }
# signs_in NAME - with a new invite, on a computer of its own
signs_in() {
    run fly invite "$1"
    [ "$code" -eq 0 ] || return 1
    run at "$laptop" env XDG_CONFIG_HOME="$tmp/$1" flyrpc login "$(cat "$out")"
    [ "$code" -eq 0 ]
}
# dashboard HOST TOKEN - prints the HTTP status
dashboard() {
    at "$laptop" curl -sS -m 60 -o /dev/null -w '%{http_code}' --cacert "$tmp/home2/state/tls-ca.pem" \
        -H "Authorization: Bearer $2" "https://10.74.0.$1:7403/v1/regions" 2>&1
}
# One line for each request that fails.
load() {
    local i
    until [ -e "$tmp/enough" ]; do
        for i in 2 3 4; do
            serves_site "$i" || echo "the site on host $i"
            [ "$(dashboard "$i" "$token")" = 200 ] || echo "the dashboard on host $i"
            at "$i" flyrpc token create --scope read >/dev/null || echo "sudo flyrpc on host $i"
        done
        fly list >/dev/null || echo "the laptop's login"
        echo >>"$tmp/rounds"
    done >"$tmp/failures" 2>&1
}
is_well() { fly doctor >"$out" 2>"$err"; }
key_holders_are() {
    fly keys --json >"$out" 2>"$err" &&
        jq -e "[.nodes[] | select(.has_token_key and .has_ca_key) | .name] == $1" "$out" >/dev/null
}
# A node that stands still for half a second is suspected, so only deaths show that gossip was interrupted.
count_deaths() { grep -c ' member .*state=dead' "$tmp"/h[234]/log; }
are_alive() { fly members --json 2>/dev/null | jq -e 'map(select(.state == "alive")) | length == 3' >/dev/null; }
made_rounds() { [ "$(wc -l <"$tmp/rounds")" -ge "$1" ]; }

step "a laptop signs in while the cluster has one host"
hosts_up "$laptop"
trap app_hosts_end EXIT
expect_exit 0 at 1 flynode init --host --region SIN --advertise 10.74.0.1 --json
join_token=$(json_get .join_token)
invite=$(json_get .invite)
start_host 1
expect_exit 0 fly login "$invite"
for i in 2 3; do
    expect_exit 0 at "$i" flynode join --host --region SIN "$join_token"
    start_host "$i"
done
wait_for 60 "3 hosts" has_hosts 3
move_slices_into_etcd 3
wait_for 120 "copies of the cluster's state" tolerates_loss
mkdir "$tmp/site"
echo hello >"$tmp/site/index.html"
expect_exit 0 fly deploy "$tmp/site" --count 3
expect_exit 0 fly token create --scope regions --ttl 1h
token=$(cat "$out")

step "the founder is lost for good"
power_off 1
wait_for 60 "host1 to be dead" is_dead host1
wait_for 60 "a new user" signs_in bob
expect_exit 0 fly join-token create
expect_equal "$(dashboard 2 "$token")" 200 "the dashboard on host 2"
expect_exit 0 fly members revoke host1
expect_text "$err" "keys rotate token"

step "a new machine replaces it, with the token that the founder printed"
expect_exit 0 at 4 flynode join --host --region SIN --via 10.74.0.3 "$join_token"
start_host 4
wait_for 120 "copies of the cluster's state" tolerates_loss
for i in 2 3 4; do
    wait_for 60 "the site on host $i" serves_site "$i"
done

step "both keys rotate, and no request fails"
: >"$tmp/rounds"
load &
loader=$!
wait_for 60 "requests" made_rounds 1
cp "$tmp/home2/state/gossip.key" "$tmp/home2/state/issuer.key" "$tmp"
deaths=$(count_deaths)
expect_exit 0 fly keys rotate gossip
expect_exit 0 fly keys rotate token
wait_for 60 "more requests" made_rounds "$(($(wc -l <"$tmp/rounds") + 2))"
touch "$tmp/enough"
wait "$loader"
[ ! -s "$tmp/failures" ] || fail "requests failed: $(cat "$tmp/failures")"
wait_for 60 "the hosts to be alive" are_alive
expect_equal "$(count_deaths)" "$deaths" "the deaths that gossip has declared"
for file in gossip.key issuer.key; do
    expect_equal "$(sort -u "$tmp"/home[234]/state/"$file" | wc -l)" 1 "different lines in $file"
    ! cmp -s "$tmp/$file" "$tmp/home4/state/$file" || fail "$file has not changed"
done

step "the old token key is retired"
expect_exit 0 fly keys retire
wait_for 120 "doctor to find nothing wrong" is_well
expect_equal "$(dashboard 4 "$token")" 401 "the dashboard with a retired token"

step "after a power cut, the cluster still works without its founder"
for i in 2 3 4; do
    power_off "$i"
done
for i in 2 3 4; do
    power_on "$i" &
done
wait
wait_for 120 "a new user" signs_in eve
wait_for 60 "three key holders" key_holders_are '["host2", "host3", "host4"]'

step "doctor warns of the founder's slice, and its advice ends the warning"
left_behind_are() {
    fly doctor --json >"$out" 2>"$err" &&
        jq -e "map(select(.code == \"slice_left_behind\") | .level) == $1" "$out" >/dev/null
}
wait_for 120 "the warning" left_behind_are '["warning"]'
slice=$(json_get '.[] | select(.code == "slice_left_behind") | .subject.name')
expect_exit 0 fly machines remove "$slice" --yes --accept-loss unchecked
wait_for 60 "the warning to end" left_behind_are '[]'
signs_in fay || fail "a new user cannot sign in"
for i in 2 3 4; do
    wait_for 60 "the site on host $i" serves_site "$i"
done
