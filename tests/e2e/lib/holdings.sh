# holdings.sh - each kind of holding, crossed with each operation on users, machines and nodes.
#
# To add a kind to client/lib/holdings.h, write make_KIND and a cell for each operation. To add an operation, write
# do_OPERATION and a cell for each kind. placement/holdings_complete.sh fails until then, and placement/holdings.sh runs
# the table in one cluster of the peers a and b.
# shellcheck shell=bash disable=SC2016,SC2034,SC2154

mapfile -t kinds < <(sed -n 's/^ *ROW(HOLDING_[A-Z_]*, "\([a-z_]*\)").*/\1/p' "$root/client/lib/holdings.h")

# OPERATION:USER, in the order in which they run. Each user has one holding of each kind, on a machine of its own. An
# operation that uses its holdings up needs its own user.
operations=(report_user:ana report_machine:ana report_node:ana report_usage:ana report_waiters:ana run_inside:ana
    delete_row:ana revoke_tokens:dee remove_user:ben
    move_row:cy shorten_idle:ida maintain:ida book_group:eva extend_name:eva destroy_name:eva reschedule:eva
    cancel_name:eva remove_node:ana restore:ana)

# --- the table ---

declare -A checks reasons

# cell OPERATION KINDS CHECK - the check sees $kind, $user, $machine, $id, and the operation's output in the file $said
cell() { for kind in $2; do checks[$1:$kind]=$3; done; }
# none OPERATION KINDS REASON
none() { for kind in $2; do reasons[$1:$kind]=$3; done; }

started="reservation vm"
waiting="waiter detached_waiter"

cell report_user "$started booking missed_booking $waiting cleaning" 'is_listed "user=$user"'
cell report_user cordon 'is_listed user=admin'

cell report_machine "$started booking missed_booking $waiting cleaning cordon" 'is_listed "machine=$machine"'

cell report_node "$started booking missed_booking detached_waiter cleaning cordon" 'is_listed node=b && ! is_listed node=a'
none report_node waiter "its client goes to another edge by itself"

cell delete_row "$started booking" 'says "$id"'
cell delete_row "$waiting" 'says "waiter $id for $machine"'
cell delete_row cleaning 'says "cleaning of $machine"'
cell delete_row missed_booking '! says "$id"'
none delete_row cordon "it holds when the row returns, which cordon_reasons.sh and row_identity.sh check"

cell revoke_tokens "$started booking" 'says "does not destroy .*$id" && exists'
cell revoke_tokens "$waiting" '! exists'
cell revoke_tokens "missed_booking cleaning cordon" exists

cell remove_user "$started" 'says "does not destroy .*$id" && exists'
cell remove_user "booking missed_booking $waiting" 'says "cancelled .*$id" && ! exists'
cell remove_user "cleaning cordon" exists

cell move_row "$started booking" 'says "$id" && exists && machine_is ".cordoned and .region == \"SIN\""'
cell move_row missed_booking 'machine_is ".state == \"free\" and .region == \"NRT\""'
cell move_row "$waiting" 'says "waiter $id" && exists'
cell move_row cleaning 'says "cleaning of $machine" && exists'
cell move_row cordon 'machine_is ".region == \"NRT\" and .cordon_reason == \"broken\""'

cell remove_node "reservation booking" 'says "vm:$id" && ! exists'
cell remove_node vm 'flyrpc list --json | jq -e "any(.name == \"$user-vm\")"'
cell remove_node missed_booking '! says "$id"'
cell remove_node waiter exists
cell remove_node detached_waiter 'says "waiter $id .* moves" && is_listed node=a && ! grep -aqF "${tokens[$user]}" "$tmp/b/state/detached"'
cell remove_node cleaning 'says "cleaning of $machine" && machine_is ".cordon_reason | test(\"not cleaned\")"'
cell remove_node cordon 'machine_is ".cordon_reason == \"broken\""'

cell restore "$started" 'says "$machine stays closed.*$id" && machine_is .cordoned'
cell restore booking 'is_listed "user=$user" && machine_is ".state == \"free\""'
cell restore missed_booking '! is_listed "user=$user"'
none restore "$waiting" "a backup must not have their tokens, and a wait ends within a day"
cell restore cleaning 'says "$machine stays closed" && exists && machine_is .cordoned'
cell restore cordon 'machine_is ".cordoned_by == \"admin\" and .cordon_reason == \"broken\""'

