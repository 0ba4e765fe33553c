#!/bin/bash
# `flyrpc machines remove` counts the files that its own drain would put into the trash of the leaving host.
# Labels: slow
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"

expect_losses() {
    expect_json '[.losses[] | select(.accepted | not) | .name] | sort | join(" ") == $names' --arg names "$1"
}
# deploy_worker NAME SCRIPT OPTION...
deploy_worker() {
    mkdir -p "$tmp/$1/uploads"
    echo "$2; sleep 100000 & wait" >"$tmp/$1/work.sh"
    echo 'worker: exec sh work.sh' >"$tmp/$1/Procfile"
    expect_exit 0 fly deploy "$tmp/$1" --memory 64MB --cores 0.1 "${@:3}"
}

app_hosts_up 2
expect_exit 0 at 1 flyrpc invite ada --scope regions,launch,run,read,destroy,watch,exec,admin
expect_exit 0 fly login "$(cat "$out")"
expect_exit 0 fly token create --subject bob --scope regions,launch,run,read,destroy,watch,exec
bob=$(cat "$out")
expect_exit 0 fly cordon host1
deploy_worker gallery : --token "$bob"
deploy_worker wiki :
deploy_worker diary 'trap "sleep 2; echo last >uploads/page.txt; exit" TERM' --stop-timeout 1m
expect_exit 0 fly uncordon host1
expect_exit 0 fly machines remove host2 --plan

step "the advice keeps an app's files, and clears the way"
expect_exit 0 fly exec wiki -- sh -c 'echo text >uploads/page.txt'
expect_exit 0 fly apps keep wiki
expect_exit 1 fly machines remove host2 --plan
expect_exit 0 fly trash empty "$(grep -oP 'flyrpc trash empty \K\w+' "$err")" --yes
expect_exit 0 fly machines remove host2 --plan

step "another user's upload is refused before the drain, and in the plan"
expect_exit 0 fly exec gallery --token "$bob" -- sh -c 'echo photo >uploads/a.jpg'
expect_exit 1 fly machines remove host2 --plan --json
expect_losses files:bob/gallery
expect_exit 1 fly machines remove host2 --accept-loss trash
expect_text "$err" "flyrpc apps keep gallery"
expect_exit 0 fly machines --json
expect_json 'length == 2 and all(.cordoned | not)'
expect_exit 0 fly exec gallery --token "$bob" -- cat uploads/a.jpg

step "a file that a program writes as the drain stops it is refused too"
expect_exit 1 fly machines remove host2 --accept-loss files:bob/gallery --json
expect_losses files:ada/diary
refuse_text "$err" "trash restore"
expect_exit 0 fly machines remove host2 --accept-loss files:bob/gallery,files:ada/diary
expect_exit 0 fly exec wiki -- grep -x text uploads/page.txt
