#!/bin/bash
# How `flyrpc deploy` chooses a Compose project, what later deploys keep, and what commands do to one service.
# Labels: cost=200 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/compose/stack.sh"

box=$tmp/box
# inside SERVICE SCRIPT EXPECTED
inside() {
    expect_exit 0 fly exec "$1" -- sh -c "$2"
    expect_equal "$(cat "$out")" "$3" "the output of '$2' in $1"
}
refused() {
    expect_exit 64 fly "${@:2}"
    expect_text "$err" "$1"
}
services_are() {
    expect_exit 0 fly ps box --json
    expect_equal "$(jq -r 'map(.process) | sort | join(" ")' "$out")" "$*" "the replicas"
}
commit_all() {
    git -C "$1" init -q -b main && git -C "$1" add . &&
        git -C "$1" -c user.name=test -c user.email=test@example.com commit -qm first || fail "cannot commit"
}
edge_deploy_ended() {
    expect_exit 0 fly rpc call --json fly.v1.Deploys/Get "{\"id\":\"$1\",\"wait_ms\":2000}"
    jq -e '.state | test("SUCCEEDED|FAILED")' "$out" >/dev/null
}
# plan_on_edge DIRECTORY - leaves the plan in $out
plan_on_edge() {
    local id
    tar -C "$1" -czf "$tmp/source.tgz" .
    expect_exit 0 fly rpc call --json fly.v1.Deploys/Start \
        "{\"action\":\"DEPLOY_ACTION_PLAN\",\"archive_size\":$(wc -c <"$tmp/source.tgz")${2:-}}"
    id=$(json_get .id)
    expect_exit 0 fly rpc call --json fly.v1.Deploys/Upload "{\"id\":\"$id\",\"data\":\"$(base64 -w0 "$tmp/source.tgz")\"}"
    wait_for 60 "the plan" edge_deploy_ended "$id"
    json_get .result >"$tmp/plan"
    cp "$tmp/plan" "$out"
}

stack_hosts_up
power_off 3
printf '{"state": "%s", "host-access": "%s"}\n' "$tmp/home3/state" "$tmp/access.json" \
    >"$tmp/home3/.config/flylight/flynode.json"
power_on 3
image_begin idle
image_push idle:latest --config.cmd sleep --config.cmd infinity
mkdir -p "$box"/{data,idle}
echo old >"$box/data/from-docker"
echo one >"$box/app.conf"
echo COLOUR=red >"$box/prod.env"
cat >"$box/compose.yaml" <<'YAML'
x-idle: &idle {image: idle, init: true}
services:
  app:
    <<: *idle
    environment: {COLOUR: "${COLOUR:?}", PORT: 1234}
    volumes: [./data:/data, ./app.conf:/etc/app.conf]
    configs: [banner]
    labels: {a: b}
    dns_search: shop.test
  Side.car:
    <<: *idle
    volumes: [./data:/seen:ro]
  debug:
    <<: *idle
    profiles: [debug]
configs:
  banner: {content: welcome}
YAML

step "a refusal changes nothing"
refused "COLOUR is required" deploy "$box"
refused "--count does not apply to a Compose project" deploy "$box" --env-file prod.env --count 2
printf 'services:\n  app:\n    volumes: [/var/run/docker.sock:/s]\n' >"$box/socket.yaml"
refused "socket.yaml:3: services.app.volumes" deploy "$box" --env-file prod.env -f compose.yaml -f socket.yaml
expect_exit 0 fly apps --json
expect_json 'length == 0'

step "a directory with only a Compose file deploys it, although it has a directory with the image's name"
(cd "$box" && stack_deploy --env-file prod.env --profile debug) || exit
expect_text "$err" "compose.yaml:8: services.app.labels: has no effect"
services_are Side.car app debug
inside box/app 'echo $COLOUR $PORT $(cat /banner /data/from-docker /etc/app.conf)' "red 1234 welcomeold one"
inside box/debug 'echo ${PORT-none}' none
inside box/app 'grep search /etc/resolv.conf' "search flylight.internal shop.test"
expect_exit 1 fly exec nest/app -- true
expect_text "$err" "no app"

