#!/bin/bash
# All commands share one grammar, the usual first guesses work, and output fits a terminal.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
needs restic script

step "messages and the manual teach one spelling"
moved='flyrpc (add|audience|(un)?cordon|database|drain|invite|join-token|keys|quota|region|slice|store)\b'
# `machines add` runs `invite` on a machine that may be older, and older dashboards search one finding's advice.
run env LC_ALL=C grep -raoP --exclude=UPGRADING.md "(?<!/nonexistent |to limit them: )${moved}[ -~]{0,40}" \
    "$FLY_BIN"/fly{rpc,node} "$root"/{README.md,docs,dash/web/src}
expect_equal "$code $(cat "$out")" "1 " "the search for earlier spellings"

cluster_init one --region SIN
start_member one --host --host-cores 8
use_edges regions,launch,run,read,destroy,exec,watch,admin one
mkdir "$tmp/shop" "$tmp/site"
echo hello >"$tmp/site/index.html"
printf '%s\n' 'web: python3 -m http.server 8080' 'mailer: echo mailing; exec sleep 1000' >"$tmp/shop/Procfile"
cd "$tmp/shop" || exit
expect_exit 0 flyrpc deploy
RESTIC_PASSWORD=rosebud expect_exit 0 flyrpc backup setup "$tmp/repository"
wait_for 60 "a backup" flyrpc backup now >"$out"

step "the tables of commands"
call_s=$((10 * call_s)) expect_exit 0 python3 "$root/tests/e2e/lib/grammar.py"
cat "$out"

step "deploy --help explains ten options, and names all others"
expect_exit 0 flyrpc deploy --help
expect_equal "$(grep -cE '^ {2,6}(-., )?--' "$out")" 10 "the explained options"
for option in $(flyrpc deploy --help=all | grep -oP '^ {2,6}(-., )?\K--[a-z0-9-]+'); do
    grep -qE -e "$option([ =]|\$)" "$out" || fail "the short help lacks $option"
done

step "a terminal"
in_terminal() {
    expect_exit 0 script -qec "stty cols $1 rows 24; flyrpc $2 2>/dev/null" /dev/null </dev/null
}
for command in apps machines list ps releases regions stats users tokens "cluster slices"; do
    for width in 60 80; do
        in_terminal "$width" "$command"
        [ "$(wc -L <"$out")" -le "$width" ] || fail "$command is wider than $width columns"
    done
done
expect_equal "$(flyrpc apps | wc -l) $(flyrpc machines | wc -l)" "2 2" "the lines in a pipe"
run script -qec "stty cols 60 rows 24; flyrpc doctor" /dev/null </dev/null
expect_text "$out" transport
[ "$(grep '^ok' "$out" | wc -L)" -le 60 ] || fail "the findings are wider than 60 columns"
in_terminal 80 status
expect_text "$out" "2 of 2 healthy"
[ "$(tr -d '\r' <"$out" | fold | wc -l)" -le 12 ] || fail "the status is longer than half a screen"

step "a service's name in the app's directory"
expect_exit 0 flyrpc logs mailer
expect_text "$out" mailing
expect_exit 0 flyrpc ps mailer --json
expect_json 'map(.process) == ["mailer"]'
expect_exit 0 flyrpc cp Procfile mailer:/tmp/copy
expect_exit 0 flyrpc exec mailer cat /tmp/copy
expect_exit 1 flyrpc exec web cat /tmp/copy
expect_exit 1 flyrpc logs -a mailer
expect_exit 1 flyrpc destroy mailer
expect_exit 1 env -C "$tmp" flyrpc logs mailer
expect_exit 64 env -C "$tmp" flyrpc ps
expect_exit 0 flyrpc status mailer
expect_text "$out" shop/mailer

step "scale memory"
expect_exit 64 flyrpc scale memory 2
expect_exit 0 flyrpc scale memory 300
expect_text "$err" "to 300 MB"
expect_text "$err" "now reserves its memory"

step "a VM or an app keeps the meaning of its name"
expect_exit 0 flyrpc launch --region SIN --memory 10MB --cores 1 --name mailer
expect_exit 0 flyrpc status mailer --json
expect_json '.name == "mailer"'
for name in memory web list; do
    expect_exit 0 flyrpc deploy "$tmp/site" --name "$name"
done
expect_exit 0 flyrpc scale memory 0
expect_exit 0 flyrpc apps show memory --json
expect_json '.desired == 0'
expect_exit 0 flyrpc status web --json
expect_json '.app.name == "web"'
expect_exit 0 flyrpc releases list --json
expect_json 'length == 1'
expect_exit 0 flyrpc releases list shop --json
expect_json 'length == 2'

step "deploy --image never means a directory"
cd "$tmp" || exit
expect_exit 0 flyrpc deploy --image nginx --plan --json
refuse_text "$err" "no directory"
expect_equal "$(cat "$out")" "$(flyrpc deploy nginx --plan --json)" "the plan"
expect_exit 0 flyrpc deploy --image site --plan
expect_text "$out" site:latest
expect_exit 64 flyrpc deploy --image ./site --plan

step "deploy --image ignores no file of settings"
for file in fly.toml flylight.toml; do
    printf '%s\n' '[mounts]' 'source = "data"' 'destination = "/data"' >"$file"
    expect_exit 64 flyrpc deploy --image nginx -a proxy --plan
    expect_text "$err" "would ignore the settings in $file"
    expect_exit 0 flyrpc deploy nginx --name proxy --plan
    rm "$file"
done
echo '{name: shop, services: {web: {image: nginx}}}' >compose.yaml
expect_exit 64 flyrpc deploy --image nginx --plan
expect_exit 0 flyrpc deploy --image nginx -a proxy --plan

step "flyctl's commands for a Machine explain what a machine is"
expect_exit 64 flyrpc machines destroy one
expect_text "$err" "one of your computers"

step "whoami and users remove"
expect_exit 0 flyrpc token create --subject ada --scope read
ada=$(cat "$out")
FLYRPC_TOKEN=$ada expect_exit 0 flyrpc whoami
expect_text "$err" "a token of ada"
expect_exit 0 flyrpc users remove adda
expect_text "$err" "knows no app or token of 'adda'"
FLYRPC_TOKEN=$ada expect_exit 0 flyrpc apps
expect_exit 0 flyrpc users rm ada
refuse_text "$err" warning
FLYRPC_TOKEN=$ada expect_exit 77 flyrpc apps
