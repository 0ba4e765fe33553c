#!/bin/bash
# Deploys through an edge: archives, images and git URLs, redeploys, databases, bad input and limits.
# The script has its own network, with a git server and a registry.
# Labels: cost=40
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net --mount true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net --mount bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/git_server.sh"
[ -n "${FLY_OWN_NET:-}" ] || skip "needs a network of its own"
needs skopeo
scopes=regions,launch,run,read,destroy,exec

# call CODE METHOD JSON
call() { expect_exit "$1" flyrpc rpc call --json "fly.v1.Deploys/$2" "$3"; }
begin() {
    call 0 Start "$1"
    id=$(json_get .id)
}
has_ended() {
    call 0 Get "{\"id\":\"$id\",\"from_line\":1000000,\"wait_ms\":2000}"
    jq -e '.state | test("SUCCEEDED|FAILED|CANCELLED")' "$out" >/dev/null
}
# ends CODE - the deploy ends with this exit code, and $out has all its lines
ends() {
    wait_for 120 "the deploy to end" has_ended
    call 0 Get "{\"id\":\"$id\"}"
    expect_json "(.exitCode // 0) == $1"
}
# part CODE OFFSET - uploads stdin
part() { call "$1" Upload "{\"id\":\"$id\",\"offset\":$2,\"data\":\"$(base64 -w0)\"}"; }
# send FILE [FIELDS]
send() {
    begin "{\"archive_size\":$(wc -c <"$1"),${2:-\"app\":\"bad\"}}"
    part 0 0 <"$1"
}
# serves PATH TEXT - the app of the last deploy answers so
serves() { expect_equal "$(curl -s -m 60 "$(json_get '(.result | fromjson).url')/$1")" "$2" "/$1"; }
# bad_archive TEXT ENTRY... - an archive of NAME, NAME=CONTENTS, NAME@SYMLINK or NAME#HARDLINK is refused with TEXT
bad_archive() {
    python3 -c 'import io, re, sys, tarfile
with tarfile.open(sys.argv[1], "w:gz") as archive:
    for entry in sys.argv[2:]:
        name, kind, value = re.match("([^=@#]*)(.?)(.*)", entry, re.S).groups()
        info = tarfile.TarInfo(name)
        info.type = {"@": tarfile.SYMTYPE, "#": tarfile.LNKTYPE, "=": tarfile.REGTYPE, "": tarfile.FIFOTYPE}[kind]
        info.linkname, info.size = ("", len(value)) if kind == "=" else (value, 0)
        archive.addfile(info, io.BytesIO(value.encode()))' "$tmp/bad.tgz" "${@:2}"
    send "$tmp/bad.tgz"
    ends 64
    expect_text "$out" "$1"
}
# bad_request TEXT JSON
bad_request() {
    call 64 Start "$2"
    expect_text "$out" "$1"
}
# api PATH [JSON] - a GET, or a POST that waits for its change
api() {
    expect_exit 0 curl -sS -m 240 -H "Authorization: Bearer $FLYRPC_TOKEN" "http://$http/v1/$1${2:+?wait=3m}" \
        ${2:+-H "Content-Type: application/json" -d "$2"}
}
# read_source APP - sets `version`
read_source() {
    api "apps/$1/source"
    version=$(json_get .version)
}
# redeploy CODE APP [FIELDS] - of the source that was read last
redeploy() {
    api apps "{\"name\":\"$2\",\"source_version\":\"$version\"${3:+,$3}}"
    expect_json ".exit_code == $1"
}
no_scratch() { [ -z "$(ls "$tmp/scratch")" ]; }

step "two edges, of which the first runs programs"
start_git_server
mkdir "$tmp/scratch" "$tmp/outside"
cluster_init a --region SIN --roles-for-join edge
free_port
http=127.0.0.1:$port
TMPDIR=$tmp/scratch start_member a --host --host-cores 16 --http "$http"
cluster_join b --roles edge
TMPDIR=$tmp/scratch start_member b
use_edges "$scopes" b
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
wait_for 30 "the host" has_host

step "a request is refused before anything runs"
bad_request "exactly one source" '{"app":"x"}'
bad_request "exactly one source" '{"image":"a","git_url":"https://h/r"}'
for url in "file://$tmp/git" "ext::sh -c id" "http://$git_host/x" "https://me:word@$git_host/x" --plan; do
    bad_request "must be an https URL" "{\"git_url\":\"$url\"}"