step "services with volumes share a range of host IDs, also with a one-off VM, and other services do not"
expect_exit 0 fly exec box/app -- cat /proc/self/uid_map
shared_ids=$(cat "$out")
inside box/Side.car 'cat /proc/self/uid_map' "$shared_ids"
expect_exit 0 fly run box/app -- cat /proc/self/uid_map
expect_text "$out" "$shared_ids"
expect_exit 0 fly exec box/debug -- cat /proc/self/uid_map
[ "$(cat "$out")" != "$shared_ids" ] || fail "a service without volumes shares the range"

step "later deploys keep the project, its variables file and its profile"
echo 'FROM scratch' >"$box/Dockerfile"
stack_deploy "$box" --json
expect_json '.release == 1 and .started == 0'
stack_deploy "$box" --unset profile --json
expect_json '.started == 0'
services_are Side.car app
refused "box is a Compose project" deploy idle --name box
stack_deploy "$box" --name other --plan
expect_text "$err" "use --file compose.yaml"

step "a service's writes and the user's edits both survive"
inside box/app 'echo new >/data/written' ""
echo two >"$box/app.conf"
rm -r "$box/data"
stack_deploy "$box"
inside box/app 'echo $(cat /data/from-docker /data/written /etc/app.conf)' "old new two"
inside box/Side.car 'cat /seen/written; touch /seen/x 2>/dev/null || echo read-only' $'new\nread-only'

step "secrets, scale, stop and restart take one service"
app=$(stack_ids box app)
expect_exit 0 fly secrets set box/Side.car KEY=side
expect_exit 0 fly scale box/Side.car 2
stack_deploy "$box" --json
expect_json '.started == 0'
services_are Side.car Side.car app
inside box/Side.car 'echo $KEY' side
inside box/app 'touch /dev/shm/mark; echo ${KEY-none}' none
expect_exit 0 fly stop box/Side.car --wait
stack_is box '.healthy == 1 and .desired == 1' || fail "the other service stopped too"
expect_exit 0 fly start box/Side.car --wait
expect_exit 0 fly restart box/Side.car
inside box/app 'ls /dev/shm' mark
expect_equal "$(stack_ids box app)" "$app" "the replica of the other service"
refused "box has no service 'nothing'" ps box/nothing
expect_exit 0 fly restart box
inside box/app 'ls /dev/shm' ""

step "a rollback keeps each service's secrets"
expect_exit 0 fly rollback box
inside box/app 'echo $(cat /etc/app.conf /data/from-docker /data/written) ${KEY-none}' "one old new none"
inside box/Side.car 'echo $KEY' side
expect_exit 0 fly releases box --json
expect_json '.[0].copies == 3 and ([.[1:][].copies] | add) == 0'

step "a host's refusal names the setting"
printf 'services:\n  app:\n    volumes: [%s:/host]\n' "$tmp/images" >"$box/host.yaml"
run fly deploy "$box" -f compose.yaml -f host.yaml
[ "$code" -ne 0 ] || fail "a host path was mounted without permission"
expect_text "$err" '"paths"'

step "a service runs on the one host that allows its path"
printf '{"paths": ["%s"]}\n' "$tmp/images" >"$tmp/access.json"
mkdir "$tmp/bound"
printf 'services:\n  app: {image: idle, init: true, volumes: ["%s:/host:ro"], cpus: 0.5, ports: ["443:443"]}\n' \
    "$tmp/images" >"$tmp/bound/compose.yaml"
