#!/bin/bash
# A host of 0.15.0 and its backup open whole: kept directories, what collaborators added, links to another user's app,
# time zones and further routes of domains. So does a node whose clock was wrong.
# Labels: slow no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/archives.sh"
release=0.15.0
needs_hosts
needs restic

apps='sort_by(.name)[] | [.name, .owner, .collaborators, .time_zone, .databases, .database_of, .database_users,
    (.protection | [.interval_ms, .failover_s, .max_loss_ms]), (.published | map([.port, .target, .process]) | sort),
    (.processes | map([.name, .network, .machine, .sticky, .volumes]))] | tojson'
domains='sort_by(.name)[] | [.name, .owner, .method,
    (.routes | map([.path, .port, .user, .stripped_prefix, .exempt_paths]) | sort)] | tojson'
entrances='.audiences | map(select(.added_by or .kind == "link") | [.kind, .address, .owner, .added_by]) | sort[] |
    tojson'

rows() { checksum "$1" "/via/$1-postgres:5432/var/lib/postgresql/data/rows"; }

content() { # what the host's apps serve, on the host itself and after a restore
    same apps "$apps"
    admin same 'domains list' "$domains"
    same 'apps show shop' "$entrances"
    is "the kept directory and the linked file" "kept ada" pages wiki $cwd/pages/home $cwd/users.json
    is "the name of shop, which has a password" 403 http_status get shop /app/serve
    does apps set shop --public
    is "shop" photo pages shop /uploads/note
    is "its database" "$numbers" rows shop
    is "its URL" "$(stored url .)" get shop /env/DATABASE_URL
    is "its sticky cookie" 1 eval 'get shop /app/name -i | grep -ci "^set-cookie"'
    is "its schedule at 03:00 in Berlin" 1 eval 'fly work cron --json | grep -c -e -07-01T01:00:00'
    is "bob's feed" feed pages feed /app/name
    is "the link to eve's feed does not reach bob's" "" get shop /via/feed:80/app/name -f
    is "the added volume" extra pages stack /added/note
    is "the added port, in the shared network" 2 curl -sS -m 10 "http://10.74.0.$edge:7002/version"
    is "the stripped prefix" guide https shop.example.org /docs/
    is "the passthrough" sealed https tls.example.org /page
    is "the exempt path" shop https shop.example.org /app/name
    is "another path" 401 http_status https shop.example.org /app/serve
    is "that path with the password" 200 http_status https shop.example.org /app/serve -u ada:watchword
}

host() { # All is asked as ada, by her stored context.
    unpack host
    serve_images
    start_host 1
    is "the apps" "8 running" state_counts
    same 'trash list' 'sort_by(.id)[] | "\(.id) \(.kind) \(.name) \(.user) \(.evicted_at)"'
    admin same users 'map(select(.name | IN("ada", "bob")))[] | [.name, .apps, .shared_apps, .trashed_apps] | tojson'
    content

    step "work goes on"
    does apps keep notes --from "$(trash_id written notes)"
    is "the written files from the trash" "$numbers" checksum notes $cwd/pages/numbers
    is "the trashed app's name" 64 exit_code holder bob fly deploy home/gone
    does trash restore "$(trash_id app gone)"
    is "its domain" gone https gone.example.org /app/name -u ada:watchword
    is "its password" 401 http_status https gone.example.org /app/name
    is "it is public" true json .public apps show gone
    is "bob's destroy" 0 exit_code holder bob fly apps destroy feed --purge
    is "eve's deploy" 0 exit_code holder eve fly deploy home/feed --open
    is "the link to eve's feed" feed pages shop /via/feed:80/app/name
    echo new | tee home/{wiki,shop}/name >home/site/manual/html/index.html
    sed -i s/serve:1/serve:2/ home/stack/compose.yaml
    is "the site's kept subdirectory" 1 eval 'fly deploy home/site --name site --plan 2>&1 | grep -cwm 1 manual'
    for name in wiki shop stack; do
        does deploy home/$name
    done
    does deploy home/site --name site --subdirectory manual
    is "wiki after a deploy" "new kept ada" pages wiki $cwd/{name,pages/home,users.json}
    is "the site's document root" new pages site /
    is "stack after a deploy" "2 extra" pages stack /version /added/note
    same apps "map(select(.name | IN(\"gone\", \"notes\", \"feed\") | not)) | $apps"
    put wiki $cwd/thumbs/one small
    put wiki /data/one large
    is "the disposable path" /data json '.written_files[].directories[].path' status wiki
}

restore() { # onto an empty node of the same name, with only the repository and its password
    recall host
    serve_images
    extract repository
    extract host home/{password,.config/flylight}
    export RESTIC_PASSWORD_FILE=/srv/home/password
    does backup keys /srv/repository /srv/keys
    init_host 1 --keys /srv/keys
    start_host 1
    is "ada's old login" SIN json '.[].region' machines
    admin does backup restore /srv/repository
    content
    admin does backup restore /srv/repository --app shop --as copy --with-databases
    is "a copy, which lacks the password" true json .stopped apps show copy
    does start copy
    is "a copy with its own database" "$numbers" rows copy
}

clock() { # a node whose clock was eleven years ahead, and which was killed soon after the correction
    unpack clock
    openssl x509 -in host1/tls-ca.pem >renewed.pem
    start_host 1
    is "a login from before the CA's renewal" brief json '.[].name' list
    is "the renewed CA" 200 http_status curl -sS -m 10 --cacert renewed.pem -H "Authorization: Bearer $(token ada)" \
        https://10.74.0.1:7403/v1/apps
    same 'work cron' 'sort_by(.id)[] | "\(.id) \(.plan) \(.times)"'
    is "their next runs" true json 'all(.put_at < "2029")' work cron
    is "the clock's jump is remembered" true \
        admin json '.members[0] | (.clockJump // .clock_jump).kind != null' rpc call fly.v1.Admin/Members '{}'
    is "bob's token from before his revocation" 77 exit_code holder revoked fly list
    is "his later token" 0 exit_code holder bob fly list
    is "a token that is made for him now" 0 user bob exit_code fly list
    does launch --region SIN --cores 1 --memory 100MB
}

run_parts host restore clock -- "$@"