cell report_user ssh_key has_key
none report_machine ssh_key "a key opens whatever its user holds"
none report_node ssh_key "every key holder has it"
cell delete_row ssh_key '! says "$id"'
cell revoke_tokens ssh_key 'grep -qF "erased $user'\''s SSH key $id" "$said" && ! has_key'
cell remove_user ssh_key 'grep -qF "erased $user'\''s SSH key $id" "$said" && ! has_key'
cell move_row ssh_key has_key
cell remove_node ssh_key has_key
cell restore ssh_key has_key

cell report_user team is_member
cell report_machine team has_team
none report_node team "every node has the memberships, and every peer has the machines file"
cell delete_row team '! says membership'
cell revoke_tokens team is_member
cell remove_user team 'says "cancelled $user.s membership of $id" && ! is_member && has_team'
cell move_row team 'is_member && has_team && machine_is ".region == \"NRT\""'
cell remove_node team 'is_member && has_team'
cell restore team 'is_member && has_team'

cell shorten_idle reservation 'says "idle .*$id" && flyrpc status "$id" --json | jq -e .former_end_at'
cell shorten_idle "vm booking missed_booking $waiting cleaning cordon" '! says "idle .*$user.*$machine," && exists'
none shorten_idle "ssh_key team" "it changes only the end of a reservation"

cell maintain reservation 'says "shorten .*$id" && exists && is_maintained'
cell maintain vm 'says "blocked .*$id" && says "machines drain" && exists && ! is_maintained'
cell maintain booking 'says "cancel .*$id" && ! is_listed "user=$user" && is_maintained'
cell maintain "missed_booking $waiting cleaning cordon" 'exists && is_maintained'
cell maintain team 'is_member && has_team && is_maintained'
none maintain ssh_key "a key opens whatever its user holds"

cell book_group "$started booking $waiting cordon team" 'says "^$machine: 0 of 2"'
cell book_group "missed_booking cleaning" 'says "^$machine: 2 of 2"'
none book_group ssh_key "a key opens whatever its user holds"

# Only reservations and bookings have the name.
cell extend_name reservation 'says "$id" && exists'
cell extend_name "vm booking missed_booking $waiting cleaning cordon" '! says "$id" && exists'
cell destroy_name reservation 'says "$id" && ! exists'
cell destroy_name "vm booking missed_booking $waiting cleaning cordon" '! says "$id" && exists'
cell reschedule booking 'says "^$machine is booked" && ! says "$id" && exists'
cell reschedule "vm missed_booking $waiting cleaning cordon" '! says "^$machine " && exists'
none reschedule reservation "it keeps its name's bookings from moving, which reschedule.sh checks"
cell cancel_name "booking missed_booking" '! exists'
cell cancel_name "vm $waiting cleaning cordon" exists
none cancel_name reservation "it stays, which name_groups.sh checks"
for operation in extend_name destroy_name reschedule cancel_name; do
    none "$operation" "ssh_key team" "it has no VM's name"
done

shared="guest offer"

cell report_user "$shared" 'is_listed "user=$user"'
cell report_machine "$shared" exists
cell report_node "$shared" 'is_listed node=b && ! is_listed node=a'
cell delete_row "$shared" 'says "$id" && ! says "$user.s \(access\|offer\)"'
cell revoke_tokens "$shared" exists
cell remove_user "$shared" 'says "cancelled $user.s .*$id" && ! exists && flyrpc status "$id"'
cell move_row "$shared" 'says "$id" && exists'
cell remove_node "$shared" 'says "vm:$id" && ! exists'
cell shorten_idle "$shared" exists
cell maintain guest 'says "cancel .*$id" && ! is_listed "user=$user" && is_maintained'
cell maintain offer 'says "shorten .*$id" && exists && is_maintained'
cell book_group "$shared" 'says "^$machine: 0 of 2"'
for operation in extend_name destroy_name reschedule cancel_name; do
    cell "$operation" "$shared" '! says "$id" && exists'
done
cell restore guest 'is_listed "user=$user"'
cell restore offer 'says "$machine stays closed.*$id" && ! exists'

