#!/bin/bash
# Messages, help and the manual name only options that the command accepts.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

cd "$(dirname "${BASH_SOURCE[0]}")/../../.." || exit
check() { python3 tests/e2e/lib/named_options.py "$@"; }

step "the check finds mistakes"
# shellcheck disable=SC2016
printf '%s\n' 'Run `flyrpc scale shop 3' '--memory 1 --partial`, or `flynode check --follow`.' >"$tmp/page.md"
echo 'say("try flyrpc secrets set %s " "--port 80");' >"$tmp/code.c"
expect_exit 1 check files "$tmp/page.md" "$tmp/code.c"
expect_text "$out" "flyrpc scale rejects --partial"
expect_text "$out" "flynode check rejects --follow"
expect_text "$out" "flyrpc secrets set rejects --port"
refuse_text "$out" --memory
echo "flyrpc rollback: hint: use another --region" >"$tmp/said"
expect_exit 1 check output "$tmp/said" rollback shop
expect_text "$out" "flyrpc rollback rejects --region"

step "strings in the programs, and the manual"
mapfile -t files < <(find ./*.md docs client dash deploy gossip node proto -name node_modules -prune -o \
    \( -name '*.[ch]' -o -name '*.md' -o -name '*.svelte' \) -print)
expect_exit 0 check files "${files[@]}"
grep -E 'checked [0-9]{3,} ' "$out" || fail "too few options were found"

step "help"
expect_exit 0 check help
grep -E 'checked [0-9]{3,} ' "$out" || fail "too few options were found"
