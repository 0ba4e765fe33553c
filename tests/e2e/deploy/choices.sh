#!/bin/bash
# A repository states what is deployed, and a live app keeps its kind. Pushes get advice that they can follow, and a
# changed variable reaches the build.
# Labels: slow no-asan cost=20
# shellcheck disable=SC2016,SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"

needs skopeo curl git npm
[ -n "${FLY_ISOLATED:-}" ] || skip "needs a mount namespace of its own"
export HOME=$tmp/home GIT_CONFIG_NOSYSTEM=1 GIT_TERMINAL_PROMPT=0
mkdir -p "$HOME"

# write PATH TEXT
write() { mkdir -p "$(dirname "$1")" && printf '%b\n' "$2" >"$1"; }
enter() { mkdir "$tmp/$1" && cd "$tmp/$1" || exit; }
plan() { expect_exit 0 flyrpc deploy --plan --json "$@"; }
# push APP [OPTION...] - commits the directory and pushes it
push() {
    git add -A && git -c user.name=t -c user.email=t@example.com commit -q --allow-empty -m change &&
        git push "${@:2}" "http://git:$FLYRPC_TOKEN@$dashboard/git/$1.git" HEAD:main
}
# runs APP PROCESSES
runs() {
    expect_exit 0 fly_release "$1"
    expect_equal "$(jq -r '[.processes[].record.name] | sort | join(" ")' "$out")" "$2" "the processes of $1"
}

step "a host with a dashboard, and a registry"
free_port
image=127.0.0.1:$port/small:bare
python3 "$root/tests/e2e/lib/small_images.py" "$tmp/hub/oci" "$FLY_BIN/fly_responder"
python3 "$root/tests/e2e/lib/faulty_registry.py" "$tmp/hub" "$port" >"$tmp/registry.log" 2>&1 </dev/null &
wait_for 60 "the registry" curl -s -o /dev/null "http://127.0.0.1:$port/v2/"
printf '[[registry]]\nlocation = "%s"\ninsecure = true\n' "${image%/*}" >"$tmp/registries.conf"
mount --bind "$tmp/registries.conf" /etc/containers/registries.conf || skip "cannot configure the node's worker"
free_port
dashboard=127.0.0.1:$port
start_node a --host --host-cores 8 --region SIN --http "$dashboard"
use a regions,launch,run,read,destroy,exec
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
wait_for 30 "the host" has_host
cache="  cache: {image: '$image', volumes: ['./docker:/init']}"

step "a first deploy takes a Compose file only if it runs the app beside it"
enter php
write public/index.php '<?php'
write docker/init.sql ''
write compose.yaml "services:\n$cache"
plan
expect_json '.services == null and .alternative.compose_files == ["compose.yaml"]'
expect_text "$err" "neither builds nor mounts the app beside it"
write compose.yaml "services:\n$cache\n  web: {image: '$image', volumes: ['.:/app']}"
plan
expect_json '(.services | length) == 2 and .alternative.kind == "program"'
write flylight.toml 'compose_files = []'
plan
expect_json '.services == null and .notes == []'
rm flylight.toml
write package.json '{,}'
expect_exit 64 flyrpc deploy --plan
expect_text "$err" "package.json:1:"

step "the document root"
enter pages
write src/index.php '<?php'
expect_exit 64 flyrpc deploy --plan
expect_text "$err" "found src/index.php"
write flylight.toml 'document_root = "./src/"'
plan
expect_json '.runtime.dockerfile | contains("DocumentRoot /app/src") and contains("sqlite")'
write docs/index.html page
plan --document-root docs
expect_json '.site == "docs"'
expect_exit 64 flyrpc deploy --plan --document-root ../php
expect_text "$err" "the document root '../php'"

step "the pages for admins are not taken for the whole site"
enter links
write admin/index.php '<?php'
write loader.php '<?php'
expect_exit 64 flyrpc deploy --plan
plan --document-root .
expect_text "$out" apache2-foreground

step "a Dockerfile in lower case is named, and a Compose service builds it"
enter lower
write dockerfile 'FROM scratch'
expect_exit 64 flyrpc deploy --plan
expect_text "$err" "to build dockerfile, rename it to Dockerfile"
write Procfile 'worker: sleep 1000'
plan
expect_text "$err" "dockerfile:1: this file is ignored: to build it instead"
write compose.yaml 'services: {web: {build: .}}'
expect_exit 0 flyrpc deploy --plan -f compose.yaml

