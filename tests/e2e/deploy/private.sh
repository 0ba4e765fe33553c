#!/bin/bash
# Deploys that the cluster runs from a registry, an https git server and an sshd that all require authentication.
# The script has its own network. auth/credentials.sh tests how the cluster keeps the credentials.
# Labels: long
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net --mount true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net --mount bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/git_server.sh"
. "$root/tests/e2e/lib/database_images.sh"
[ -n "${FLY_OWN_NET:-}" ] || skip "needs a network of its own"
needs skopeo umoci ssh ssh-keygen ssh-keyscan

password='registry-secret-1'
token='token-secret-1'
export HOME=$tmp/home dash_s=200
mkdir -p "$HOME" "$tmp/scratch" "$tmp/work"

token_for() { flyrpc token create --state "$tmp/a/state" --subject "$1" --scope regions,launch,run,read,destroy,exec; }
# store SECRET ARGUMENT...
store() { flyrpc credentials set --json "${@:2}" <<<"$1"; }
# commit TEXT - to all repositories; sets `head`
commit() {
    local name
    echo "$1" >"$tmp/work/index.html"
    git -C "$tmp/work" add .
    git -C "$tmp/work" -c user.name=t -c user.email=t@example.com commit -qm "$1"
    for name in acme/shop other/shop public/shop; do
        [ -d "$tmp/git/$name.git" ] || git init -q --bare -b main "$tmp/git/$name.git"
        git -C "$tmp/work" push -q "$tmp/git/$name.git" main
    done
    head=$(git -C "$tmp/work" rev-parse HEAD)
}
# post STATUS PATH JSON
post() {
    dash POST "$2?wait=3m" -H 'Content-Type: application/json' -d "$3"
    http_is "$1"
    refuse_text "$out" secret-1
}
plan() { post "$1" /v1/apps/plan "{\"name\":\"trial\",\"source\":\"$2\"}"; }
pull() { post "$1" /v1/apps "{\"name\":\"tools\",\"image\":\"$registry/$2/tools:1\",\"worker\":true}"; }
serves() { expect_equal "$(curl -s -m 60 "$(json_get .result.url)")" "$1" "the page"; }
follows() { flyrpc follow status "$1" --json >"$out" 2>"$err" && jq -e ".follow | $2" "$out" >/dev/null; }
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.programs)' >/dev/null; }
fingerprint() { ssh-keygen -lf "$1.pub" | cut -d' ' -f2; }
start_sshd() {
    local helper options=(-o "HostKey=$1" -o "AuthorizedKeysFile=$tmp/authorized_keys" -o StrictModes=no -o PidFile=none)
    for helper in session auth; do # since OpenSSH 9.8
        [ ! -e "$unpacked_root/usr/lib/openssh/sshd-$helper" ] ||
            options+=(-o "sshd${helper}path=$unpacked_root/usr/lib/openssh/sshd-$helper")
    done
    : >"$tmp/sshd.log"
    LD_LIBRARY_PATH=$(echo "$unpacked_root"/usr/lib/*-linux-gnu) "$unpacked_root/usr/sbin/sshd" -D -e -f /dev/null \
        -o "ListenAddress=10.9.0.1:2222" "${options[@]}" >>"$tmp/sshd.log" 2>&1 </dev/null &
    sshd=$!
    wait_for 30 sshd grep -q '^Server listening' "$tmp/sshd.log"
}

step "three servers, a host with the keys, and an edge without them"
start_git_server
git init -q -b main "$tmp/work"
echo "index.html export-ignore" >"$tmp/work/.gitattributes"
commit one
python3 "$root/tests/e2e/lib/private_git.py" "$tmp/git" 10.9.0.1 8443 "$tmp/git.crt" "$tmp/git.key" "$token" \
    >"$tmp/requests" 2>"$tmp/https.log" </dev/null &
https=https://10.9.0.1:8443
registry=10.9.0.1:5000
# shellcheck disable=SC2016
echo 'ada:$2b$04$xwWGdnJlU3PmOzyDVaFHROF0P79l.Cy28KwtSf773SWAocGX.QJcK' >"$tmp/htpasswd"
cat >"$tmp/registry.yml" <<END
version: 0.1
storage: {filesystem: {rootdirectory: $tmp/blobs}}
http: {addr: "$registry", tls: {certificate: $tmp/git.crt, key: $tmp/git.key}}
auth: {htpasswd: {realm: test, path: $tmp/htpasswd}}
END
unpacked docker-registry docker-registry
unset LD_LIBRARY_PATH
"$program" serve "$tmp/registry.yml" >"$tmp/registry.log" 2>&1 </dev/null &
unpack_once openssh-server libwrap0 sudo
{ grep -v '^\(sshd\|git\):' /etc/passwd && printf '%s\n' 'sshd:x:100:65534::/:/bin/false' 'git:*:0:0::/:/bin/sh'; } >"$tmp/passwd"
mount --bind "$tmp/passwd" /etc/passwd
mkdir -p /run/sshd
for name in host_key other_key own_key; do
    expect_exit 0 ssh-keygen -q -t ed25519 -N '' -f "$tmp/$name"
done
start_sshd "$tmp/host_key"
ssh=ssh://git@10.9.0.1:2222$tmp/git
cluster_init a --region SIN --roles-for-join edge
free_port
dash_url=http://127.0.0.1:$port
TMPDIR=$tmp/scratch start_member a --host --host-cores 16 --http "127.0.0.1:$port"
cluster_join b --roles edge
TMPDIR=$tmp/scratch start_member b
use_edges read b
FLYRPC_TOKEN=$(token_for ada)
bob=$(token_for bob)
wait_for 60 "the host" has_host
wait_for 60 "the key holder" sh -c 'flyrpc credentials list >/dev/null 2>&1'
base_tree "$tmp/tools.tar.root" /usr/bin/sleep
pack_image "$tmp/tools.tar" --config.cmd sleep --config.cmd 1000
wait_for 60 "the registry" curl -s -o /dev/null "https://$registry/v2/"
wait_for 60 "the git server" curl -s -o /dev/null "$https/"
for name in acme other; do
    expect_exit 0 skopeo copy -q --dest-creds "ada:$password" "oci:$tmp/tools.tar.oci:latest" "docker://$registry/$name/tools:1"
done

step "a registry login is verified, and serves only its user and its path"
pull 422 acme
expect_json '.error.message | test("store a login with \"Credentials\" in Settings")'
expect_exit 1 store wrong "$registry/acme" --user ada
expect_text "$out" "the registry refused the login"
dash PUT /v1/credentials -H 'Content-Type: application/json' \
    -d "{\"target\":\"$registry/acme\",\"user\":\"ada\",\"secret\":\"$password\"}"
http_is 200
expect_json '.verified and .copies == 1 and .note == null'
pull 200 acme
post 200 /v1/apps/tools/outdated '{}'
expect_json '.result.images[0].state == "current"'
pull 422 other
expect_text "$out" "store another login"
expect_exit 0 flyrpc apps share tools bob
FLYRPC_TOKEN=$bob pull 422 acme
expect_json '.error.message | contains("\"Credentials\" in Settings")'

step "for a client without skopeo, the edge fetches an image with the stored login"
mkdir "$tmp/bare"
ln -s "$FLY_BIN/flyrpc" "$tmp/bare"
bare() { env PATH="$tmp/bare" flyrpc "$@"; }
head -c 3000000 /dev/urandom >"$tmp/noise"
expect_exit 0 umoci insert --image "$tmp/tools.tar.oci:latest" --tag 2 "$tmp/noise" /noise
expect_exit 0 skopeo copy -q --dest-creds "ada:$password" "oci:$tmp/tools.tar.oci:2" "docker://$registry/acme/tools:2"
expect_exit 0 bare deploy "$registry/acme/tools:2" --name bare --worker
expect_exit 0 flyrpc cp bare:/noise "$tmp/copied"
cmp "$tmp/noise" "$tmp/copied" || fail "the layer has changed"
expect_exit 0 bare apps outdated bare --json
expect_json '.images[0].state == "current"'
expect_exit 1 bare deploy "$registry/other/tools:1" --name bare --worker
expect_text "$err" "store another login"
FLYRPC_TOKEN=$bob expect_exit 1 bare deploy "$registry/acme/tools:2" --name bobs --worker
expect_text "$err" "flyrpc credentials set"
has_no_download() { [ -z "$(find "/proc/${node_pid[a]}/fd" "/proc/${node_pid[b]}/fd" -lname '*flylight-archive*')" ]; }
wait_for 30 "the edges to drop their copies" has_no_download

step "a project cannot read the worker's descriptors or environment"
mkdir "$tmp/project"
# compose STATUS SERVICE-KEYS [TOP-LEVEL-KEYS]
compose() {
    printf 'services:\n  one: {image: "%s", %s}\n%s\n' "$registry/acme/tools:1" "$2" "${3:-}" >"$tmp/project/compose.yaml"
    tar -C "$tmp/project" -czf "$tmp/project.tgz" .
    dash POST /v1/apps/plan -H 'Content-Type: application/json' \
        -d "{\"name\":\"trial\",\"archive_size\":$(wc -c <"$tmp/project.tgz")}"
    dash PUT "/v1/changes/$(json_get .change)/archive?wait=3m" -T "$tmp/project.tgz"
    http_is "$1"
    refuse_text "$out" secret-1
}
compose 200 'init: true'
compose 422 'env_file: /proc/self/environ'
expect_text "$out" outside
compose 200 'secrets: [pass]' 'secrets: {pass: {file: /proc/self/environ}}'
expect_json '.result.missing[0] | endswith("does not exist")'
compose 422 'init: true' 'include: [../../../../../../../../proc/self/fd/4]'
expect_text "$out" outside
# shellcheck disable=SC2016
compose 422 'command: "${FLYRPC_TOKEN:?is hidden}"'
expect_text "$out" "is hidden"

step "a token is verified, and reaches only the paths below its target"
plan 422 "$https/acme/shop.git"
expect_json '.error.message | contains("store a token with \"Credentials\" in Settings")'
expect_exit 1 store wrong-secret-1 "$https/acme"
expect_text "$out" "the server refused the credential"
refuse_text "$out" secret-1
expect_exit 0 store "$token" "$https/public/shop.git"
expect_json '.verified == false and (.note | contains("public"))'
expect_exit 0 store "$token" "$https/acme"
expect_json '.verified == false'
post 200 /v1/apps "{\"name\":\"shop\",\"source\":\"$https/acme/shop.git\",\"branch\":\"main\",\"follow\":true}"
serves one
plan 422 "$https/acme/moved.git"
expect_text "$out" redirects
plan 422 "$https/acme/../other/shop.git"
! grep -v '^/acme' "$tmp/requests" | grep -F "$token" >&2 || fail "the token left its path"

step "a deploy key is generated, kept and verified"
plan 422 "$ssh/acme/shop.git"
expect_text "$out" "needs a deploy key"
expect_exit 1 flyrpc credentials set "$ssh/acme/shop.git" --host-key "$(fingerprint "$tmp/other_key")"
expect_text "$err" "no host key with that fingerprint"
expect_exit 0 flyrpc credentials set "$ssh/acme/shop.git"
expect_text "$out" "$(fingerprint "$tmp/host_key")"
grep '^ssh-ed25519 ' "$out" >"$tmp/authorized_keys"
expect_exit 0 flyrpc credentials set "$ssh/acme/shop.git" --json
expect_json '.verified and .public_key == $key' --arg key "$(<"$tmp/authorized_keys")"
expect_exit 1 flyrpc credentials set "$ssh/other/shop.git" --key-file "$tmp/own_key"
expect_text "$err" "the server refused the credential"
cat "$tmp/own_key.pub" >>"$tmp/authorized_keys"
expect_exit 0 store "$(<"$tmp/own_key")" "$ssh/other/shop.git" --key-file -
expect_json '.verified'

step "the cluster follows private branches"
GIT_SSH_COMMAND="ssh -F /dev/null -i $tmp/own_key -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null" \
    expect_exit 0 flyrpc deploy --follow main "$ssh/acme/shop.git" --name keyed --detach
expect_text "$err" "the cluster now follows main"
commit two
for name in shop keyed; do
    wait_for 120 "the commit in $name" follows "$name" ".commit == \"$head\" and .failure == null"
    expect_exit 0 flyrpc releases "$name" --json
    expect_json '.[0].from | endswith(" two")'
done
dash GET /v1/apps/keyed/source
expect_text "$out" "$ssh/acme/shop.git"
post 200 /v1/apps "{\"name\":\"keyed\",\"source\":\"$ssh/acme/shop.git\",\"source_version\":\"$(json_get .version)\"}"

step "a removed token and another host key stop deploys, and the errors say what to do"
dash DELETE "/v1/credentials?target=$https/acme"
http_is 200
kill "$sshd"
wait "$sshd"
start_sshd "$tmp/other_key"
plan 422 "$ssh/acme/shop.git"
expect_text "$out" "to trust its new key"
expect_exit 1 flyrpc credentials set "$ssh/acme/shop.git"
expect_text "$err" "does not have the pinned host key"
expect_exit 0 flyrpc credentials set "$ssh/acme/shop.git" --host-key "$(<"$tmp/other_key.pub")" --json
expect_json '.verified'
wait_for 90 "the failed poll" follows shop '.failure // "" | contains("flyrpc credentials set")'

step "only the key holder's record has a secret"
stop_node b
stop_node a
expect_equal "$(grep -rlaF -D skip -e "$password" -e "$token" --exclude-dir=vms "$tmp/a" "$tmp/b" "$tmp/scratch")" \
    "$tmp/a/state/credentials" "the files with a secret"
