#!/bin/bash
# Standard files decide for a new app, a live app keeps its build, and notes that need no action share a line.
# Labels: slow
# shellcheck disable=SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
needs node npm buildah

# write PATH TEXT
write() { mkdir -p "$(dirname "$1")" && printf '%b\n' "$2" >"$1"; }
enter() { mkdir "$tmp/$1" && cd "$tmp/$1" || exit; }
plan() { expect_exit 0 flyrpc deploy --plan --json "$@"; }

start_node a --host --host-cores 8 --region SIN
use a regions,launch,run,read,destroy,exec
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
wait_for 30 "the host" has_host

step "a Compose file loses to an application, but not to the settings of a tool"
enter project
write compose.yaml 'services: {db: {image: "db:1"}}'
while read -r wanted name text; do
    write "$name" "$text"
    expect_exit "$wanted" flyrpc deploy --plan --json
    if [ "$wanted" = 0 ]; then expect_json '.services | length == 1'; else expect_text "$err" "is not deployed"; fi
    rm "$name"
done <<'ROWS'
0 package.json {"devDependencies": {"prettier": "3"}}
0 requirements.txt pre-commit
0 pyproject.toml [tool.pytest]
0 Gemfile gem "rake"
0 _config.yml theme: minima
64 requirements.txt flask
64 Gemfile gem "sinatra"
64 mix.exs
ROWS

step "a server without a start script keeps the Compose file that runs it"
write package.json '{"dependencies": {"express": "4"}}'
write src/server.js 'app.listen(80)'
plan
expect_json '.start == "node src/server.js"'
write compose.yaml 'services: {db: {image: "db:1"}, web: {image: "node:22", volumes: [".:/srv:ro"]}}'
plan
expect_json '.services | length == 2'

step "so does Django with DEBUG on"
rm -r package.json src
write manage.py '"DJANGO_SETTINGS_MODULE", "settings"'
write settings.py 'DEBUG = True'
plan
expect_json '.services | length == 2'
write settings.py '"django.contrib.staticfiles"\nDEBUG = False'
plan
expect_text "$err" "Django serves no static files"

step "notes that need no action share one line for each file"
write compose.yaml 'version: "3"\nservices:\n  a: {image: a, expose: [1], labels: [a], volumes: ["./x:/x"]}
  b: {image: b, expose: [2]}'
expect_exit 0 flyrpc deploy --plan -f compose.yaml
expect_text "$out" "compose.yaml: ignored: version, expose, labels; created as empty directories: ./x"
expect_equal "$(grep -c ^note "$out")" 1
plan -f compose.yaml
expect_json '.notes | length == 5'
enter folded
write Procfile 'web: sleep 1000'
write app.json '{"name": "a", "logo": "b", "env": {}}'
write fly.toml 'swap_size_mb = 1\nconsole_command = "sh"\nmistake = 1'
expect_exit 0 flyrpc deploy --plan
expect_text "$err" "app.json: ignored: name, logo ("
expect_text "$err" "app.json:1: env is ignored: use [env]"
expect_text "$err" "fly.toml: ignored: swap_size_mb, console_command ("
expect_text "$err" "unknown key mistake"
plan
expect_json '.notes | length == 6'

step "bun.lock and mise.toml decide for a new app, but not for a live one"
enter shop
write Procfile 'worker: sleep 1000' # like an older release, this one records no rule for versions
expect_exit 0 flyrpc deploy
write Procfile 'worker: node -e "setInterval(Date, 1e6)"'
write word/package.json '{"name": "word", "version": "1.0.0"}'
write package.json '{"dependencies": {"word": "file:word"}}'
write bun.lock '{}'
write mise.toml '[tools]\nnode = "98"'
plan --name new
expect_json '.runtime | .images == ["oven/bun:1", "node:98"] and (.dockerfile | contains("bun install --frozen"))'
expect_json '.notes == []'
plan
expect_json '.runtime.kind == "host"'
expect_text "$err" "bun.lock is ignored"
expect_text "$err" "mise.toml:2: node is ignored"

step "hosts that cannot follow them build with a warning, and later deploys still read mise.toml"
expect_exit 0 flyrpc deploy --name new --runtime host
expect_text "$err" "warning: bun.lock is ignored, because npm installs the packages"
expect_text "$err" "warning: mise.toml requires Node.js 98"
expect_exit 0 flyrpc env set new A=1
plan --name new --runtime image
expect_json '.runtime.images == ["oven/bun:1", "node:98"]'

step "replicas that install their own packages get no token"
enter installs
write Procfile 'worker: sleep 1000'
write word/package.json '{"name": "word", "version": "1.0.0"}'
write package.json '{"dependencies": {"word": "file:word"}}'
write .npmrc '//npm.example/:_authToken=sesame'
FLYRPC_TOKEN=$(flyrpc token narrow --scope regions,launch,run,read,destroy) expect_exit 0 flyrpc deploy --runtime host
expect_text "$err" "leaves out .npmrc, which has a token"
expect_exit 0 flyrpc exec installs -- ls -A
expect_text "$out" package.json
refuse_text "$out" .npmrc

step "a live program with a command does not become the project that its Compose file names"
enter bot
touch requirements.txt
expect_exit 0 flyrpc deploy --worker -- sleep 1000
write compose.yaml 'name: other\nservices: {db: {image: "db:1"}}'
plan
expect_json '.name == "bot" and .services == null'

step "Laravel's key and migrations are named until the app has them"
enter blog
write artisan 'use Illuminate'
write public/index.php '<?php'
plan
expect_json '.notes | length == 2'
expect_text "$err" "Laravel needs APP_KEY"
expect_text "$err" "release: php artisan migrate --force"
write Procfile 'release: php artisan migrate --force'
plan --secret APP_KEY=hidden
expect_json '.notes == [] and .start == "apache2-foreground" and (.runtime.dockerfile | contains("enable redis ||"))'
plan --env REDIS_URL=redis://cache
expect_json '.runtime.dockerfile | contains("enable redis\n")'

for name in shop new bot; do expect_exit 0 flyrpc apps destroy "$name"; done
stop_node a
