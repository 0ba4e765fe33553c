#!/bin/bash
# A host of 0.14.0 and its backup open whole: routed apps, a database, remembered sources, credentials, the routes of
# domains, the audience, a heartbeat, and each kind of entry in the trash.
# Labels: slow no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/archives.sh"
release=0.14.0
needs_hosts
needs restic git

apps='sort_by(.name)[] | [.name, .owner, .network, .private, .public, (.protection | [.interval_ms, .failover_s]),
    (.schedules | map(.name)), (.published | map([.port, .target, .process, .audience])),
    (.processes | map([.name, .count, .network, .volumes]))] | tojson'
addresses='sort_by(.name)[] | [.name, .port, .processes[].private_address] | tojson'
volumes='sort_by(.name)[] | "\(.name) \(.user) \(if .thin then "thin" else .size_bytes end) \(.apps)"'
domains='sort_by(.name)[] | [.name, .owner, .dashboard, .state,
    (.routes | map([.path, .service, .port, .redirect, .user]) | sort)] | tojson'
credentials='sort_by(.target)[] | [.target, .kind, .owner, .user, .stored_at, .verified, .public_key,
    .host_key_fingerprint] | tojson'

address() { json ".[] | select(.process == \"$2\").private_address" ps "$1"; } # address APP PROCESS
entry() { stored 'trash list' ".[] | select(.kind == \"$1\" and (.name | test(\"${2:-}\"))).id"; } # entry KIND [NAME]
from_afar() {
    curl -s -m 10 --interface 203.0.113.9 "http://10.74.0.1:$(stored apps ".[] | select(.name == \"$1\").port")$2"
}

redeploy() { # redeploy APP [EDITS] - from the source that its release remembers
    expect_exit 0 http GET "/v1/apps/$1/source"
    expect_exit 0 http POST '/v1/apps?wait=2m' "$(json_get "{name: \"$1\", source_version: .version} +
        if .kind == \"image\" then {image} else {edits: ${2:-null}} end")"
    expect_json .result.release
}

content() { # what the host's apps serve, on the host itself and after a restore
    same apps "$apps"
    same 'volume list' "$volumes"
    admin same 'domains list' "$domains"
    same 'credentials list' "$credentials"
    is "shop" "hush late" pages shop /env/WORD /uploads/note
    is "its copy" "hush copy" pages shop-test /env/WORD /uploads/note
    is "stack" "two sesame kept 2 after" \
        pages stack /env/TITLE /run/secrets/pass /data/kept /via/db:80/{version,var/db/note}
    is "its volume" "$numbers" checksum stack /via/db:80/var/db/rows
    is "its search domain" 1 eval 'get stack /via/db:80/etc/resolv.conf | grep -c "^search.* example.net"'
    is "a service is called from its neighbour's address" "$(address stack web)" get stack /via/db:80/caller
    is "the database is called from shop's address" "$(address shop web)" get shop /via/shop-postgres:5432/caller
    is "the database's rows" "$numbers" checksum shop /via/shop-postgres:5432/var/lib/postgresql/data/rows
    is "its URL in shop" "$(stored url .)" get shop /env/DATABASE_URL
    is "its password" "$(stored url 'split("[:@]"; "")[2]')" get shop /via/shop-postgres:5432/env/POSTGRES_PASSWORD
    is "the copy has no link" "" get shop-test /via/shop-postgres:5432/version -f
    is "the domain" late https shop.example.org /uploads/note
    is "its path to another app" db https shop.example.org /env/ROLE
    is "its password" after https shop.example.org /var/db/note -u ada:watchword
    is "no password" 401 http_status https shop.example.org /var/db/note
    is "a wrong password" 401 http_status https shop.example.org /var/db/note -u ada:wrong
    is "the redirect" "308 https://shop.example.org/a?b" https www.example.org '/a?b' -o /dev/null -w \
        '%{http_code} %{redirect_url}'
    is "the dashboard's domain" 401 http_status https dash.example.org /v1/apps
    is "the port on 127.0.0.1" db at "$edge" curl -sS -m 10 http://127.0.0.1:8081/env/ROLE
    is "that port from the LAN" 7 exit_code curl -s -m 10 "http://10.74.0.$edge:8081/"
    http POST '/v1/apps/plan?wait=1m' "{\"name\": \"site\", \"source\": \"https://$registry/private/site.git\"}" \
        >/dev/null
    is "the token for git" 1 grep -cm 1 '^/private/site.git/.* git:candle$' /run/requests
}

