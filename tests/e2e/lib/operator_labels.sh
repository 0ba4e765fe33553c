# operator_labels.sh - the labels and the watched members of faults/operator.sh.
# shellcheck shell=bash disable=SC2154

label_turn=0 # grows with each change; no machine has labels before the watchers run

# labels_of ROW
labels_of() { ((label_turn == 0)) || echo "zone=$((($1 + label_turn) % 3))"; }

# condition_of CALL - a third of the launches have one
condition_of() {
    case $(($1 % 6)) in
    0) echo "zone=$(($1 / 6 % 3))" ;;
    3) echo "zone!=$(($1 / 6 % 3))" ;;
    esac
}

# check_conditions EVENTS - a slice orders its launches and label changes, so its events show the labels at each launch
check_conditions() {
    expect_exit 0 jq -sc --slurpfile ledger "$tmp/ledger" '
        ($ledger | map(select(.id and .where != "") | {(.id): .where}) | add) as $asked |
        reduce (.[] | select(.seq)) as $e ({labels: {}, changes: 0, checked: 0, bad: []}; ($e.slice + $e.machine) as $at |
            if $e.type == "machine_added" then .labels[$at] = $e.machine_labels
            elif $e.type == "machine_changed" then .labels[$at] = $e.machine_labels | .changes += 1
            elif $e.type == "vm_started" and $asked[$e.vm] then $asked[$e.vm] as $where | .checked += 1 |
                if (.labels[$at] == [$where | sub("!"; "")]) == ($where | contains("!")) then .bad += [$e] else . end
            else . end) | del(.labels)' "$1"
    expect_json '.bad == [] and .checked >= 10 and .changes >= 10'
}

# knows_members EVENTS
knows_members() {
    run client members --json
    [ "$code" = 0 ] && jq -se --slurpfile listed "$out" 'reduce (.[] | select(.type | startswith("member"))) as $e ({};
        if $e.type == "members" then {} elif $e.type == "member_removed" then del(.[$e.id]) else .[$e.id] = $e.state end) ==
        ($listed[0] | map({(.id): .state}) | add)' "$1" >/dev/null
}