done
bad_request "in a registry" "{\"image\":\"$tmp/image.tar\"}"
bad_request "branch name" '{"git_url":"https://h/r","branch":"--upload-pack=id"}'
bad_request "must not begin with -" '{"action":"DEPLOY_ACTION_ROLLBACK","app":"--help"}'
bad_request "secrets" '{"action":"DEPLOY_ACTION_SET_SECRETS","app":"x","secrets":[{"name":"--token-file"}]}'
bad_request "port does not apply" '{"action":"DEPLOY_ACTION_SCALE","app":"x","port":80}'
bad_request "256 MiB" '{"archive_size":300000000}'
FLYRPC_TOKEN=$(token_of a run,read) call 77 Start '{"image":"a"}'

step "an archive reaches nothing outside its directory"
echo private >"$tmp/outside/index.html"
bad_archive "absolute path" "$tmp/outside/new=x"
bad_archive "'..' in its path" "a/../../new=x"
bad_archive "may point outside" "public@$tmp/outside"
bad_archive "may point outside" "a@." "b@a/.."
bad_archive "below a symlink" "d/x=x" "a@d" "a/new=x"
bad_archive "hard link" "index.html#$tmp/outside/index.html"
bad_archive "not a regular file" "pipe"
bad_archive "occurs twice" "a@b" "a=x"
bad_archive "outside" "Staticfile=root: ../../../outside"
bad_archive "not a registry image" "fly.toml=[build]"$'\n'"image = \"$tmp/outside\""
bad_archive "found shop/index.html; to deploy one directory" "shop/index.html=x"
bad_archive "only from registry images" "Dockerfile=FROM oci:$tmp/outside"
expect_equal "$(ls "$tmp/outside")" index.html "the files outside"
truncate -s 2G "$tmp/large"
tar -C "$tmp" --sparse -czf "$tmp/bad.tgz" large
send "$tmp/bad.tgz"
ends 64
expect_text "$out" "more than 1024 MiB"
send "$tmp/outside/index.html"
ends 64
expect_text "$out" "not a complete tar"

step "an archive in parts, through both edges, with variables, a secret and a volume"
mkdir "$tmp/shop"
cat >"$tmp/shop/app.py" <<'PYTHON'
import http.server, os
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(os.environ.get(self.path[1:], str(os.path.ismount(self.path))).encode())
http.server.HTTPServer(("", int(os.environ["PORT"])), Handler).serve_forever()
PYTHON
tar -C "$tmp/shop" -czf "$tmp/shop.tgz" .
begin "{\"app\":\"shop\",\"archive_size\":$(wc -c <"$tmp/shop.tgz"),\"memory_bytes\":200000000,\"port\":8000,
    \"env\":[{\"name\":\"MODE\",\"value\":\"--plan \$HOME\"}],
    \"secrets\":[{\"name\":\"KEY\",\"value\":\"hunter2\"},{\"name\":\"DASH\",\"value\":\"-\"}],
    \"volumes\":[\"stock:/stock\"]}"
