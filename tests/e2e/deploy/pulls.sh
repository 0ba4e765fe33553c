#!/bin/bash
# What deploys ask of a registry, how they cope with its faults, and `flyrpc apps outdated`. One node.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/dash.sh"
. "$root/tests/e2e/lib/database_images.sh"

needs skopeo umoci python3 curl
call_s=$((3 * call_s))
export HOME=$tmp/home XDG_RUNTIME_DIR=$tmp/run TMPDIR=$tmp/scratch
unset REGISTRY_AUTH_FILE DOCKER_CONFIG CONTAINERS_REGISTRIES_CONF
hub=$tmp/hub
mkdir -p "$hub" "$HOME/.docker" "$XDG_RUNTIME_DIR" "$TMPDIR" "$tmp/shop" "$tmp/bin"

# publish VERSION - moves the tag 1 to the base image with one more layer
publish() {
    echo "$1" >"$tmp/version"
    expect_exit 0 umoci insert --image "$hub/oci:latest" --tag 1 "$tmp/version" /version
}
# counted CODE ARGUMENT... - runs flyrpc, after which `requested` counts its requests
counted() {
    : >"$hub/requests"
    expect_exit "$1" flyrpc "${@:2}"
}
# requested COUNT PATTERN
requested() { expect_equal "$(grep -c -- "$2" "$hub/requests")" "$1" "the requests that match '$2'"; }
# prints APP COMMAND TEXT
prints() {
    expect_exit 0 flyrpc exec "$1" -- sh -c "$2"
    expect_equal "$(<"$out")" "$3" "the output of '$2' in $1"
}
# project SETTINGS-OF-ONE
project() {
    cat >"$tmp/shop/compose.yaml" <<YAML
services:
  one: {image: "$image", init: true, $1}
  two: {image: "$registry/other:1", init: true}
YAML
}

step "a host, and a registry on loopback that no setting names"
cluster_init a --region SIN
free_port
dashboard=127.0.0.1:$port
start_member a --host --http "$dashboard"
use_edges regions,launch,run,read,destroy,exec a
free_port
registry=127.0.0.1:$port
image=$registry/tools:1
python3 "$root/tests/e2e/lib/faulty_registry.py" "$hub" "$port" >"$tmp/registry.log" 2>&1 </dev/null &
base_tree "$tmp/tools.tar.root" /usr/bin/{sleep,chown}
mkdir "$tmp/tools.tar.root/run"
pack_image "$tmp/tools.tar" --config.user root --config.env COLOUR=red --config.cmd sleep --config.cmd 1000
mv "$tmp/tools.tar.oci" "$hub/oci"
base_layer=$(skopeo inspect --raw "oci:$hub/oci:latest" | jq -r '.layers[0].digest')
publish 1
wait_for 60 "the registry" curl -s -o /dev/null "http://$registry/v2/"
wait_for 60 "the host" sh -c 'flyrpc machines --json | jq -e "any(.programs)" >/dev/null'

step "a pull outlasts a broken connection"
touch "$hub/cut"
counted 0 deploy "$image" --worker
expect_text "$err" "trying again"
prints tools 'chown -R service /run && cat /version' 1

step "an unchanged tag costs no pull, and with --pull missing no request"
counted 0 deploy "$image" --env SIZE=2
requested 0 'GET /v2/.*/\(manifests\|blobs\)/'
expect_exit 0 flyrpc env set tools SHAPE=round
publish 2
counted 0 deploy "$image" --pull missing
requested 0 .
prints tools 'echo $COLOUR $SHAPE $(cat /version)' "red round 1"

step "a moved tag is reported, and a deploy fetches only the new layer"
expect_exit 0 flyrpc apps outdated tools --json
expect_json '.moved == 1 and (.images[0] | .state == "moved" and .latest_digest != .digest)'
counted 0 deploy "$image"
requested 0 "$base_layer"
requested 2 'GET /v2/.*/manifests/' # the index and one manifest, as with Docker
prints tools 'cat /version' 2
counted 0 apps outdated
expect_text "$out" current
requested 0 'GET /v2/.*/\(manifests\|blobs\)/'
expect_exit 0 flyrpc rollback tools
expect_exit 0 flyrpc apps outdated tools --json
expect_json '.moved == 1'

step "a Compose project needs no registry to change or drop a setting"
project 'environment: {COLOUR: blue}'
counted 0 deploy "$tmp/shop"
publish 3
project ''
counted 0 deploy "$tmp/shop" --json
expect_json '.started == 1'
requested 0 .
prints shop/one 'echo $COLOUR $(cat /version)' "red 2"
expect_exit 0 flyrpc apps outdated --json
expect_json '[.images[] | "\(.app)/\(.process) \(.state)"] == ["shop/one moved", "shop/two moved", "tools/worker moved"]'

step "without the registry, a deploy that looks up a tag fails, and nothing else does"
touch "$hub/down"
counted 1 deploy "$image"
expect_text "$err" "--pull missing keeps the running image"
counted 1 deploy "$tmp/shop" --pull always
expect_text "$err" "--pull missing keeps the running image"
counted 0 deploy "$image" --pull missing
counted 0 deploy "$tmp/shop"
for words in "restart tools" "env set tools A=1" "secrets set tools B=2" "rollback tools" "scale tools 1"; do
    read -ra command <<<"$words"
    counted 0 "${command[@]}"
    requested 0 .
done
counted 0 apps destroy tools --json
counted 0 trash restore "$(json_get .trash_id)"
wait_for 60 "the restored app" flyrpc exec tools -- cat /version
requested 0 .
mv "$hub/down" "$hub/limited"
counted 1 deploy "$image" --pull always
expect_text "$err" "the rate limit of $registry is used up"