cell report_usage "reservation offer cleaning" 'usage_is ".rows[0].utilization.used_hours > 0"'
cell report_usage "vm booking guest" 'usage_is ".unused[0].utilization | .used_hours == 0 and .listed_hours > 0"'
cell report_usage cordon 'usage_is ".unused[0].utilization.cordoned_hours > 0"'
cell report_usage missed_booking 'usage_is ".total.reservations == 1"' # the one that has soiled its machine
none report_usage "$waiting" "a wait counts once its reservation has begun"
none report_usage "ssh_key team" "it takes no time of a machine"

cell report_waiters "$waiting" 'flyrpc status "$machine" --json | jq -e ".waiters | map(.name) == [\"$id\"]"'
cell report_waiters "$started booking missed_booking $shared cleaning cordon ssh_key team" \
    'flyrpc list --waiting --machine "$machine" --json | jq -e "length == 0"'

cell run_inside reservation 'enters 0 && exists'
cell run_inside vm 'enters 1 && exists'
cell run_inside "booking missed_booking" 'enters 2 && exists'
cell run_inside "$shared" 'enters 77 && exists'
cell run_inside cleaning 'enters 1'
none run_inside "$waiting cordon ssh_key team" "it is no reservation, and has no id of one"

# --- what the checks use ---

usage_is() { flyrpc usage --by machine --machine "$machine" --json | jq -e "$1"; }
# enters CODE
enters() { as_user run flyrpc reserve --in "$id" -- true && [ "$code" = "$1" ]; }
says() { grep -q -- "$1" "$said"; }
machine_is() { flyrpc machines --json | jq -e --arg name "$machine" "map(select(.name == \$name)) | length == 1 and (.[0] | $1)"; }
# is_listed QUERY
is_listed() {
    dash GET "/v1/holdings?$1"
    http_is 200
    jq -e --arg kind "$kind" --arg machine "$machine" 'any(.holdings[]; .kind == $kind and .machine == $machine)' "$out"
}
is_maintained() { flyrpc list --booked --json | jq -e --arg name "$machine" 'any(.maintenance and .machine == $name)'; }
is_member() { dash GET "/v1/holdings?user=$user" && jq -e --arg id "$id" 'any(.holdings[]; .kind == "team" and .id == $id)' "$out"; }
has_team() { machine_is ".teams == [\"$id\"]"; }
exists() { is_listed "machine=$machine"; }
has_key() { dash GET "/v1/holdings?user=$user" && jq -e --arg id "$id" 'any(.holdings[]; .id == $id)' "$out"; }

# --- the kinds: each function makes one holding of $user on $machine, and sets $id ---

# The machines of these kinds belong to a, which stays. All others belong to b.
of_staying_peer=$waiting
with_clean="missed_booking cleaning"

