#!/bin/bash
# Piped tables keep their columns and words, tables fit a terminal, and commands report their results briefly.
# Scripts rely on tests/vectors/tables.txt: a line there may get further cells at its end, and no other change.
# Labels: slow no-asan
# shellcheck disable=SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/database_images.sh"
needs restic script skopeo umoci
call_s=$((3 * call_s))

# in_terminal COLUMNS ARGUMENTS - leaves in $out what remains on the screen
in_terminal() {
    expect_exit 0 script -qec "stty cols $1 rows 24; flyrpc $2" /dev/null
    sed -i 's/\r$//; s/.*\r\x1b\[K//' "$out"
}

cluster_init one --region SIN
start_member one --host --host-cores 8
use_edges regions,launch,run,read,destroy,exec,watch,admin one
stand_in_postgres
mkdir "$tmp/shop"
printf '%s\n' 'print("{" + "\xe9" * 9000, "finished", flush=True)' >"$tmp/shop/report.py"
echo 'web: python3 -X utf8 report.py; exec python3 -m http.server 8080' >"$tmp/shop/Procfile"
expect_exit 0 flyrpc deploy "$tmp/shop" --volume uploads:/data
expect_exit 0 flyrpc databases add postgres --to shop --image "$image"
RESTIC_PASSWORD=rosebud expect_exit 0 flyrpc backup setup "$tmp/repository"
wait_for 60 "a backup" flyrpc backup now >"$out"
tar -cf "$tmp/empty.tar" -T /dev/null
expect_exit 0 flyrpc volume import old-postgres_data "$tmp/empty.tar" --size 20MB
expect_exit 0 flyrpc volume remove old-postgres_data
expect_exit 0 flyrpc launch --region SIN --cores 0.25 --memory 100MB --name quarter
expect_exit 0 flyrpc work put mail --data hello
expect_exit 0 flyrpc work cron news yearly '0 3 29 2 *'
expect_exit 0 flyrpc users quota set ada --vms 3
expect_exit 0 flyrpc token create --subject ada --scope read
expect_exit 0 flyrpc machines --json
machine=$(json_get '.[0].name')

# Prints the last output with | between the cells, and with placeholders for what differs between runs.
cells() {
    sed -E "s/^ +//; s/  +/|/g; s/(^|\|)$machine(\||\$)/\1HOST\2/
        s/\|up\|[^|]*, load [^|]*/|up|HARDWARE/; s/(^|\|)[0-9a-z]{12}\|/\1ID|/
        s/k4\.[a-z]+\.[A-Za-z0-9_-]+/ID/g; s/\b[0-9a-f]{6,}\b/ID/g
        s/[0-9.]+ [kKMGT]?B\b/BYTES/g; s/[0-9.]+ (ms|s|min|h|d)\b/AGE/g; s/[0-9]+/9/g" "$out"
}

# has_pinned_lines LISTING - a table may have further rows. The missing lines are left in $err.
has_pinned_lines() {
    # shellcheck disable=SC2086
    run flyrpc $1
    awk -v heading="\$ $1" '/^\$/ { within = $0 == heading; next } within && NF' "$pinned" >"$tmp/expected"
    [ "$code" = 0 ] && ! grep -vxFf <(cells) "$tmp/expected" >"$err"
}

pinned=$root/tests/vectors/tables.txt
mapfile -t listings < <(sed -n 's/^\$ //p' "$pinned")
[ "${#listings[@]}" -gt 0 ] || fail "no table is pinned"
step "piped tables"
for listing in "${listings[@]}"; do
    wait_for 60 "the pinned lines of $listing" has_pinned_lines "$listing"
done

step "a narrow terminal keeps what identifies a row on its line"
while IFS=: read -r listing row; do
    in_terminal 80 "$listing 2>/dev/null"
    grep -qE "$row" "$out" || fail "$listing has no row like $row"
    [ "$(wc -L <"$out")" -le 80 ] || fail "$listing is wider than the terminal"
done <<'ROWS'
trash list:^[0-9a-z]+ +volume +old-postgres_data .*(just now|min ago) +in [67] days
backup list:^[0-9a-f]+ +(just now|[0-9]+ min ago|.* UTC) .* complete
apps:^shop .* http://
history shop:^(just now|[0-9]+ min ago) .*deployed release 1
apps settings shop:^command .*python3.*\.\.\.$
ROWS

step "a long line of the log is split between characters"
has_report() { run flyrpc logs shop --release 2 && grep -aq finished "$out"; }
wait_for 60 "the report" has_report
iconv -f UTF-8 -t UTF-8 "$out" >/dev/null || fail "the log is not valid UTF-8"
[ "$(grep -o é "$out" | wc -l)" -ge 9000 ] || fail "the log has lost letters"

step "a restore and a destroy report their results"
in_terminal 120 "backup restore --app shop --with-databases --as copy --yes"
expect_text "$out" "restored app copy-postgres"
for word in verifying writing restoring; do refuse_text "$out" ": $word "; done
expect_exit 0 flyrpc apps destroy copy --with-databases --json
expect_json 'any(.change_summary[]; .kind == "service")'
expect_text "$err" "its data stays"
refuse_text "$err" "drops the"
refuse_text "$err" "the change removes"

step "releases names a failure only until the next good release"
expect_exit 1 flyrpc apps set shop -- false
expect_exit 0 flyrpc releases shop
expect_text "$err" "release 3 failed"
expect_exit 0 flyrpc apps set shop --health /Procfile
expect_text "$err" "changes its health check from any open port to /Procfile"
expect_exit 0 flyrpc releases shop
refuse_text "$err" failed

step "sharing with an invited user explains its warning"
expect_exit 0 flyrpc users invite bob
expect_exit 0 flyrpc apps share shop bob
expect_text "$err" "an invited user is unknown until the first sign-in"

step "a drain explains below its table why a VM stays"
expect_exit 0 flyrpc apps destroy shop --with-databases
expect_exit 2 script -qec "stty cols 60 rows 24; flyrpc machines drain $machine 2>/dev/null" /dev/null
grep -qE '^[0-9a-z]{12} +quarter .* stays.$' "$out" || fail "the VM has no row"
[ "$(wc -L <"$out")" -le 60 ] || fail "the table is wider than the terminal"
