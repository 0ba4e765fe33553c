#!/bin/bash
# A host builds Dockerfiles: for flyrpc, for the HTTP API and for Compose, with a cache for each user and with limits.
# The host has a small disk. One registry is public, and another needs a login.
# Labels: slow no-asan cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/isolated.sh"
run_isolated unpacked "" "$@"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/dash.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/official_images.sh"
needs perl
scopes=regions,run,launch,exec,read,destroy,watch

deploy() { flyrpc deploy --disk 20MB --memory 64MB --worker --builder host "$@"; }
# prints APP SCRIPT TEXT
prints() {
    expect_exit 0 flyrpc exec "$1" -- sh -c "$2"
    expect_equal "$(xargs <"$out")" "$3" "$2"
}
# upload APP DIRECTORY [MEMBERS] - starts the change `id`
upload() {
    tar -C "$2" -czf "$tmp/upload.tgz" .
    dash POST /v1/apps --json "{\"name\":\"$1\",\"archive_size\":$(wc -c <"$tmp/upload.tgz")${3:-}}"
    http_is 202
    id=$(json_get .change)
    dash PUT "/v1/changes/$id/archive" -T "$tmp/upload.tgz"
    http_is 202
}
change_is() { dash GET "/v1/changes/$id" && jq -e "$1" "$out" >/dev/null; }
# caches_are FILTER
caches_are() { flyrpc images cache --json 2>"$err" | jq -e ".caches | $1" >/dev/null; }
has_no_builder() { ! grep -qs builds_for "$tmp"/host/state/vms/*/vm.json; }
pulls() { grep -c '"GET /v2/.*/manifests/' "$tmp/registry.log"; }

step "two registries, and a host"
mirror_registries vfs
mount --bind "$HOME/.config/containers/registries.conf" /etc/containers/registries.conf # for the node's worker
shell_tree "$tmp/base" sleep
push_tree "$tmp/base" library/base:1
free_port
private=127.0.0.1:$port password=word-$$-$RANDOM
perl -e 'print "ada:", crypt($ARGV[0], q($2b$04$) . "a" x 21 . "e"), "\n"' "$password" >"$tmp/logins"
sed "s/$registry/$private/; \$a auth: {htpasswd: {realm: r, path: $tmp/logins}}" "$tmp/registry.yml" >"$tmp/private.yml"
"$program" serve "$tmp/private.yml" >"$tmp/private.log" 2>&1 </dev/null &
wait_for 60 "the private registry" curl -sf -o /dev/null -u "ada:$password" "http://$private/v2/"
printf '[[registry]]\nlocation = "%s"\ninsecure = true\n' "$private" >>"$HOME/.config/containers/registries.conf"
mkdir "$tmp/host" "$tmp/shop" "$tmp/stack" "$tmp/limits"
small_disk "$tmp/host" 1000M || skip "nothing can be mounted here"
cluster_init host --region SIN
free_port
dash_url=http://127.0.0.1:$port
start_member host --host --http "127.0.0.1:$port"
use_edges "$scopes" host
plans() { dash POST /v1/apps/plan --json '{"source":"base:1"}' && [ "$http" != 503 ]; }
wait_for 60 "the dashboard" plans

step "the HTTP API builds a Dockerfile with two stages"
cat >"$tmp/shop/Dockerfile" <<END
ARG VERSION=1
FROM absent:1 AS unused
FROM base:\$VERSION AS first
RUN cat /proc/sys/kernel/random/uuid >/stamp && cat /proc/self/uid_map >/ids && rm /usr/bin/env
RUN ! test -e $tmp/logins
FROM base:1
COPY --from=first /stamp /ids /
RUN --mount=type=bind,source=page,target=/page cat /page >/mounted
COPY . /app
RUN rm /usr/bin/env
USER www-data
RUN echo made >/tmp/note
HEALTHCHECK --interval=1s CMD test -e /stamp
CMD ["sleep", "1000"]
END
echo one | tee "$tmp/shop/ignored" >"$tmp/shop/page"
echo ignored >"$tmp/shop/.dockerignore"
upload shop "$tmp/shop" ',"worker":true'
wait_for 240 "the deploy" change_is .ended
expect_json '.exit_code == 0 and any(.said[]; contains("building on the host"))'
expect_json 'any(.notices[]; .level == "step" and .code == "build") and any(.notices[]; .level == "output")'
prints shop 'read -r inside outside _ </ids; echo $inside $((outside > 0)) /app/* /usr/bin/e*; cat /tmp/note' \
    "0 1 /app/Dockerfile /app/page /usr/bin/e* made"
expect_exit 0 flyrpc exec shop -- cat /stamp
stamp=$(<"$out")

step "a second build uses the cache, and asks no registry"
before=$(pulls)
echo two >"$tmp/shop/page"
expect_exit 0 deploy "$tmp/shop" --name shop --plan --json
expect_json '.builder.place == "host" and .builder.host != null and .builder.image == null'
expect_exit 0 deploy "$tmp/shop" --name shop
prints shop 'cat /stamp /app/page /mounted' "$stamp two two"
expect_equal "$(pulls)" "$before" "the requests for manifests"

step "a base image is updated on request, and downloaded only if its tag has moved"
mkdir "$tmp/moves"
printf 'FROM moves:1\nARG WORD=none\nARG UID=0\nARG a.b\nENV SAID=$WORD$UID\nCMD ["sleep", "1000"]\n' >"$tmp/moves/Dockerfile"
push_tree "$tmp/base" library/moves:1 --config.env BASE=old
expect_exit 0 deploy "$tmp/moves" --pull always
push_tree "$tmp/base" library/moves:1 --config.env BASE=new
echo 'services: {app: {build: {context: ., pull: true}, init: true}}' >"$tmp/moves/compose.yaml"
expect_exit 0 flyrpc deploy -f "$tmp/moves/compose.yaml" --name moved --builder host
expect_text "$err" "pulling moves:1"
prints moved/app 'echo $BASE' new
expect_exit 0 deploy "$tmp/moves" --pull always --build-arg WORD=given --build-arg UID=7 --build-arg a.b=c
refuse_text "$err" "pulling moves:1"
prints moves 'echo $BASE $SAID' "new given7" # the cache has the ENV step with another value
expect_exit 0 flyrpc apps destroy moves
expect_exit 0 flyrpc apps destroy moved

step "Compose builds from a private registry, whose login stays on this computer"
cat >"$tmp/stack/compose.yaml" <<'END'
services:
  app: {build: {context: ., args: {WORD: "it's here", LATER: null}}, init: true, command: sleep 1000}
END
digest=sha256:$(skopeo inspect --raw --tls-verify=false "docker://$registry/library/base:1" | sha256sum | head -c 64)
printf 'FROM %s\nARG WORD\nRUN echo "${#WORD}" >/word\n' "$private/library/base@$digest" >"$tmp/stack/Dockerfile"
expect_exit 64 flyrpc deploy -f "$tmp/stack/compose.yaml" --builder host
expect_text "$err" "sign in with"
mkdir "$HOME/.docker"
login=$(printf 'ada:%s' "$password" | base64)
printf '{"auths": {"%s": {"auth": "%s"}}}' "$private" "$login" >"$HOME/.docker/config.json"
expect_exit 0 flyrpc deploy -f "$tmp/stack/compose.yaml" --builder host
prints stack/app 'cat /word' 9

step "an argument without a value takes the service's variable, and a dropped argument is named"
printf 'ARG LATER\nARG ONCE\nRUN echo "$LATER" >/later\n' >>"$tmp/stack/Dockerfile"
expect_exit 0 flyrpc env set stack LATER=now
expect_text "$err" "deploy again to build"
expect_exit 0 flyrpc deploy -f "$tmp/stack/compose.yaml" --builder host --build-arg ONCE=1
prints stack/app 'cat /later' now

step "the HTTP API builds that project with a stored login"
expect_exit 0 bash -c 'flyrpc credentials set "$0" --user ada --no-verify <<<"$1"' "$private" "$password"
mkdir "$tmp/stack/app"
rm "$tmp/stack/Dockerfile"
printf 'FROM %s\nRUN echo stored >/word; sleep 1000 &\n' "$private/library/base:1" >"$tmp/stack/app/Dockerfile"
sed -i 's/context: \./context: app/' "$tmp/stack/compose.yaml"
upload stack "$tmp/stack"
wait_for 240 "the deploy" change_is .ended
expect_json '.exit_code == 0'
expect_text "$out" "drops the build argument ONCE"
prints stack/app 'cat /word' stored

step "a redeploy refuses to drop a build argument"
printf 'ARG ONCE\nRUN echo $ONCE >/once\n' >>"$tmp/stack/app/Dockerfile"
upload stack "$tmp/stack" ',"build_args":{"ONCE":"2"}'
wait_for 240 "the deploy" change_is .ended
expect_json '.exit_code == 0'
dash GET /v1/apps/stack/source
dash POST /v1/apps --json "{\"name\":\"stack\",\"source_version\":\"$(json_get .version)\"}"
id=$(json_get .change)
wait_for 240 "the redeploy" change_is .ended
expect_json '.exit_code == 64'
expect_text "$out" "was built with the argument ONCE"
expect_exit 0 flyrpc apps destroy stack

step "a step has a replica's name server, and can open its output as any user"
printf 'FROM base:1\nRUN cat /etc/resolv.conf\nUSER 1000\nRUN %s\nCMD ["sleep", "1000"]\n' \
    'cat /etc/resolv.conf >/dev/stderr' >"$tmp/limits/Dockerfile"
expect_exit 0 deploy "$tmp/limits" --name output --stop-signal KILL
expect_equal "$(grep ^nameserver "$err" | xargs)" "nameserver 127.0.0.11 nameserver 127.0.0.11" "both steps' name servers"
expect_exit 0 flyrpc apps destroy output

step "a hung build sees no login and no file of the host, and can be cancelled"
printf 'FROM base:1\nRUN echo "now" hanging && sleep 1000\n' >"$tmp/limits/Dockerfile"
upload hung "$tmp/limits"
wait_for 120 "the build's output" change_is 'any(.said[]?; contains("now hanging"))'
expect_exit 0 flyrpc list --json
builder=$(json_get 'map(select(.name != "shop" and .state == "started")) | max_by(.created_at).id')
printf '%s\n' "$password" "$login" "$stamp" >"$tmp/patterns"
# shellcheck disable=SC2016
flyrpc exec "$builder" -- sh -c 'grep -rlsFf - /cache /dev/shm /tmp /run /proc/[0-9]*/environ /proc/[0-9]*/cmdline
    ls -d "$0" /cache/lock 2>/dev/null' "$tmp" <"$tmp/patterns" >"$out" 2>"$err"
expect_equal "$(sed 's,.*/,,' "$out" | uniq | xargs)" "stamp lock" "the files that the builder finds"
prints shop 'cat /app/page' two
expect_exit 75 flyrpc images cache --delete
expect_text "$err" "a build is using it"
dash DELETE "/v1/changes/$id"
wait_for 120 "the deploy to end" change_is .ended
expect_json '.exit_code == 130'
wait_for 120 "the builder to go" has_no_builder

step "the host ends a build at its time limit"
expect_exit 64 deploy "$tmp/limits" --build-timeout 12s
expect_text "$err" "time limit of 12 s"

step "another user has another cache, and a huge build leaves the apps their disk"
ada=$FLYRPC_TOKEN
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/host/state" --subject bob --scope "$scopes")
caches_are 'length == 0' || fail "bob sees a cache"
sed '/^FROM base:1$/,$d' "$tmp/shop/Dockerfile" >"$tmp/limits/Dockerfile"
echo 'RUN echo "stamp" is $(cat /stamp) && cat /dev/zero >/huge' >>"$tmp/limits/Dockerfile"
expect_exit 64 deploy "$tmp/limits"
expect_text "$err" "stamp is "
refuse_text "$err" "$stamp"
expect_text "$err" "little is left of the disk space"
FLYRPC_TOKEN=$ada prints shop 'cat /bin/bash >/tmp/copy && cat /app/page' two
wait_for 120 "the builder to go" has_no_builder
expect_exit 77 flyrpc images cache --all
dash DELETE /v1/build-caches
expect_json '.caches == []'
FLYRPC_TOKEN=$ada

step "a cache is no volume, and gives way when the disk is short"
caches_are 'length == 1 and .[0].bytes > 0' || fail "the first user's cache is gone"
expect_exit 0 flyrpc volume list --json
expect_json 'length == 0'
fallocate -l "$(($(df --output=avail -m "$tmp/host" | tail -n 1) - 400))M" "$tmp/host/filler"
wait_for 60 "the cache to go" caches_are 'length == 0'
rm "$tmp/host/filler"
expect_exit 0 flyrpc trash list --json
refuse_text "$out" cache

step "a token or a host that cannot build says why"
FLYRPC_TOKEN=$(token_of host regions,run,launch,read,destroy) expect_exit 64 deploy "$tmp/limits"
expect_text "$err" "needs a token with the scope exec"
expect_exit 0 flyrpc apps destroy shop
stop_node host
start_member host --host --builder off
expect_exit 64 deploy "$tmp/limits"
expect_text "$err" "has the setting builder off"
