#!/bin/bash
# The storage of Compose projects: volumes that images fill and services share, project files at any path, and project
# directories that keep what a service writes while they follow the project.
# Labels: slow no-asan cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"

box=$tmp/box
# says SERVICE COMMAND TEXT
says() {
    expect_exit 0 fly exec "box/$1" -- sh -c "$2"
    expect_equal "$(cat "$out")" "$3" "the output of '$2' in $1"
}
refuses() { expect_exit 1 fly exec "box/$1" -- sh -c "{ $2; } || exit 1"; }
# sql FILE STATEMENT - in the project
sql() { python3 -c 'import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript(sys.argv[2])' "$box/$1" "$2"; }

step "three hosts and an image"
stack_hosts_up
image_begin tools
image_add /usr/bin/{cksum,ln,stat,test}
image_user app 1000
mkdir -p "$tree/srv/site/assets"
echo logo >"$tree/srv/site/assets/logo"
ln "$tree/srv/site/assets/logo" "$tree/srv/site/icon"
chown -R 1000:1000 "$tree/srv/site"
chmod 750 "$tree/srv/site"
image_push tools:1 --config.cmd sleep --config.cmd 100000

step "a project with every kind of mount"
mkdir -p "$box"/{data/pg/base,conf}
for name in updated removed edited both; do echo one >"$box/data/$name"; done
echo 15 >"$box/data/pg/PG_VERSION"
echo one | tee "$box"/{data/pg/base/table,data/pg/postgresql.conf,conf/a,single.ini,inner.txt} >/dev/null
echo hunter2 >"$box/password"
mkdir -p "$box/keys/old"
echo hunter2-old >"$box/keys/old/key"
sql data/store "create table t(x)"
mkdir -p "$box/uploads/2020"
touch -d @1500000000 "$box"/{uploads/2020/photo,acme.json,key}
chown -R 33:34 "$box"/{uploads,key}
chmod 600 "$box"/{acme.json,key}
long=a-volume-with.a_very_long_name-that-no-limit-of-63-characters-would-allow
cat >"$box/compose.yaml" <<YAML
services:
  reader:
    image: tools:1
    init: true
    volumes:
      - site.files:/elsewhere:ro
      - ./data:/data:ro
      - ./uploads:/uploads
      - ./acme.json:/acme.json
      - ./key:/key:ro
  writer:
    image: tools:1
    init: true
    user: app
    depends_on: [reader]
    secrets: [{source: password, uid: "1000", mode: 0400}, keys]
    volumes:
      - site.files:/srv/site
      - {type: volume, source: site.files, target: /assets, volume: {subpath: assets}}
      - ./inner.txt:/srv/site/assets/inner.txt:ro
      - ./conf:/app:ro
      - ./data:/data
      - ./single.ini:/etc/single.ini
  many:
    image: tools:1
    init: true
    user: nobody
    secrets: [{source: password, uid: "1000", mode: 0400}]
    volumes:
      - {type: volume, source: $long, target: /srv/site, volume: {nocopy: true}}
$(for i in {1..17}; do echo "      - /anonymous/$i"; done)
secrets:
  password: {file: ./password}
  keys: {file: ./keys}
volumes:
  site.files:
  $long:
YAML
ln -s /etc/hostname "$box/conf/outside"
stack_deploy "$box" --plan
expect_text "$out" "conf/outside"
stack_deploy "$box"

step "the image fills a volume that another service has mounted already"
says reader 'ls -A /elsewhere; stat -c "%u %a" /elsewhere; stat -c "%u %h" /elsewhere/icon' $'assets\nicon\n1000 750\n1000 2'
says writer 'echo new >/assets/new; cat /srv/site/assets/new /srv/site/assets/inner.txt /app/a' $'new\none\none'
says reader 'cat /elsewhere/assets/new' new
refuses reader 'touch /elsewhere/x'
refuses writer 'touch /app/x'
says many 'ls -A /srv/site; grep -c " /anonymous/" /proc/mounts' 17

step "files keep the owners, modes and times that they had under Docker, and a second deploy changes nothing"
says reader 'stat -c "%u:%g %a" /uploads /uploads/2020/photo /acme.json /key' $'33:34 755\n33:34 644\n0:0 600\n33:34 600'
says reader 'ls -A /uploads; stat -c %Y /uploads/2020/photo' $'2020\n1500000000'
stack_deploy "$box" --json
expect_json '.started == 0 and .release == 1'

