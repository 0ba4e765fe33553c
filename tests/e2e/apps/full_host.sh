#!/bin/bash
# An app with a volume can be changed although it uses all cores of its host.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

app=$tmp/db
cores=$(getconf _NPROCESSORS_CONF)
host=(--host --host-cores "$cores")
inside() { expect_exit 0 flyrpc exec db -- sh -c "cd /app; $1"; }
hosts_are() {
    flyrpc rpc call --json fly.v1.Edge/Machines '{}' |
        jq -e "[.machines[] | select(.programs)] | length == $1" >/dev/null
}
add_host() { # NAME COUNT
    cluster_join "$1" --roles peer,edge --region SIN
    take_vm_ports
    start_member "$1" "${host[@]}" --vm-ports "$vm_ports"
    wait_for 60 "$2 hosts" hosts_are "$2"
}
change_all() {
    expect_exit 0 flyrpc secrets set db "KEY=$1"
    refuse_text "$err" "only one host"
    echo "$1" >"$app/version"
    expect_exit 0 flyrpc deploy "$app"
    expect_exit 0 flyrpc rollback db
    inside "[ \$KEY = $1 ] && ! grep $1 version && grep row data/table"
}

cluster_init a --region SIN
start_member a "${host[@]}"
use_edges regions,launch,run,read,destroy,exec a
mkdir "$app"
echo 'web: python3 -m http.server 8080' >"$app/Procfile"
echo first >"$app/version"

step "one host"
expect_exit 0 flyrpc deploy "$app" --volume v:/app/data:10MB --disk 10MB --memory 100MB --cores "$cores"
expect_exit 2 flyrpc launch --region SIN --cores 1 --memory 10MB
inside 'echo row >data/table'
change_all one

step "a second host, which lacks the app's files, gets them without the volume's data"
add_host b 2
change_all two
[ -n "$(find "$tmp/b" -name Procfile)" ] || fail "the second host lacks the app's files"
[ -z "$(find "$tmp/b" -name table)" ] || fail "the volume's data was copied"

step "the second host stores secrets although it has no free core"
expect_exit 0 flyrpc launch --region SIN --cores "$cores" --memory 10MB
expect_exit 0 flyrpc secrets set db KEY=full
refuse_text "$err" "only one host"

step "three hosts"
add_host c 3
change_all three

step "the release command runs while the app is stopped, and the app returns if the command fails"
echo 'release: echo migrated >>data/table' >>"$app/Procfile"
expect_exit 0 flyrpc deploy "$app"
expect_text "$err" "stops first"
expect_equal "$(flyrpc exec db -- grep -c migrated /app/data/table </dev/null)" 1 "migrations"
sed -i 's/^release:.*/release: false/' "$app/Procfile"
expect_exit 1 flyrpc deploy "$app"
expect_text "$err" "1 healthy replica"
inside 'grep migrated Procfile'

step "an interrupted release command frees its cores for the app"
sed -i 's/^release:.*/release: echo migrating; sleep 1000/' "$app/Procfile"
flyrpc deploy "$app" >"$tmp/interrupted" 2>&1 </dev/null &
deploy=$!
wait_for 60 "the release command" grep -q '^migrating' "$tmp/interrupted"
kill -INT "$deploy"
wait "$deploy"
expect_equal "$?" 130 "the exit code"
expect_text "$tmp/interrupted" "1 healthy replica"
for name in c b a; do stop_node "$name"; done