step "a script with Windows line ends, and an app that expects its database on localhost"
enter board
write Procfile 'worker: ./run'
write run '#!/bin/sh\r\nsleep 1000\r'
chmod +x run
expect_exit 1 flyrpc deploy
expect_text "$err" "Windows line ends"
write run '#!/bin/sh\necho Error: connect ECONNREFUSED 127.0.0.1:27017\nexit 1'
expect_exit 1 flyrpc deploy
expect_text "$err" "cannot connect to MongoDB on localhost:27017"
write run '#!/bin/sh\necho Error: connect ECONNREFUSED 127.0.0.1:6379\nexec sleep 1000'
expect_exit 0 flyrpc deploy
expect_text "$err" "cannot connect to Redis on localhost:6379"
expect_text "$err" "flyrpc databases add redis --to board"
expect_exit 0 flyrpc apps destroy board

step "the advice for a missing database keeps the app's audience"
write Procfile 'web: ./run'
write run '#!/bin/sh\necho Error: connect ECONNREFUSED 127.0.0.1:6379\nexit 1'
expect_exit 1 flyrpc deploy --private
expect_text "$err" "flyrpc databases add redis --to board\`, and repeat this deploy with the same options"

step "a Dockerfile's plan names what it leaves out, and which variables its build gets"
enter both
write Dockerfile 'FROM scratch\nARG API\nARG COLOUR\nARG KEY'
write compose.yaml "services: {web: {image: 'you/both:1', volumes: ['./data:/store']}}"
plan
expect_text "$err" "a published image of this app, and this deploy leaves out the volume ./data at /store"
write compose.yaml "services:\n  web: {build: ., volumes: ['orders:/store']}\n$cache\nvolumes: {orders: {}}"
write flylight.toml '[env]\nURL = "there"\nCOLOUR = "red"\n[build.args]\nAPI = { variable = "URL" }'
plan --secret KEY=hidden
expect_json '.build_args == {API: "there"}'
expect_text "$err" "leaves out the service cache and the volume orders at /store"
expect_text "$err" "Dockerfile:3: ARG COLOUR does not get the app's variable"
expect_text "$err" "Dockerfile:4: ARG KEY does not get the secret"
expect_exit 64 flyrpc deploy --plan --secret URL=hidden
expect_text "$err" "URL is a secret"
write Dockerfile 'FROM scratch\nVOLUME ["/other", "/store"]'
plan
expect_text "$err" "leaves out the service cache;"
echo 'FROM scratch' >>Dockerfile
plan
expect_text "$err" "the volume orders at /store"

step "a Compose file with the app's published image is named, and so is the sample of a missing file"
enter notes
write Dockerfile 'FROM scratch'
write compose.yaml "services: {web: {image: you/notes, env_file: .env, environment: {KEY: hidden}, volumes: ['./d:/d']}}"
touch .env.example
plan
expect_text "$err" 'with `build: .` in place of that image'
refuse_text "$err" hidden
expect_exit 64 flyrpc deploy --plan -f compose.yaml
expect_text "$err" "copy .env.example to that name"

step "a failed push shows the app's log in plain lines"
enter counter
write Procfile 'web: sh start'
write start 'printf "\033[1;33mMissing\033[0m COUNTER_REDIS_URL\n"; exit 1'
git init -q
expect_exit 1 push counter
expect_text "$err" "Missing COUNTER_REDIS_URL"

step "a push is told which line names its subdirectory, and later pushes keep the option"
enter shop
git init -q
write api/flylight.toml "[build]\nimage = '$image'"
expect_exit 1 push shop
expect_text "$err" "found api/flylight.toml"
expect_text "$err" 'use `subdirectory = "PATH"` at the top of flylight.toml'
! grep -q -e ' --' "$err" || fail "the push is told of an option"
expect_equal "$(grep -c "cannot detect" "$err")" 1 "the lines with the error"
ln -s /etc outside
expect_exit 1 push shop -o subdirectory=outside
expect_text "$err" "'outside' is a symbolic link that may point outside the repository"
echo outside >.flylightignore
expect_exit 1 push shop -o subdirectory=outside
refuse_text "$err" "is a symbolic link"
expect_exit 0 push shop -o subdirectory=api
rm outside .flylightignore
write index.html other
expect_exit 0 push shop
runs shop web
expect_json '.processes[0].workload.image != null'
expect_exit 64 flyrpc deploy --name shop
expect_text "$err" "shop runs the subdirectory api"
expect_exit 0 flyrpc deploy api --name shop --plan