part 0 0 < <(head -c 100 "$tmp/shop.tgz")
part 0 0 < <(head -c 100 "$tmp/shop.tgz")
expect_json '(.received | tonumber) == 100'
part 64 101 < <(tail -c +101 "$tmp/shop.tgz")
use_edges "$scopes" a
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/a/state" --subject eve --scope "$scopes") call 1 Get "{\"id\":\"$id\"}"
part 0 100 < <(tail -c +101 "$tmp/shop.tgz")
ends 0
expect_json '(.result | fromjson).name == "shop"'
refuse_text "$out" hunter2
# shellcheck disable=SC2016
serves MODE '--plan $HOME'
serves KEY hunter2
serves DASH -
serves stock True
read_source shop
expect_json '.kind == "other" and .origin == "an archive"'
redeploy 64 shop
expect_text "$out" "keeps no files"
send "$tmp/shop.tgz" "\"app\":\"shop\",\"source_version\":\"$version\""
ends 0
expect_json '(.result | fromjson).release == 1'

step "secrets, variables, size and rollback"
# change ACTION FIELDS
change() {
    begin "{\"action\":\"DEPLOY_ACTION_$1\",\"app\":\"shop\"${2:+,$2}}"
    ends 0
}
change SET_SECRETS '"secrets":[{"name":"KEY","value":"two\nlines"},{"name":"HYPHEN","value":"-"}]'
serves HYPHEN -
serves KEY $'two\nlines'
change SET_ENV '"env":[{"name":"COLOUR","value":"red"}]'
serves COLOUR red
change SCALE '"memory_bytes":300000000'
expect_json '(.result | fromjson).release == 4'
sed -i '1a os.environ["CODE"] = "new"' "$tmp/shop/app.py"
tar -C "$tmp/shop" -cf "$tmp/shop.tar" .
send "$tmp/shop.tar" '"app":"shop"'
ends 0
serves CODE new
change ROLLBACK '"release":4'
serves CODE False
! grep -q hunter2 "$tmp/a/log" "$tmp/b/log" || fail "a secret is in a node's log"

step "an image"
mkdir -p "$tmp/image" "$tmp/git/v2/idle/"{blobs,manifests}
{ echo /bin/{sleep,sh,cat,stat}; ldd /bin/{sleep,sh,cat,stat} | grep -o '/[^ :]*\.so[^ ]*' | sort -u; } |
    xargs cp -L --parents -t "$tmp/image"
cp /bin/true "$tmp/image/bin/pg_isready" # so that the image can stand in for a database
# blob TYPE FILE - stores the file in the registry, and prints its descriptor
blob() {
    local digest
    digest=sha256:$(sha256sum <"$2" | cut -d' ' -f1)
    cp "$2" "$tmp/git/v2/idle/blobs/$digest"
    printf '{"mediaType":"application/vnd.oci.image.%s","digest":"%s","size":%s}' "$1" "$digest" "$(wc -c <"$2")"
}
tar -C "$tmp/image" -cf "$tmp/layer" .
printf '{"architecture":"%s","os":"linux","config":%s,"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
    "$(dpkg --print-architecture)" '{"Cmd":["/bin/sleep","1000"],"Env":["PATH=/bin"]}' \
    "$(sha256sum <"$tmp/layer" | cut -d' ' -f1)" >"$tmp/image.json"
manifest=$tmp/git/v2/idle/manifests/1
printf '{"schemaVersion":2,"config":%s,"layers":[%s]}' "$(blob config.v1+json "$tmp/image.json")" \
    "$(blob layer.v1.tar "$tmp/layer")" >"$manifest"
cp "$manifest" "${manifest%1}sha256:$(sha256sum <"$manifest" | cut -d' ' -f1)"
begin "{\"image\":\"$git_host/idle:1\",\"worker\":true,\"command\":[\"/bin/sleep\",\"1000\"]}"
ends 0
expect_json '(.result | fromjson).name == "idle"'
begin '{"action":"DEPLOY_ACTION_CHECK_IMAGES","app":"idle"}'
ends 0
expect_json '(.result | fromjson).images | map(.state) == ["current"]'
bad_request "always or missing" "{\"image\":\"$git_host/idle:1\",\"pull\":\"never\"}"

read_source idle
expect_json ".kind == \"image\" and .image == \"$git_host/idle:1\""

step "a redeploy takes only the image that its request expects"
digest=sha256:$(sha256sum <"$manifest" | cut -d' ' -f1)
expects="\"image\":\"$git_host/idle:1\",\"pull\":\"always\",\"expect_image\""
redeploy 1 idle "$expects:[\"$git_host/idle:1@sha256:$(printf %064d 0)\"]"
expect_text "$out" "has moved from sha256:000000000000 to ${digest:0:19}"
redeploy 64 idle "$expects:[\"$git_host/idle:2@$digest\"]"
expect_text "$out" "no process runs"
redeploy 64 idle "$expects:[\"$git_host/idle:1\"]"
redeploy 0 idle "$expects:[\"$git_host/idle:1@$digest\"]"

step "a release keeps the files that its Compose project uses, and a redeploy of them restarts nothing"
mkdir -p "$tmp/blog/"{conf,site/empty}
cd "$tmp/blog" || fail "no directory"
cat >main.yaml <<YAML
x-idle: &idle {image: "$git_host/idle:1", init: true}
services:
  web:
    <<: *idle
    environment: {A: "\${FROM_FILE}", B: "\${FROM_SHELL}"}
    volumes: ["./site:/site:ro", "./conf/private:/private:ro"]
    secrets: [key]
  extra: {<<: *idle, profiles: [extra]}
secrets: {key: {file: ./conf/key}}
YAML
echo 'services: {web: {environment: {C: override}}}' >more.yaml
printf 'FROM_FILE=file\nUNUSED=hush\n' >.env
echo hush-key >conf/key
echo hush-unused >conf/unused
install -m 600 /dev/null conf/private
printf '\0\377' >site/logo
printf '#!/bin/sh\necho "$A $B $C $(stat -c %%a /private) ${DATABASE_URL%%%%:*}${FLYLIGHT_SOURCE:-}"\n' >site/show
chmod +x site/show
FROM_SHELL=shell expect_exit 0 flyrpc deploy . -f main.yaml -f more.yaml --profile extra
# shows TEXT - the web service's variables, and the mode of its private file
shows() {
    expect_exit 0 flyrpc exec blog/web -- /site/show
    expect_equal "$(cat "$out")" "$1" "what the service has"
}
shows "file shell override 600 "
read_source blog
expect_json '.kind == "files" and .shell_variables == ["FROM_SHELL"] and (.files | map(.path) | sort) ==
    [".env", "conf/key", "conf/private", "main.yaml", "more.yaml", "site/logo", "site/show"]'
refuse_text "$out" hush
redeploy 1 blog "\"expect_image\":[\"$git_host/idle:1@sha256:$(printf %064d 0)\"]"
expect_text "$out" "has moved from"
redeploy 0 blog
expect_json '.result | .release == 1 and .started == 0'

step "an edit keeps the other files, the profile and a database, and cannot overwrite a newer source"
bad_request "postgres, mariadb or redis" '{"action":"DEPLOY_ACTION_ADD_DATABASE","app":"blog"}'
bad_request "edits need source_version" '{"app":"blog","image":"a","edits":[{"path":"a"}]}'
api apps/blog/databases "{\"kind\":\"postgres\",\"image\":\"$git_host/idle:1\"}"
expect_json '.exit_code == 0 and .result.database == "blog-postgres"'
redeploy 64 blog '"edits":{"../escape":""}'
edit='"edits":{".env":"FROM_FILE=edited"}'
api apps/plan "{\"name\":\"blog\",\"source_version\":\"$version\",$edit}"
expect_json '.result.change_summary | map([.action, .kind, .name]) == [["changed", "variable", "A"]]'
redeploy 0 blog "$edit"
expect_json '.result | .release == 3 and .started == 1 and .ended == 1'
shows "edited shell override 600 postgresql"
redeploy 1 blog '"edits":{".env":"FROM_FILE=outdated"}'
expect_text "$out" "has changed since it was read"
FROM_SHELL=shell expect_exit 64 flyrpc deploy .
expect_text "$err" "edited in the cluster"

step "the kept files follow an edit without effect, a rollback and a deploy from the command line"
# keeps_env TEXT
keeps_env() {
    read_source blog
    expect_json '.files[] | select(.path == ".env") | .text == $text' --arg text "$1"
}
keeps_env FROM_FILE=edited
redeploy 0 blog '"edits":{".env":"FROM_FILE=edited # why"}'
expect_json '.result | .release == 4 and .started == 0'
keeps_env "FROM_FILE=edited # why"
expect_exit 0 flyrpc rollback blog 3
keeps_env FROM_FILE=edited
FROM_SHELL=shell expect_exit 0 flyrpc deploy . --name blog
keeps_env $'FROM_FILE=file\n'
truncate -s 1M site/video
FROM_SHELL=shell expect_exit 0 flyrpc deploy .
read_source blog
expect_json '.kind == "other" and .files == [] and (.cause | test("^./site makes the project larger"))'
read_source blog-postgres
redeploy 0 blog-postgres
expect_exit 0 flyrpc apps show blog-postgres --json
expect_json '.release == 1 and .desired == 1'
cd "$tmp" || fail "no directory"

step "cancelling, and the limit for one user"
never_listens="{\"app\":\"idle\",\"image\":\"$git_host/idle:1\",\"port\":80,\"command\":[\"/bin/sleep\",\"999\"]}"
begin "$(jq -c '.secrets = [{name: "KEY", value: "hunter2"}]' <<<"$never_listens")"
rolls_out() { flyrpc list --json | jq -e 'map(select(.name == "idle")) | length == 2' >/dev/null; }
wait_for 60 "a replica that never listens" rolls_out
# This deploy's worker runs until it is cancelled, and its command line must not show the secret.
pgrep -af "^flyrpc" >"$tmp/processes"
expect_text "$tmp/processes" "--node-worker"
refuse_text "$tmp/processes" hunter2
call 0 Cancel "{\"id\":\"$id\"}"
ends 130
expect_json '.state == "DEPLOY_STATE_CANCELLED"'
rolled_back() { flyrpc list --json | jq -e 'map(select(.name == "idle")) | length == 1' >/dev/null; }
wait_for 60 "the cancelled replica to go" rolled_back
ids=()
for _ in 1 2 3 4; do
    begin '{"archive_size":1}'
    ids+=("$id")
done
run flyrpc rpc call --json fly.v1.Deploys/Start '{"archive_size":1}'
expect_json '.error.reason == "OVERLOADED"'
for id in "${ids[@]}"; do
    call 0 Cancel "{\"id\":\"$id\"}"
    expect_json '.state == "DEPLOY_STATE_CANCELLED"'
done

step "a rollout continues without the edge that began it"
use_edges "$scopes" b
begin "$never_listens"
wait_for 60 "a replica that never listens" rolls_out
stop_node b
use_edges "$scopes" a
call 75 Get "{\"id\":\"$id\"}"
wait_for 60 "the temporary files to go" no_scratch
expect_exit 0 flyrpc apps show idle --json
expect_json '.rollout != null'
stop_node a
