#!/bin/bash
# A host of 0.13.0 and its backup open whole: a directory's app, a Compose project, a sleeping and a private app, with
# their secrets, volumes, ports, domains, schedule and metrics.
# Labels: slow no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/archives.sh"
release=0.13.0
needs_hosts
needs restic

apps='sort_by(.name)[] | [.name, .owner, .region, .failover, .private, .collaborators,
    (.schedules | map([.name, .times])), (.published | map([.port, .target, .protocol, .process])),
    (.processes | map([.name, .count, .web, .sleep_ms, .volumes]))] | tojson'
ports='sort_by(.name)[] | "\(.name) \(.release) \(.port)"'
volumes='sort_by(.name)[] | "\(.name) \(.user) \(if .thin then "thin" else .size_bytes end)"'
domains='sort_by(.name)[] | "\(.name) \(.app) \(.owner) \(.method) \(.state) \(.certificate.sha256)"'

udp() { exec 3<>"/dev/udp/10.74.0.$edge/$1"; echo echo >&3; timeout 3 head -n 1 <&3; }
attributes() {
    fly volume export "$1" | tar -tv --numeric-owner | awk -v f="$2" '{ sub(/^\.\//, "", $6) } $6 == f { print $1, $2 }'
}
swept() { fly logs shop | grep -o 'swept [a-z]* [a-z]*' | tail -n 1; }

content() { # what the host's apps serve, on the host itself and after a restore
    same apps "$apps"
    same 'volume list' "$volumes"
    same 'domains list' "$domains"
    is "shop, with its variables and secret" "two plain blue hush" pages shop /app/version /env/{FILE,COLOUR,WORD}
    is "secrets" WORD json '.[]' secrets list shop
    is "variables" "COLOUR=blue" json '.[] | select(.persistent) | "\(.name)=\(.value)"' env list shop
    is "shop's volume" late pages shop /uploads/note
    is "a large file on it" "$numbers" checksum shop /uploads/numbers
    is "shop's other process, and its link" "two gold" pages shop /via/helper/app/version /via/vault/env/WORD
    is "the private app has no name" 404 http_status get vault /
    is "shop's TCP port" two at_port 7001 /app/version
    is "stack's TCP port" written at_port 8081 /data/written
    is "shop's UDP port" echo udp 7002
    is "stack's UDP port" echo udp 8053
    is "the own certificate" two https shop.example.org /app/version --cacert home/ca.pem
    is "the domain without HTTPS" two curl -sS -m 10 -H 'Host: shop.home.arpa' "http://10.74.0.$edge/app/version"
    is "stack's settings and secrets" "two opal second sesame" \
        pages stack /env/{TITLE,KEY} /etc/site.conf /run/secrets/pass
    is "./data" "brought overwritten written below below" pages stack /data/{brought,changed,written,deep/file,link}
    is "a large file in ./data" "$numbers" checksum stack /data/numbers
    is "owners in ./data" "-rw-rw-r-- 33/33" attributes \
        "$(jq -r '."volume list"[].name | select(test("data"))' "$said")" deep/file
    is "the named volume" "$numbers" checksum stack /via/db/var/db/rows
    is "its seed, by an alias" seeded pages stack /via/store/var/db/seed
    is "owners in the named volume" "-rw-r----- 1000/1000" attributes stack_db rows
    is "the app that slept" "dream feather" pages nap /env/WORD /pillow/note
    is "the schedule" "flylight.cron.ada.shop sweep 0 3 1 1 *" json '.[] | "\(.queue) \(.plan) \(.times)"' work cron
    does work put flylight.cron.ada.shop --data sweep
    is "the scheduled command" "swept two hush" swept
    is "the job" "pending 5" json '.[] | "\(.status) \(.size)"' work list mail
    is "the quota" 40 json '.[] | select(.subject == "ada").vms_max' quota list
    is "the collaborator" two holder bob fly exec shop -- cat /app/version
    run holder eve fly exec shop -- true
    [ "$code" -ne 0 ] || fail "another user may enter shop"
}

rolls_back() { # secrets, variables of `env set` and data stay
    does rollback shop
    is "shop's release before" "one blue hush late" pages shop /app/version /env/{COLOUR,WORD} /uploads/note
    does rollback stack
    is "stack's release before" "one opal first written" pages stack /env/{TITLE,KEY} /etc/site.conf /data/written
}

requests() { # HOURS - shop's requests from then until two hours ago
    local now
    now=$(date +%s)
    json '[.apps[0].points[]?.requests // 0 | tonumber] | add' rpc call fly.v1.AppMetrics/Read \
        "{\"apps\": [{\"name\": \"shop\"}], \"fromMs\": $((now - $1 * 3600))000, \"toMs\": $((now - 7200))000}"
}

host() { # All is asked as ada, by her stored context. No registry runs until the last deploy.
    unpack host $((3 * 3600))
    extract repository
    start_host 1
    home/serve 9099 >/run/webhook &
    is "the apps" "nap sleeping, shop running, stack running, vault running" states
    same apps "$ports"
    for app in shop stack; do
        same "releases $app" '.[] | "\(.release) \(.deployed_at)"'
    done
    is "the stable port" two at_port "$(jq '.apps[] | select(.name == "shop").port' "$said")" /app/version
    content
    is "what came after the backup" later pages shop /uploads/after-backup
    for hours in 5 72; do
        is "the metrics of $hours hours" "$(jq '[.metrics.apps[0].points[].requests // 0 | tonumber] | add' "$said")" \
            requests $hours
    done
    admin same 'notify show' '"\(.origin) \(.by)"'
    admin does notify test
    is "the webhook" 1 grep -cm 1 '/hooks/abc {' /run/webhook
    admin same 'backup status' \
        '[.enabled, (.settings | .repository, .node, .interval_s, (.keep | .last, .daily, .weekly, .monthly))] | tojson'
    admin same 'backup list' \
        '.[] | select(.time < "2026-12-30") | "\(.id) \(.time) \(.apps) \(.volumes) \(.complete) \(.this_cluster)"'

    step "work goes on"
    rolls_back
    home/serve 5000 /srv/home/registry &
    echo edited >home/stack/data/brought
    rm home/stack/data/dropped
    echo three >home/shop/version
    does deploy home/stack
    is "./data after a deploy" "two edited overwritten written" pages stack /env/TITLE /data/{brought,changed,written}
    is "a file that left ./data" 404 http_status get stack /data/dropped
    is "the named volume after a deploy" "$numbers" checksum stack /via/db/var/db/rows
    does deploy home/shop
    is "shop after a deploy" "three blue hush late" pages shop /app/version /env/{COLOUR,WORD} /uploads/note
    same apps "$apps"
    same 'volume list' "$volumes"
    does stop shop --wait
    does volume restore uploads 1
    does start shop
    is "the snapshot" early pages shop /uploads/note
    is "nap sleeps again" sleeping json '.[] | select(.name == "nap").state' apps
}

restore() { # onto an empty node of another name and address, with only the repository and its password
    recall host
    edge=2
    extract repository
    extract host home/{password,ca.pem,bob.token,eve.token,.config/flylight}
    export RESTIC_PASSWORD_FILE=/srv/home/password
    does backup keys /srv/repository /srv/keys
    init_host 2 --keys /srv/keys
    sed -i s/10.74.0.1:/10.74.0.2:/ home/.config/flylight/contexts/keep.json
    start_host 2
    is "ada's old login" SIN json '.[].region' machines
    admin does backup restore /srv/repository
    content
    is "what came after the backup" 404 http_status get shop /uploads/after-backup
    rolls_back
}

run_parts host restore -- "$@"
