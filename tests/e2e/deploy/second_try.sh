#!/bin/bash
# After a failed first deploy, flyrpc reports the app as it is, prints a command that works, and lets no retry
# open the app unasked. Its advice for a slow start and for a database can be followed.
# Labels: slow no-asan
# shellcheck disable=SC2016,SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/database_images.sh"
needs git script skopeo umoci
call_s=$((3 * call_s))

in_terminal() { expect_exit 0 script -qec "stty cols 80 rows 24; flyrpc $1" /dev/null; }
serves() { echo 'web: exec python3 -m http.server $PORT' >"$1/Procfile"; }
quick=(--min-uptime 1s --stop-timeout 1s)

cluster_init one --region SIN
start_member one --host --host-cores 8
use_edges regions,launch,run,read,destroy,exec,watch,admin one
stand_in_postgres
cd "$tmp" || exit
mkdir api 'my shop' stack
echo 'web: sh -c "exit 7"' | tee api/Procfile >'my shop/Procfile'

step "the printed command has the options, and no value"
expect_exit 0 flyrpc apps create shop
expect_exit 1 flyrpc deploy 'my shop' --name shop --private --volume uploads:/srv --secr KEY=hunter2 --env=color=teal \
    --health-cmd 'test -n hunter2' --token "$FLYRPC_TOKEN" "${quick[@]}"
expect_text "$err" "export KEY color FLYRPC_TOKEN, then fill in each ***"
for value in hunter2 teal "${FLYRPC_TOKEN:20:40}"; do refuse_text "$err" "$value"; done
again=$(tail -n 1 "$err")

step "the app is reported with its failure"
in_terminal apps
expect_text "$out" failed
expect_exit 0 flyrpc apps
expect_text "$out" "has not deployed it yet"
expect_text "$err" "exited with code 7"
expect_exit 1 flyrpc domains add shop shop.test --no-https
expect_text "$err" "shop has no release yet"
in_terminal "history shop"
refuse_text "$out" ...

step "that command makes the app as it was meant"
serves 'my shop'
KEY=hunter2 color=teal expect_exit 0 bash -c "${again/\*\*\*/word}"
refuse_text "$err" "the failed deploy"
expect_exit 0 flyrpc apps settings shop --json
expect_json 'from_entries | [.private, .volume, .secret] == ["on", "uploads:/srv", "KEY"]'
expect_exit 64 flyrpc scale show -a shop
expect_text "$err" "flyrpc apps settings"
expect_exit 64 flyrpc ps
expect_text "$err" "'flyrpc apps' lists"
expect_exit 1 flyrpc cp api/Procfile shop:/app/
expect_exit 0 flyrpc cp api/Procfile "shop:$(sed -n 's/.*writable copy is //p' "$err")"

step "each retry keeps --private, until it is unset"
expect_exit 1 flyrpc deploy api --private -- sh -c 'exit 7' --password swordfish https://me:marlin@example.test/ \
    'https://example.test/?v=1&sig=tuna'
[[ $(tail -n 1 "$err") = *--private*--password* ]] || fail "the command is incomplete"
[[ ! $(tail -n 1 "$err") =~ swordfish|marlin|tuna ]] || fail "the command has a password"
expect_exit 1 flyrpc deploy api --timeout 10s "${quick[@]}" -- sleep 1000
expect_text "$err" "keeping --private of the failed deploy"
expect_text "$err" "--health-start-period 5m in place of --timeout"
serves api
expect_exit 0 flyrpc deploy api --plan
expect_text "$out" "--private of the failed deploy"
echo 'private = false' >api/flylight.toml
expect_exit 64 flyrpc deploy api
expect_text "$err" "the failed deploy of api was private"
rm api/flylight.toml
expect_exit 0 flyrpc deploy api --plan --unset private
refuse_text "$out" "the failed deploy"
refuse_text "$err" "the failed deploy"
expect_exit 0 flyrpc deploy api --worker "${quick[@]}" -- sleep infinity
expect_exit 0 flyrpc deploy api --unset worker --unset command --health-start-period 5m
refuse_text "$err" "the failed deploy"
expect_exit 0 flyrpc apps settings api --json
expect_json 'from_entries.private == "on"'

step "so does a retry after a refusal, which otherwise leaves no record"
flyrpc deploy api --name huge --cores 64 2>"$err" && fail "the host has room"
expect_exit 0 flyrpc apps --all
refuse_text "$out" huge
flyrpc deploy api --name huge --cores 64 --private 2>"$err" && fail "the host has room"
expect_text "$err" "--cores 64 --private"
expect_exit 0 flyrpc deploy api --name huge --plan
expect_text "$out" "--private of the failed deploy"

step "so does a retry after an interruption while the image is fetched"
expect_exit 130 python3 -c '
import signal, socket, subprocess, sys
registry = socket.create_server(("127.0.0.1", 0))
image = "127.0.0.1:%d/silent:1" % registry.getsockname()[1]
deploy = subprocess.Popen(["flyrpc", "deploy", "--image", image, "--name", "cut", "--private"])
connection, _ = registry.accept()
deploy.send_signal(signal.SIGINT)
registry.close()
connection.close()
sys.exit(deploy.wait())'
expect_exit 0 flyrpc deploy api --name cut --plan
expect_text "$out" "--private of the failed deploy"

step "so does a project that loses a file with a loopback port"
project() {
    printf 'services:\n'
    printf '  %s: {image: "%s", entrypoint: %s, ports: [%s], stop_grace_period: 1s, restart: always}\n' \
        db "$image" "$1" "\"$2\"" mailer "$image" "$1" ''
}
project '[sh, -c, "exit 7"]' 127.0.0.1:18053:53/udp >stack/closed.yaml
project '[sleep, "1000"]' 18053:53/udp >stack/compose.yaml
expect_exit 1 flyrpc deploy stack --file stack/closed.yaml --timeout 20s
expect_exit 64 flyrpc deploy stack --min-uptime 1s
expect_text "$err" "the failed deploy kept the service db private or on 127.0.0.1"
refuse_text "$err" "kept the service mailer"
expect_exit 0 flyrpc deploy stack --min-uptime 1s --unset private

step "a mounted directory loses its git-ignored .env only after the owner has chosen"
mkdir stack/www
echo A=1 | tee stack/www/.env >stack/www/page
git -C stack init -q
sed -i 's|^  mailer: {|&volumes: ["./www:/www:ro"], |' stack/compose.yaml
sed '/^  mailer: /{p;s/mailer/added/}' stack/compose.yaml >stack/more.yaml
for file in compose.yaml more.yaml; do
    expect_exit 64 flyrpc deploy stack --min-uptime 1s --file "stack/$file"
    expect_text "$err" "may need ./www/.env"
done
echo .env >stack/www/.flylightignore
expect_exit 0 flyrpc deploy stack --min-uptime 1s
expect_exit 0 flyrpc exec stack/mailer -- sh -c '[ -e /www/page ] && [ ! -e /www/.env ]'
for words in stats "stats stack"; do
    in_terminal "$words"
    expect_text "$out" mailer
    expect_text "$out" CORES
done

step "no hint destroys the database of a created app"
expect_exit 0 flyrpc databases add postgres --to shop --image "$image"
expect_exit 0 flyrpc apps create store
expect_exit 0 flyrpc databases add postgres --to store --name shop-postgres
expect_exit 0 flyrpc apps destroy shop
expect_text "$err" "store uses it"
refuse_text "$err" "apps destroy shop-postgres"
expect_exit 0 flyrpc apps destroy store
expect_text "$err" "apps destroy shop-postgres"