stack_deploy "$tmp/bound"
expect_text "$err" "port 443 belongs to the edges' proxy"
inside bound 'ls /host' idle
inside bound 'cd /sys/fs/cgroup; cat cpu.max cpu/cpu.cfs_quota_us 2>/dev/null | sed "s/ .*//"' 50000
expect_exit 0 fly ps bound --json
expect_json '.[0].machine | startswith("host3")'

step "an inline Dockerfile and a context in a git repository"
mkdir -p "$tmp/library/sub" "$tmp/built"
printf 'FROM idle\nCOPY word /word\n' >"$tmp/library/sub/Dockerfile"
echo cloned >"$tmp/library/sub/word"
commit_all "$tmp/library"
cat >"$tmp/built/compose.yaml" <<YAML
services:
  cloned: {build: "file://$tmp/library#main:sub", init: true}
  inline: {build: {dockerfile_inline: "FROM idle\\nENV WORD=inline"}, init: true}
YAML
stack_deploy "$tmp/built"
inside built/cloned 'cat /word' cloned
inside built/inline 'echo $WORD' inline

step "a service keeps its image until the user pulls, and a digest overrides a tag"
push_version() { image_push moving:latest --config.cmd sleep --config.cmd infinity --config.env "VERSION=$1"; }
push_version 1
digest=$(at "$laptop" skopeo inspect --tls-verify=false --format '{{.Digest}}' "docker://$registry/library/moving")
mkdir -p "$tmp"/tags/files/uploads
cat >"$tmp/tags/compose.yaml" <<YAML
version: "3"
services:
  kept: {image: moving, init: true, volumes: [./files:/files]}
  fresh: {image: moving, init: true, pull_policy: always}
  exact: {image: "moving:latest@$digest", init: true}
YAML
touch "$tmp"/tags/files/{tracked,obsolete}
commit_all "$tmp/tags"
touch "$tmp"/tags/files/{uploads/photo,dump.rdb}
cp -r "$tmp/library" "$tmp/tags/files"
stack_deploy "$tmp/tags"
expect_text "$err" "compose.yaml:1: version: has no effect"
push_version 2
stack_deploy "$tmp/tags" --json
expect_json '.started == 1'
inside tags/kept 'echo $VERSION' 1
inside tags/fresh 'echo $VERSION' 2
refused "is not one of always, missing" deploy "$tmp/tags" --pull sometimes
stack_deploy "$tmp/tags" --pull always
inside tags/kept 'echo $VERSION' 2
inside tags/exact 'echo $VERSION' 1

step "a checkout without the untracked data removes only the files that git tracked"
rm -r "$tmp"/tags/files/{uploads,obsolete,library}
stack_deploy "$tmp/tags"
inside tags/kept 'cd /files; echo * uploads/* library/sub/w*' \
    "dump.rdb library tracked uploads uploads/photo library/sub/word"

step "later deploys keep a variables file that changed no service"
touch "$tmp/tags/empty.env"
stack_deploy "$tmp/tags" --env-file "$tmp/tags/empty.env" --json
expect_json '.started == 0'
stack_deploy "$tmp/tags"
expect_text "$err" "keeping --env-file"

step "a git repository, and an archive on an edge"
mkdir "$tmp/notes"
printf 'services:\n  app: {image: idle, init: true, volumes: ["./text:/text:ro"]}\n' >"$tmp/notes/compose.yaml"
echo hello >"$tmp/notes/text"
commit_all "$tmp/notes"
stack_deploy "file://$tmp/notes"
inside notes/app 'cat /text' hello
printf 'name: pasted\nservices:\n  app: {build: ., environment: ["SEEN=${HOME:-nothing}"]}\n' >"$tmp/notes/compose.yaml"
rm -rf "$tmp/notes/.git"
echo 'FROM idle' >"$tmp/notes/Dockerfile"
plan_on_edge "$tmp/notes" ',"compose_files":["compose.yaml"]'
expect_json '.name == "pasted" and .compose.services.app.environment.SEEN == "nothing"'
expect_json '.unsupported == [] and .services[0].builder.place == "host"'