redeploys() { # the tag of tool's image moves, and only the stored login can pull it
    cp outside/v2/serve/manifests/{2,latest}
    is "tool" 1 pages tool /version
    redeploy tool
    is "tool from its source" 2 pages tool /version
    redeploy stack '{".env": "TITLE=edited\nTAG=2\n"}'
    is "stack from its source" "edited sesame kept" pages stack /env/TITLE /run/secrets/pass /data/kept
}

host() { # All is asked as ada, by her stored context.
    unpack host
    serve_images
    start_host 1
    is "the apps" "shop running, shop-postgres running, shop-test running, stack running, tool running" states
    same apps "$addresses"
    same 'ps shop' '.[] | "\(.id) \(.private_address)"'
    same 'trash list' 'sort_by(.id)[] | "\(.id) \(.kind) \(.name) \(.user) \(.evicted_at)"'
    content
    is "the heartbeat" 1 grep -cm 1 '^/beat/abc' /run/requests
    is "the audience" 'lan ["shop"]' admin json '"\(.automatic_ports) \(.public_apps | map(sub(".*/"; "")))"' audience
    # a client outside the LAN
    ip addr add 203.0.113.9/32 dev lan && ip -n host1 route add 203.0.113.9 dev eth0 || fail "cannot add the address"
    is "a public app from afar" hush from_afar shop /env/WORD
    is "another app from afar" "" from_afar tool /version
    is "that app from the LAN" 1 curl -sS -m 10 \
        "http://10.74.0.1:$(stored apps '.[] | select(.name == "tool").port')/version"

    step "work goes on"
    does trash restore "$(entry files)"
    is "the file from the trash" dropped pages stack /data/dropped
    does rollback stack --with-data
    is "stack before its upgrade" "one 1 before" pages stack /env/TITLE /via/db:80/{version,var/db/note}
    is "its volume then" "$numbers" checksum stack /via/db:80/var/db/rows
    does trash restore "$(entry app)"
    is "the app from the trash" "ghost dusty" pages gone /env/WORD /attic/note
    is "its volume" "$numbers" checksum gone /attic/numbers
    is "its collaborator" dusty holder bob fly exec gone -- cat /attic/note
    is "its snapshot" 1 json '.[] | select(.name == "attic").snapshots[].number' volume list
    does trash restore "$(entry database)" --name notes
    is "the database from the trash" "$numbers" eval 'in_volume notes notes.sqlite3 | tail -c +17 | cksum'
    does trash restore "$(entry snapshot uploads)" --name earlier
    is "the snapshot from the trash" early in_volume earlier note
    redeploys
    is "the database is known as one" "$(stored url .)" fly add postgres --name shop-postgres --print-url
    echo new >home/shop/version
    does deploy home/shop --name shop-test
    is "the copy after a deploy" "new copy" pages shop-test /app/version /uploads/note
    same apps "map(select(.name != \"gone\")) | $apps"
    same apps "map(select(.name != \"gone\")) | $addresses"
}

restore() { # onto an empty node of another name and address, with only the repository and its password
    recall host
    edge=2
    serve_images
    extract repository
    extract host home/{password,.config/flylight}
    export RESTIC_PASSWORD_FILE=/srv/home/password
    does backup keys /srv/repository /srv/keys
    init_host 2 --keys /srv/keys
    sed -i s/10.74.0.1:/10.74.0.2:/ home/.config/flylight/contexts/keep.json
    start_host 2
    is "ada's old login" SIN json '.[].region' machines
    admin does backup restore /srv/repository
    content
    admin does backup restore /srv/repository --app stack --as rehearsal
    is "a copy, which lacks the password" true json .stopped apps show rehearsal
    does start rehearsal
    is "a copy from the backup" "two after" pages rehearsal /env/TITLE /via/db:80/var/db/note
    redeploys
}

run_parts host restore -- "$@"