step "a rate limit is reported during the wait, and a command waits only once"
echo 60 >"$hub/limited"
flyrpc apps outdated >"$tmp/waiting" 2>&1 </dev/null &
survey=$!
wait_for 60 "the report" grep -q "HTTP 429); waiting" "$tmp/waiting"
kill "$survey"
wait "$survey" && fail "the interrupted command succeeded"
# The last step reads this result. A command that outlasts the pause finds the limit lifted, and succeeds.
flyrpc launch --region SIN --memory 50MB --cores 1 --image "$image" >"$tmp/patient" 2>&1 </dev/null &
patient=$!
wait_for 60 "the report" grep -q "HTTP 429); waiting" "$tmp/patient"
echo 1 >"$hub/limited"
counted 75 apps outdated --json
expect_json '.images | length == 3 and all(.cause | contains("rate limit"))'
expect_equal "$(grep -c "HTTP 429); waiting" "$err")" 1 "the number of waits"
rm "$hub/limited"

step "layers may come from another host, and must match their digests"
publish 4
counted 0 deploy "$registry/cdn/tools:1" --name cdn --worker
requested 2 'GET /v2/.*/manifests/'
requested 2 'GET /storage/'
publish 5
touch "$hub/garbled"
counted 0 deploy "$image"
expect_text "$err" "trying again with skopeo"
prints tools 'cat /version' 5

step "skopeo's policy applies to public images"
publish 6
mkdir -p "$HOME/.config/containers"
jq -n --arg registry "$registry" '{default: [{type: "insecureAcceptAnything"}],
    transports: {docker: {($registry): [{type: "reject"}]}}}' >"$HOME/.config/containers/policy.json"
counted 1 deploy "$image"
expect_text "$err" "rejected by policy"
rm "$HOME/.config/containers/policy.json"

step "a manifest must match its digest"
touch "$hub/altered"
counted 1 deploy "$image"
expect_text "$err" "does not match the digest"
rm "$hub/altered"

step "a mirror supplies the layers, and each manifest once"
printf '[[registry]]\nlocation = "%s"\n[[registry.mirror]]\nlocation = "%s"\ninsecure = true\n' \
    "$registry/cdn" "$registry/mirror" >"$HOME/.config/containers/registries.conf"
counted 0 deploy "$registry/cdn/tools:1" --name cdn
requested 2 'GET /v2/mirror/tools/manifests/'
requested 2 'GET /v2/mirror/tools/blobs/'
requested 0 /v2/cdn/
rm "$HOME/.config/containers/registries.conf"
publish 7

step "an edge does not trust a registry on its own loopback interface"
dash_url=http://$dashboard dash_s=130
dash POST "/v1/apps/tools/outdated?wait=2m"
http_is 422
expect_json '.exit_code == 75 and (.result.images[0] | .state == "unknown" and (.cause | contains("TLS")))'

step "Docker's credential store signs in"
counted 1 deploy "$registry/private/tools:1" --name private --worker
expect_text "$err" "sign in with 'skopeo login $registry'"
cat >"$tmp/bin/docker-credential-test" <<SH
#!/bin/sh
[ "\$1 \$(cat)" = "get $registry" ] && echo '{"Username": "ada", "Secret": "secret"}'
SH
chmod +x "$tmp/bin/docker-credential-test"
echo "{\"auths\": {\"$registry\": {}}, \"credsStore\": \"test\"}" >"$HOME/.docker/config.json"
touch "$hub/cut"
PATH=$tmp/bin:$PATH counted 0 deploy "$registry/private/tools:1" --name private --worker
expect_text "$err" "trying again"
prints private 'cat /version' 7

step "a private image outlasts a single 429, and costs each manifest once"
publish 8
touch "$hub/busy"
PATH=$tmp/bin:$PATH counted 0 deploy "$registry/private/tools:1" --name private
requested 3 'GET /v2/.*/manifests/' # with the refused request
prints private 'cat /version' 8

step "skopeo's own login for the longest matching path applies"
publish 9
mkdir -p "$XDG_RUNTIME_DIR/containers"
jq -n --arg r "$registry" \
    '{auths: ({($r): "bob:other", ($r + "/private"): "ada:secret", ($r + "/private/too"): "eve:other"}
    | map_values({auth: @base64}))}' >"$XDG_RUNTIME_DIR/containers/auth.json"
counted 0 deploy "$registry/private/tools:1" --name private
requested 2 'GET /v2/.*/manifests/'
expect_equal "$(find "$XDG_RUNTIME_DIR" "$TMPDIR" -name config.json)" "" "the copies of the login that are left"

step "the tokens of a login through the browser do not reach skopeo"
hub=https://index.docker.io/v1/
jq -n --arg hub "$hub" '{auths: {($hub): {}, ($hub + "access-token"): {}, ($hub + "refresh-token"): {}}}' \
    >"$HOME/.docker/config.json"
mkdir "$tmp/spy"
printf '#!/bin/sh\ncp "$DOCKER_CONFIG/config.json" %s\nexit 1\n' "$tmp/seen.json" | install /dev/stdin "$tmp/spy/skopeo"
PATH=$tmp/spy:$PATH expect_exit 1 flyrpc deploy "$registry/private/tools:2" --name other --worker
expect_equal "$(jq -r '.auths | keys | join(" ")' "$tmp/seen.json")" "$hub" "the logins that skopeo sees"

step "a long Retry-After does not prolong the wait"
wait "$patient" && fail "the command waited for as long as the registry asked"
expect_text "$tmp/patient" "the rate limit of $registry is used up"