step "a push of an annotated tag is told how to push its commit"
git -c user.name=t -c user.email=t@example.com tag -am v1 v1
expect_exit 1 git push "http://git:$FLYRPC_TOKEN@$dashboard/git/shop.git" v1:refs/heads/main
expect_text "$err" "'TAG^{commit}:refs/heads/main'"
expect_exit 0 git push "http://git:$FLYRPC_TOKEN@$dashboard/git/shop.git" 'v1^{commit}:refs/heads/main'

step "a live program stays one, until its file says otherwise"
write api/compose.yaml "services:\n  cache: {image: '$image'}"
rm api/flylight.toml
expect_exit 1 push shop
expect_text "$err" 'shop runs one program; to replace it with the services of compose.yaml, use `compose_files = ['
runs shop web
write api/prod.yaml "services:\n  one: {image: '$image'}\n  two: {image: '$image', profiles: [more]}"
write api/flylight.toml 'compose_files = ["prod.yaml"]\nprofiles = ["more"]'
expect_exit 0 push shop
runs shop "one two"

step "a redeploy keeps the file's choice, and a push follows the file"
api() { curl -fsS -H "Authorization: Bearer $FLYRPC_TOKEN" "http://$dashboard/v1/$1" "${@:2}"; }
version=$(api apps/shop/source | jq -r .version)
expect_exit 0 api 'apps?wait=4m' --json "{\"name\": \"shop\", \"source_version\": \"$version\"}"
runs shop "one two"
write api/flylight.toml 'compose_files = ["prod.yaml"]'
write api/package.json '{,}'
expect_exit 0 push shop
runs shop one
write api/flylight.toml "compose_files = []\n[build]\nimage = '$image'"
expect_exit 0 push shop
runs shop web
rm index.html
expect_exit 1 push shop -o unset=subdirectory
expect_text "$err" "cannot detect a start command"
expect_text "$err" "a static site needs an index.html"
expect_exit 0 flyrpc apps destroy shop --yes

step "a program that becomes a project is told how to keep its volume"
enter ledger
echo row >rows
tar -c rows | flyrpc volume import old-rows >"$out" 2>"$err" || fail "cannot create the volume"
expect_exit 0 flyrpc deploy "$image" --name ledger --volume old-rows:/store
write compose.yaml "services: {app: {image: '$image', volumes: ['kept:/store']}}\nvolumes:\n  kept: {}"
expect_exit 0 flyrpc deploy -f compose.yaml --name ledger
expect_text "$err" "app starts without the app's data in /store"
sed -i "s/kept: {}/$(grep -o 'kept: {name: [^}]*}' "$err")/" compose.yaml
expect_exit 0 flyrpc deploy
refuse_text "$err" "starts without"
expect_text "$err" "app mounts volume 'old-rows' at /store"
expect_equal "$(flyrpc volume export old-rows </dev/null 2>"$err" | tar -xO ./rows)" row "the data"
expect_exit 0 flyrpc apps destroy ledger --yes

step "a changed variable reaches a build script with the next deploy"
enter front
write package.json '{"scripts": {"build": "echo $API >api"}}'
write Procfile 'web: sleep 1000'
expect_exit 0 flyrpc deploy --worker
expect_exit 0 flyrpc env set front API=there
expect_text "$err" "deploy again to build"
expect_exit 0 flyrpc deploy
expect_exit 0 flyrpc exec front -- cat api
expect_text "$out" there
expect_exit 0 flyrpc deploy --json
expect_json '.started == 0'

step "a program that loses its start command does not become a site"
rm Procfile package.json
write index.html page
expect_exit 64 flyrpc deploy --unset worker
expect_text "$err" "front runs a program"
plan --unset worker --document-root .
expect_json '.site == ""'