as_user() { FLYRPC_TOKEN=${tokens[$user]} "$@"; }
take_id() { as_user expect_exit 0 flyrpc "$@" --json && id=$(json_get .id); }
occupy() { id=$user-${kind//_/-} && expect_exit 0 flyrpc reserve "$machine" --ttl 2h; }

make_reservation() { take_id reserve "$machine" --ttl 1h --name "$user-course"; }
make_vm() { take_id launch --region SIN --candidates "$machine" --cores 1 --memory 1 --name "$user-vm"; }
make_booking() { take_id reserve "$machine" --at +2h --until +1h --name "$user-course"; }
make_guest() {
    expect_exit 0 flyrpc reserve "$machine" --at +2h --until +1h --json && id=$(json_get .id)
    expect_exit 0 flyrpc allow "$id" "$user"
}
make_offer() {
    expect_exit 0 flyrpc reserve "$machine" --ttl 2h --json && id=$(json_get .id)
    expect_exit 0 flyrpc give "$id" "$user"
}
make_missed_booking() { make_cleaning && take_id reserve "$machine" --at +3s --until +1s --name "$user-course"; }
make_waiter() { occupy && as_user waits "$id" reserve "$machine" --ttl 1h; }
make_detached_waiter() {
    occupy
    FLYRPC_ADDR=127.0.0.1:${node_port[b]} as_user expect_exit 0 \
        flyrpc reserve "$machine" --name "$id" --ttl 1h --wait-for-room 1h --detach
}
make_cleaning() { take_id reserve "$machine" && as_user expect_exit 0 flyrpc destroy "$id" --yes; }
make_team() {
    id=team-of-$user
    sed -i "s/^$machine,SIN,4,8,/&$id/" "$file"
    expect_exit 0 flyrpc machines apply "$file"
    expect_exit 0 flyrpc users team add "$id" "$user"
}
make_cordon() { id=$machine && expect_exit 0 flyrpc machines cordon "$machine" --reason broken; }
make_ssh_key() {
    ssh-keygen -q -t ed25519 -N '' -f "$tmp/$user"
    expect_exit 0 flyrpc users key add "$tmp/$user.pub" --user "$user" --json && id=$(json_get .fingerprint)
}

# A kind may have a second step, which runs once all holdings are made.
finish_missed_booking() {
    wait_for 30 "$id to be missed" exists >/dev/null
    expect_exit 0 flyrpc machines ready "$machine"
}

# --- the operations: each leaves its output in $out and $err ---

machines_of_user() { for kind in "${kinds[@]}"; do echo "${machine_of[$user:$kind]}"; done | paste -sd'|'; }

do_report_user() { :; }
do_report_machine() { :; }
do_report_node() { :; }
do_report_usage() { :; }
do_report_waiters() { :; }
do_run_inside() { :; }
do_delete_row() {
    grep -vE "^($(machines_of_user))," "$file" >"$tmp/fewer.csv"
    expect_exit 0 flyrpc machines apply "$tmp/fewer.csv" --plan
}
do_revoke_tokens() { expect_exit 0 flyrpc token revoke --subject "$user"; }
do_remove_user() { expect_exit 0 flyrpc users remove "$user"; }
do_move_row() {
    sed -Ei "s/^($(machines_of_user)),SIN/\1,NRT/" "$file"
    expect_exit 0 flyrpc machines apply "$file" --detach
}
do_shorten_idle() {
    flyrpc machines tend --idle "echo \$FLY_MACHINE | grep -qxE '$(machines_of_user)' && exit 10" >"$tmp/idle" 2>&1 </dev/null &
    local tend=$!
    wait_for 30 "the idle reservation" grep -q "${id_of[$user:reservation]}" "$tmp/idle"
    kill "$tend" && expect_end "$tend" 0
    run cat "$tmp/idle"
}
do_maintain() {
    local names options=(--at +10m --until +3h --reason fans --yes)
    IFS='|' read -ra names <<<"$(machines_of_user)"
    expect_exit 2 flyrpc machines maintain "${names[@]}" "${options[@]}"
    cat "$out" "$err" >"$tmp/refused"
    mapfile -t names < <(printf '%s\n' "${names[@]}" | grep -vx "${machine_of[$user:vm]}")
    expect_exit 0 flyrpc machines maintain "${names[@]}" "${options[@]}"
    grep -E 'blocked|hint' "$tmp/refused" >>"$out"
}
# Another user asks for each machine together with a free one.
do_book_group() {
    local kind name
    for kind in "${kinds[@]}"; do
        name=${machine_of[$user:$kind]}
        FLYRPC_TOKEN=${tokens[ana]} run flyrpc reserve "${of_a[1]}" "$name" --at +30m --ttl 2h --name pair
        echo "$name: $(flyrpc list --booked --name pair --json | jq length) of 2"
        [ "$code" != 0 ] || FLYRPC_TOKEN=${tokens[ana]} expect_exit 0 flyrpc destroy pair
    done >"$tmp/pairs"
    run cat "$tmp/pairs"
}
do_extend_name() { as_user expect_exit 0 flyrpc extend "$user-course" 90m; }
do_destroy_name() { as_user expect_exit 0 flyrpc destroy "$user-course"; }
do_reschedule() { as_user expect_exit 0 flyrpc reschedule "$user-course" --at +150m; }
do_cancel_name() { as_user expect_exit 0 flyrpc destroy "$user-course" --booked; }
do_remove_node() {
    expect_exit 1 flyrpc machines remove b --yes --json
    expect_text "$err" "flyrpc usage --since"
    expect_exit 0 flyrpc machines remove b --yes --accept-loss "$(grep -o 'vm:[0-9a-z]*' "$err" | sort -u | paste -sd,)"
}
do_restore() {
    stop_node a
    cluster_init c
    start_member c --http "${dash_url#*//}"
    use_edges "$all_scopes" c
    expect_exit 0 flyrpc backup restore "$tmp/repository"
}
