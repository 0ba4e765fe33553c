#!/bin/bash
# pictures.sh [SECONDS] - replaces the pictures in docs/img. It needs root, and is no test.
#
#   tests/runner/isolate tests/e2e/lib/web/pictures.sh
#
# Install the font Inter first.
# Four apps get requests for SECONDS (default: 720), which fills the charts. One release of `photos` fails, and another
# answers with errors and is rolled back. The machine has another name here, so no picture shows the real one.
# shellcheck disable=SC2154
if [ -z "${FLY_OWN_NAME:-}" ]; then
    FLY_OWN_NAME=1 exec unshare --uts bash -c 'hostname oak && exec bash "$@"' bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"
seconds=${1:-720}

has_hosts() { flyrpc machines --json 2>/dev/null | jq -e 'map(select(.programs)) | length == 3' >/dev/null; }
# commit APP SUBJECT
commit() {
    echo "$2" >>"$tmp/$1/CHANGES"
    git -C "$tmp/$1" add .
    git -C "$tmp/$1" -c user.name=ada -c user.email=ada@example.org commit -qm "$2"
}

step "three hosts, and empty files in place of a release"
version=$(flynode version | cut -d' ' -f2)
mkdir -m 755 "$tmp/release"
(umask 022 && cd "$tmp/release" && files=(flyrpc-linux-{amd64,arm64} flylight_"$version"_{amd64,arm64}.deb) &&
    truncate -s 12MB "${files[@]}" && sha256sum "${files[@]}" >SHA256SUMS)
export DASH_URL=http://127.0.0.1:7403 PICTURES=${PICTURES:-$root/docs/img}
cluster_init oak --region FRA --roles-for-join peer,admit
start_member oak --host --host-cores 8 --vm-ports "$vm_ports" --http "${DASH_URL#http://}" --names 127.0.0.1:7480 \
    --release-dir "$tmp/release"
for name in elm ash; do
    take_vm_ports
    cluster_join "$name" --roles peer,admit --region FRA
    start_member "$name" --host --host-cores 4 --vm-ports "$vm_ports"
done
use_edges regions,launch,run,read,destroy,exec,watch,admin oak
export DASH_TOKEN=$FLYRPC_TOKEN
wait_for 60 "the hosts" has_hosts

step "apps, one of them with a volume and a backup"
for app in photos recipes weather wiki; do
    git init -q -b main "$tmp/$app"
    cat >"$tmp/$app/app.py" <<'PY'
import http.server, os, random, time
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        ms = 4 + random.expovariate(1 / 12)
        time.sleep(ms / 1000)
        status = 500 if self.path.startswith("/thumb/") and os.environ.get("THUMB_DIR") == "/data/thumb" else 200
        self.send_response(status)
        self.end_headers()
        print(f"GET {self.path} {status} in {ms:.0f} ms", flush=True)
    def log_message(self, *_): pass
http.server.ThreadingHTTPServer(("", int(os.environ["PORT"])), Handler).serve_forever()
PY
    commit "$app" "List the albums by year"
    expect_exit 0 flyrpc deploy "$tmp/$app" --memory 256MB --cores 0.5
done
mkdir "$tmp/photos-db"
cp "$tmp/photos/app.py" "$tmp/photos-db"
expect_exit 0 flyrpc deploy "$tmp/photos-db" --private --memory 512MB --cores 1 --volume albums:/data:200MB
expect_exit 0 flyrpc apps set photos --link photos-db --count 2
expect_exit 0 python3 "$root/tests/e2e/lib/quick_repository.py" "$tmp/backups" staple
RESTIC_PASSWORD=staple expect_exit 0 flyrpc backup setup "$tmp/backups"
expect_exit 0 flyrpc backup now

step "requests and releases"
python3 - <<'PY' &
import http.client, math, random, time
while True:
    time.sleep(random.expovariate(5 + 2 * math.sin(time.time() / 40)))
    app = random.choices(["photos", "recipes", "weather", "wiki"], [12, 3, 1, 4])[0]
    path = random.choice(["/", "/albums/2026", "/albums/2025", f"/thumb/{random.getrandbits(16):04x}.webp"])
    connection = http.client.HTTPConnection("127.0.0.1", 7480)
    connection.request("GET", path, headers={"Host": f"{app}.localhost"})
    connection.getresponse().close()
PY
visitors=$!
sleep $((seconds * 3 / 10))
commit photos "Share albums by link"
expect_exit 0 flyrpc deploy "$tmp/photos"
sleep $((seconds * 2 / 10))
sed -i '1i import exif' "$tmp/photos/app.py"
commit photos "Show where a photo was taken"
expect_exit 1 flyrpc deploy "$tmp/photos"
sed -i 1d "$tmp/photos/app.py"
commit photos "Cache thumbnails"
expect_exit 0 flyrpc deploy "$tmp/photos" --env THUMB_DIR=/data/thumb
sleep $((seconds / 20))
expect_exit 0 flyrpc rollback photos
sleep $((seconds * 9 / 20))

step "in the browser"
browse pictures 600
kill "$visitors"
for app in photos photos-db recipes weather wiki; do expect_exit 0 flyrpc apps destroy "$app" --purge; done
for name in ash elm oak; do stop_node "$name"; done
