#!/bin/bash
# The webhook hears of each kind of problem once, and of each recovery once. Meanwhile the webhook refuses requests for
# a while, and the node that notifies loses power. Three hosts with default settings; about five minutes.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
command -v restic >/dev/null || { echo "$script: skipped: needs restic"; exit 77; }
call_s=$((6 * call_s))

# heard EVENT STATUS - prints how many such events the webhook has accepted
heard() { jq -s --arg e "$1" --arg s "$2" 'map(select(.event == $e and .status == $s)) | length' "$tmp/events"; }
has_heard() { [ "$(heard "$1" "$2")" -gt 0 ]; }
all_delivered() { fly notify show --json >"$out" && jq -e "(.alerts | all(.delivered)) and ($1)" "$out" >/dev/null; }

# certificate NAME FIRST-DAY LAST-DAY - for shop.example.org
certificate() {
    (
        mkdir "$tmp/$1" && cd "$tmp/$1" && umask 077 && touch index &&
            printf '[ca]\ndefault_ca=c\n[c]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\ndefault_md=sha256
policy=p\ncopy_extensions=copy\n[p]\ncommonName=supplied\n' >conf &&
            openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=shop -keyout key -out csr \
                -addext subjectAltName=DNS:shop.example.org &&
            openssl ca -batch -notext -selfsign -config conf -keyfile key -in csr -out crt \
                -startdate "$(date -ud "$2" +%Y%m%d%H%M%SZ)" -enddate "$(date -ud "$3" +%Y%m%d%H%M%SZ)"
    ) >"$out" 2>"$err" || fail "cannot make a certificate"
    expect_exit 0 fly domains add shop shop.example.org --cert "$tmp/$1/crt" --key "$tmp/$1/key"
}

step "three hosts, an app with a volume, backups, and a webhook"
app_hosts_up 3
expect_exit 77 fly notify show
expect_exit 0 at 1 flyrpc invite root --scope regions,launch,run,read,destroy,watch,exec,admin
expect_exit 0 fly login "$(cat "$out")"
mkdir "$tmp/shop"
echo 'touch /stock/ok; exec python3 -m http.server -d /stock 8080' >"$tmp/shop/run.sh"
expect_exit 0 fly deploy "$tmp/shop" --port 8080 --health /ok --volume stock:/stock:200MB -- sh run.sh
expect_exit 0 at "$laptop" env RESTIC_PASSWORD=secret flyrpc backup setup "$tmp/repository"
expect_exit 0 fly backup now
: >"$tmp/events"
nsenter --net="/run/netns/$(space "$laptop")" python3 -c 'import http.server, os, sys
class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        refuses = os.path.exists(sys.argv[1] + "/refuse") or self.path != "/hunter2"
        with open(sys.argv[1] + ("/refused" if refuses else "/events"), "ab") as file:
            file.write(body + b"\n")
        self.send_response(503 if refuses else 204)
        self.end_headers()
http.server.HTTPServer(("", 9000), Hook).serve_forever()' "$tmp" >"$tmp/hook.log" 2>&1 </dev/null &
disown
expect_exit 64 fly notify set "file://$tmp/events"
expect_exit 0 fly notify set "http://10.74.0.$laptop:9000/hunter2" --json
expect_json ".origin == \"http://10.74.0.$laptop:9000\""
wait_for 60 "the webhook" at "$laptop" curl -s -o /dev/null http://127.0.0.1:9000/
expect_exit 0 fly notify test
touch "$tmp/refuse"
expect_exit 1 fly notify test
expect_text "$out" "HTTP status 503"

step "four problems begin while the webhook refuses requests"
expect_exit 0 fly exec shop -- sh -c 'dd if=/dev/urandom of=/stock/large bs=1M 2>/dev/null; sync; rm /stock/ok'
mv "$tmp/repository" "$tmp/elsewhere"
run fly backup now
certificate old '80 days ago' '3 days'
wait_for 180 "a refused alert" grep -q '"firing","key":"[a-z]*:' "$tmp/refused"
rm "$tmp/refuse"
for event in app_down backup_failed disk_low certificate_expiring; do
    wait_for 180 "$event" has_heard "$event" firing
done
# shellcheck disable=SC2016
expect_exit 0 jq -se --slurpfile refused "$tmp/refused" \
    '($refused | map(select(.event != "test").id)) - map(.id) == []' "$tmp/events"

step "the notifier loses power, and another node reports that"
wait_for 60 "all deliveries" all_delivered true
notifier=$(json_get .last.node)
power_off "${notifier#host}"
wait_for 180 "the dead host" has_heard host_down firing

step "the host stays down for nodes that have restarted, and so no longer list it"
wait_for 60 "all deliveries" all_delivered true
mapfile -t others < <(seq 3 | grep -vx "${notifier#host}")
for i in "${others[@]}"; do kill -KILL "${node_pid[h$i]}"; done
for i in "${others[@]}"; do start_host "$i"; done
wait_for 60 "the restarted nodes" all_delivered true
certificate new '1 day ago' '80 days'
wait_for 180 "the new certificate" has_heard certificate_expiring resolved
wait_for 60 "all deliveries" all_delivered true
expect_equal "$(heard host_down resolved)" 0 "the recoveries of a dead host"
power_on "${notifier#host}"

step "everything recovers"
repairs() { fly exec shop -- sh -c 'rm -f /stock/large; sync; touch /stock/ok' >"$out" 2>"$err" </dev/null; }
wait_for 120 "the app's replica" repairs
mv "$tmp/elsewhere" "$tmp/repository"
backs_up() { fly backup now >"$out" 2>"$err" </dev/null; }
wait_for 120 "a backup" backs_up
wait_for 240 "all recoveries" all_delivered '.alerts == []'
for event in app_down host_down backup_failed disk_low certificate_expiring; do
    expect_equal "$(heard "$event" firing) $(heard "$event" resolved)" "1 1" "the events of the kind $event"
done
for i in 1 2 3; do refuse_text "$tmp/h$i/log" hunter2; done
expect_exit 0 fly notify off --json
expect_json '.origin == null'