step "only its owner reads a secret"
says writer 'cat /run/secrets/password; stat -c "%u %a" /run/secrets/password' $'hunter2\n1000 400'
says writer 'cat /run/secrets/keys/old/key' hunter2-old
refuses many 'cat /run/secrets/password'
expect_equal "$(find "$tmp" -path '*/folders/*' -type f -size -2 -exec grep -l hunter2 {} +)" "" "unencrypted copies"
mapfile -t stored < <(find "$tmp" -path '*/folders/*' -type f -size -2 -exec grep -l flylight-sealed {} +)
[ "${#stored[@]}" -gt 0 ] || fail "no host stores the secret"
for file in "${stored[@]}"; do
    expect_equal "$(stat -c %a "${file%%/folders/*}/folders")" 700 "the mode of the host's directory"
done

step "a deploy brings the project's changes, and keeps the service's"
says writer 'cd /data; for f in created edited both; do echo service >$f; done; echo wal >store-wal' ""
expect_exit 0 fly exec box/writer -- cksum /data/store
store=$(cat "$out")
echo two | tee "$box"/{data/{updated,both,added},data/pg/{base/table,postgresql.conf},conf/a,single.ini} >/dev/null
rm "$box/data/removed"
sql data/store "insert into t values (1)"
stack_deploy "$box"
expect_text "$err" "removed 1 file from volume"
expect_text "$err" "  /data/removed"
expect_text "$err" "the project's version of /data/both"
expect_text "$err" "the project's version of /data/store"
trash_id=$(sed -n 's/.*flyrpc trash restore //p' "$err")
says reader 'cd /data; cat updated added created edited both both.flylight-new' $'two\ntwo\nservice\nservice\nservice\ntwo'
says writer 'cat /app/a /etc/single.ini; test ! -e /data/removed && echo service >/etc/single.ini' $'two\ntwo'
says writer 'cksum /data/store; cat /data/pg/base/table /data/pg/postgresql.conf' "$store"$'\none\ntwo'
says writer 'stat -c %u /data/added /data/updated' $'1000\n1000'
expect_exit 0 fly logs box
expect_text "$out" "both was changed by both the service and the project"
expect_text "$out" "store belongs to a database"

step "the trash returns the removed file to the mounted volume"
expect_exit 0 fly trash restore "$trash_id"
says writer 'cat /data/removed; stat -c %u /data/removed; rm /data/removed' $'one\n1000'

step "a rollback returns to the old files, and a link in the volume leads no file elsewhere"
says writer 'mv /data/pg /data/moved && ln -s moved /data/pg' ""
expect_exit 0 fly rollback box
says writer 'cd /data; cat updated removed created /etc/single.ini moved/postgresql.conf' $'one\none\nservice\nservice\ntwo'
says reader 'cat /elsewhere/assets/new' new

step "removed files can also become a volume of their own"
expect_exit 0 fly trash list --json
expect_json 'map([.kind, .detail]) == [["files", "added"]]'
expect_exit 0 fly trash restore "$(json_get '.[0].id')" --name rescued
expect_exit 0 fly volume export rescued "$tmp/rescued.tar"
expect_equal "$(tar -xOf "$tmp/rescued.tar" ./added)" two "the rescued file"

step "a volume has one app, unless a file marks it as external"
mkdir "$tmp/copy"
# describe_copy MOUNTS KEYS - the project's volume has these further keys
describe_copy() {
    printf 'services: {tool: {image: "tools:1", init: true, volumes: [%s]}}\nvolumes: {site: {name: box_site.files%s}}\n' \
        "$1" "$2" >"$tmp/copy/compose.yaml"
}
describe_copy '"site:/site"' ""
expect_exit 64 fly deploy "$tmp/copy"
expect_text "$err" "volume 'box_site.files' belongs to the app box"
describe_copy '"site:/site"' ", external: true"
stack_deploy "$tmp/copy"
expect_exit 0 fly exec copy -- cat /proc/self/uid_map
says reader "grep -cxF '$(cat "$out")' /proc/self/uid_map || true" 0 # another app has other host IDs
describe_copy "" ", external: true"
stack_deploy "$tmp/copy"
expect_exit 0 fly rollback copy
expect_exit 0 fly exec copy -- cat /site/assets/new
stack_is copy '.app.current.externalVolumes == ["box_site.files"]' || fail "the volume is no longer external"
describe_copy '"site:/site"' ""
stack_deploy "$tmp/copy"
stack_is copy '.app.current.externalVolumes == null' || fail "the volume is still external"

step "a project returns from the trash with its external volume"
describe_copy '"site:/site"' ", external: true"
stack_deploy "$tmp/copy"
expect_exit 0 fly apps destroy copy
expect_exit 0 fly trash restore copy
expect_exit 0 fly exec copy -- cat /site/assets/new

step "the last file of a directory is deleted like any other"
mkdir -p "$tmp/gate/guests"
echo 'services: {door: {image: "tools:1", init: true, volumes: ["./guests:/guests"]}}' >"$tmp/gate/compose.yaml"
guests_are() { expect_exit 0 fly exec gate -- ls /guests && expect_equal "$(cat "$out")" "$1" "the guests"; }
echo key >"$tmp/gate/guests/bob"
stack_deploy "$tmp/gate"
rm -r "$tmp/gate/guests"
stack_deploy "$tmp/gate"
expect_text "$err" "./guests is not uploaded"
guests_are bob
echo guests/ >"$tmp/gate/.gitignore"
git -C "$tmp/gate" init -q && git -C "$tmp/gate" add . # git cannot have the empty directory
stack_deploy "$tmp/gate"
guests_are bob
: >"$tmp/gate/.gitignore"
stack_deploy "$tmp/gate"
expect_text "$err" "removed 1 file from volume"
guests_are ""
mkdir "$tmp/gate/guests"
stack_deploy "$tmp/gate" --json
expect_json '.started == 0'
