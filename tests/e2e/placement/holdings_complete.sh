#!/bin/bash
# The table of holdings has an answer or a reason for each kind and each operation.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/holdings.sh"

expect_equal "${#kinds[@]}" "$(grep -c '^ *ROW(HOLDING_' "$root/client/lib/holdings.h")" "the number of kinds"
for kind in "${kinds[@]}"; do
    declare -F "make_$kind" >/dev/null || fail "the kind $kind has no function make_$kind"
    for operation in "${operations[@]%:*}"; do
        declare -F "do_$operation" >/dev/null || fail "the operation $operation has no function do_$operation"
        [ -n "${checks[$operation:$kind]:-}${reasons[$operation:$kind]:-}" ] || fail "$operation has no cell for $kind"
    done
done
expect_equal $((${#checks[@]} + ${#reasons[@]})) $((${#kinds[@]} * ${#operations[@]})) "the number of cells"
