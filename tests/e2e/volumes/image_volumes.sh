#!/bin/bash
# An image needs no options: its VOLUME paths persist, its volumes grow, and its memory limit is the host's.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/database_images.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/dash.sh"
needs umoci

call_s=$((10 * call_s))
image=$tmp/store.tar
deploy() { expect_exit 0 flyrpc deploy "$image" --worker --stop-signal KILL --json --name "$@"; }
# says APP SCRIPT TEXT
says() {
    expect_exit 0 flyrpc exec "$1" -- sh -c "$2"
    expect_equal "$(cat "$out")" "$3" "the output of '$2'"
}
process_is() {
    expect_exit 0 flyrpc rpc call --json fly.v1.Apps/Get "{\"name\": \"$1\"}"
    expect_json ".status.app.current.processes[0] | $2"
}

free_port
dash_url=http://127.0.0.1:$port
start_node one --host --region SIN --http "127.0.0.1:$port"
use one regions,launch,run,read,destroy,exec,watch
has_host() { flyrpc machines --json 2>/dev/null </dev/null | jq -e 'any(.programs)' >/dev/null; }
wait_for 60 "the host" has_host
host_memory=$(flyrpc machines --json </dev/null | jq 'map(select(.programs))[0].memory_bytes')
base_tree "$image.root" /bin/sleep
echo seed >"$image.root/data/seed"
pack_image "$image" --config.cmd sleep --config.cmd 100000 --config.volume /data/ --config.volume /tmp

step "a new app keeps the data in its image's VOLUME"
deploy store
expect_text "$err" "the image keeps data in /data, so volume 'store-data-"
says store 'echo order >/data/orders; cat /data/seed' seed
process_is store '(.volumes | length) == 1 and (.memoryBytes | tonumber) == '"$host_memory"
deploy store
expect_json '.started == 0 and .release == 1'
expect_exit 0 flyrpc env set store TZ=UTC
refuse_text "$err" temporary
says store 'cat /data/orders' order

step "scaling up succeeds, and scaling down brings the data back"
expect_exit 0 flyrpc scale store 2
expect_text "$err" "/data is temporary"
says store 'test -e /data/orders || echo none' none
deploy store
expect_json '.started == 0'
expect_exit 0 flyrpc scale store 1
says store 'cat /data/orders' order

step "the HTTP API does the same"
dash_s=$call_s
dash POST '/v1/apps/store/scale?wait=5m' -H 'Content-Type: application/json' -d '{"copies": 2}'
http_is 200
expect_json 'any(.said[]; contains("/data is temporary"))'
expect_exit 0 flyrpc rpc call --json fly.v1.Apps/Get '{"name": "store"}'
process=$(json_get '.status.app.current.processes[0].name')
dash POST '/v1/apps/store/scale?wait=5m' -H 'Content-Type: application/json' \
    -d "{\"processes\": {\"other\": 1, \"$process\": 1}}"
http_is 422
expect_text "$out" "the count of $process mounts or unmounts a volume"
dash POST '/v1/apps/store/scale?wait=5m' -H 'Content-Type: application/json' -d '{"copies": 1}'
http_is 200
says store 'cat /data/orders' order

step "an app that began without the volume keeps its mounts, and is told"
deploy many --count 2
expect_text "$err" "/data is temporary"
deploy many --count 1
expect_text "$err" "/data is temporary"
deploy many --plan
expect_text "$err" "/data is temporary"
expect_exit 0 flyrpc env set many TZ=UTC
expect_text "$err" "/data is temporary"
process_is many '.volumes // [] == []'

step "a volume without a size is thin"
deploy many --volume own:/data
refuse_text "$err" temporary
says many 'echo own >/data/file; cat /data/file' own
expect_exit 0 flyrpc volume list --json
[ ! -w /sys/dev/block ] || expect_json 'length == 2 and all(.thin)'
deploy many --volume own:/data:2GB
[ ! -w /sys/dev/block ] || expect_text "$err" "stays thin"
says many 'cat /data/file' own

step "a later image's further VOLUME gets a volume too, and an unmounted one does not return"
rm -r "$image.oci"
mkdir -m 777 "$image.root/uploads"
pack_image "$image" --config.cmd sleep --config.cmd 100000 --config.volume /data --config.volume /uploads
deploy store
expect_text "$err" "the image keeps data in /uploads, so volume 'store-uploads-"
says store 'echo photo >/uploads/file; cat /data/orders' order
expect_exit 0 flyrpc env set store TZ=GMT
says store 'cat /uploads/file' photo
deploy store --unmount /uploads
deploy store
process_is store '(.volumes | length) == 1'

step "an app that is deployed again is told that it has the earlier data"
expect_exit 0 flyrpc apps destroy store
deploy store
expect_text "$err" "starts with the earlier data in /data"
for app in store many; do expect_exit 0 flyrpc apps destroy "$app"; done
wait_for 60 "all VMs to end" nothing_left one
stop_node one
