#!/bin/bash
# No operation on a user, a machine or a node forgets a kind of holding: runs the table in lib/holdings.sh.
# Labels: slow cost=60
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/holdings.sh"
needs restic openssl ssh-keygen
export RESTIC_PASSWORD=battery-staple

declare -A tokens machine_of id_of
all_scopes=regions,launch,read,destroy,run,exec,watch,admin
said=$tmp/said
mapfile -t users < <(printf '%s\n' "${operations[@]#*:}" | sort -u)
count=$((3 * ${#users[@]} * ${#kinds[@]}))

# for_each_holding FUNCTION
for_each_holding() {
    for user in "${users[@]}"; do
        for kind in "${kinds[@]}"; do
            machine=${machine_of[$user:$kind]:-} id=${id_of[$user:$kind]:-}
            "$1"
            machine_of[$user:$kind]=$machine id_of[$user:$kind]=$id
        done
    done
}
choose_machine() {
    if [[ " $of_staying_peer " = *" $kind "* ]]; then
        machine=${of_a[-1]} && unset 'of_a[-1]'
    else
        machine=${of_b[-1]} && unset 'of_b[-1]'
    fi
    [[ " $with_clean " != *" $kind "* ]] || sed -i "s/^$machine,.*/&1s/" "$file"
}
make_holding() { "make_$kind"; }
finish_holding() { if declare -F "finish_$kind" >/dev/null; then "finish_$kind"; fi; }
holds() { eval "${checks[$operation:$kind]}" >/dev/null; }

free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --http "${dash_url#*//}"
cluster_join b --roles peer,edge
start_member b
use_edges "$all_scopes" a
wait_for 30 "all nodes" members_are alive a b
{ echo name,region,cores,memory_gb,teams,clean && seq -f 'm%g,SIN,4,8,,' "$count"; } >"$file"
expect_exit 0 flyrpc machines apply "$file"
has_part() { [ "$(names_in "$(slice_led_by b)" | wc -l)" -ge $((count / 3)) ]; }
wait_for 60 "the rows of b" has_part
settles "$count"
mapfile -t of_a < <(names_in "$(slice_led_by a)")
mapfile -t of_b < <(names_in "$(slice_led_by b)")
for_each_holding choose_machine
expect_exit 0 flyrpc machines apply "$file"
wait_for 30 "the cleaning times" machines_are "map(select(.clean_s == 1)) | length == $(grep -c 1s$ "$file")"
for user in "${users[@]}"; do tokens[$user]=$(user_token "$user"); done
for_each_holding make_holding
for_each_holding finish_holding
expect_exit 0 flyrpc machines maintain "${of_a[0]}" --at +1d --until +1h --reason fans --name saved
expect_exit 0 flyrpc reserve "${of_a[2]}" --ttl 1h
expect_exit 0 flyrpc reserve "${of_a[2]}" --at +2d --until +1h --name visited
expect_exit 0 flyrpc allow visited leaves stays
python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/repository" "$RESTIC_PASSWORD"
expect_exit 0 flyrpc backup setup "$tmp/repository" --every 365d --node a
expect_exit 0 flyrpc backup now
expect_exit 0 flyrpc backup off

for entry in "${operations[@]}"; do
    operation=${entry%:*} user=${entry#*:}
    step "$operation"
    "do_$operation"
    cat "$out" "$err" >"$said"
    for kind in "${kinds[@]}"; do
        machine=${machine_of[$user:$kind]} id=${id_of[$user:$kind]}
        [ -z "${checks[$operation:$kind]:-}" ] || wait_for 30 "$operation of $kind, after: $(<"$said")" holds
    done
done

step "a maintenance returns as one"
machine=${of_a[0]} is_maintained >/dev/null || fail "the restore has lost the maintenance"

step "a repeated restore returns no guest whom the owner has removed since"
expect_exit 0 flyrpc allow visited leaves --remove --json
expect_json '.guests == ["stays"] and (.unchanged | not)'
expect_exit 0 flyrpc backup restore "$tmp/repository"
expect_exit 0 flyrpc status visited --json
expect_json '.guests == ["stays"]'

step "a restored machine is neither cleaned nor booked until an admin opens it, and a cordon then stays"
machine=${machine_of[ana:cleaning]}
claims() { flyrpc rpc call fly.v1.Tending/Claim "{\"machine\": \"$machine\", \"claim\": 7, \"leaseS\": 60}" | jq -e .cleaning >/dev/null; }
! claims || fail "a closed machine was given to a tender"
expect_exit 0 flyrpc machines uncordon --restored
wait_for 30 "the cleaning" machine_is '.state == "cleaning"' >/dev/null
claims || fail "an opened machine is not cleaned"
machine=${machine_of[ana:reservation]} wait_for 30 "the held machine" machine_is '.state == "free"' >/dev/null
machine=${machine_of[ana:cordon]} machine_is .cordoned >/dev/null || fail "an admin's cordon has ended"
for pid in "${waiter_pid[@]}"; do kill "$pid" 2>/dev/null || true; done
stop_node c
