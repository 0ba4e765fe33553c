#!/bin/bash
# deploy --plan: ignore files decide what is uploaded, and files that git ignores cause a warning.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

needs git
free_port
app=$tmp/app
plan() { flyrpc deploy --plan --edge "tcp://127.0.0.1:$port" --timeout 100ms "$@"; }
uploads() { expect_json "[.upload.entries[].path] | sort == $1"; }

step "a git-ignored file is uploaded with a warning"
mkdir -p "$app/logs/old" "$app/src"
echo 'web: ./run' >"$app/Procfile"
printf '.env\nlogs\n' >"$app/.gitignore"
echo A=1 | tee "$app/.env" "$app/logs/a" "$app/logs/old/keep" "$app/src/.env" >/dev/null
git -C "$app" init -q
expect_exit 0 plan "$app" --json
expect_json '.upload | .files == 6 and .bytes == 37 and .git_ignored == [".env", "logs/", "src/.env"]'
expect_text "$err" "may be private: .env, logs/, src/.env"

step "an untracked .env causes a warning without a .gitignore, and an unused .npmrc is not uploaded"
mkdir "$tmp/plain"
touch "$tmp/plain/"{index.html,.env,.env.example,.npmrc}
git -C "$tmp/plain" init -q
expect_exit 0 plan "$tmp/plain" --json
expect_json '.upload.git_ignored == [".env"]'
uploads '[".env", ".env.example", "index.html"]'
git -C "$tmp/plain" add -f .env
expect_exit 0 plan "$tmp/plain"
refuse_text "$err" "private"

step ".flylightignore extends .dockerignore"
printf '**/.env\nlogs\n.*\n' >"$app/.dockerignore"
expect_exit 0 plan "$app/" --json
uploads '["Procfile", "src/"]'
refuse_text "$err" "private"
echo '!logs/*/keep' >"$app/.flylightignore"
expect_exit 0 plan "$app"
expect_text "$out" "15 B in 2 files"
expect_text "$out" "logs/: 4 B in 1 file"
expect_text "$out" ".dockerignore, .flylightignore"

step "ignorefile replaces .dockerignore, and mistakes are refused with their line"
printf '[build]\nignorefile = "other"\nbuild-target = "x"\n' >"$app/fly.toml"
expect_exit 64 plan "$app"
expect_text "$err" "fly.toml:2: the ignore file other does not exist"
printf 'src\n[\n' >"$app/other"
expect_exit 64 plan "$app"
expect_text "$err" "other:2: invalid pattern"
printf '*\n!.env\n' >"$app/other"
expect_exit 0 plan "$app" --json
uploads '[".env", "logs/"]'
expect_text "$err" "fly.toml:3: build.build-target is ignored"
expect_exit 64 plan "$app" --build-arg A=1

step "a Dockerfile that serves .git causes a warning"
git init -q "$tmp/served"
while read -r check text; do
    printf '%b\n' "$text" >"$tmp/served/Dockerfile"
    expect_exit 0 plan "$tmp/served"
    "$check" "$err" "copies .git"
done <<'ROWS'
refuse_text FROM node\nCOPY . .
refuse_text FROM php:8-apache\nWORKDIR /app\nCOPY . .
refuse_text FROM nginx\nCOPY ./site /usr/share/nginx/html
refuse_text FROM node\nCOPY . /var/www\nFROM nginx\nCOPY --from=0 / /var/www
refuse_text FROM php:8-apache\nCOPY . .\nRUN rm -r .git
expect_text FROM php:8-apache\nCOPY --chown=33 . .\nRUN rm -r .github
expect_text FROM python\nADD . .\nCMD ["python", "-m", "http.server"]
expect_text FROM nginx\ncopy [ "./", "/usr/share/nginx/html/" ]
ROWS
echo .git >"$tmp/served/.flylightignore"
expect_exit 0 plan "$tmp/served"
refuse_text "$err" "copies .git"

step "so does one that ends with a stage for development, or copies the results of a build"
printf 'FROM nginx AS prod\nCOPY dist/ /srv\nFROM node AS dev\n' >"$tmp/served/Dockerfile"
expect_exit 0 plan "$tmp/served"
expect_text "$err" "deploy with --build-target prod"
expect_exit 0 plan "$tmp/served" --build-target prod
expect_text "$err" "copies dist, which the source lacks"
mkdir "$tmp/served/dist"
for target in prod dev; do
    expect_exit 0 plan "$tmp/served" --build-target "$target"
    refuse_text "$err" "warning"
done

step "so does one that leaves out the app beside it"
touch "$tmp/served/index.php"
while read -r check text; do
    printf 'FROM php:8-apache\n%b\n' "$text" >"$tmp/served/Dockerfile"
    expect_exit 0 plan "$tmp/served"
    "$check" "$err" "copies no file of the source"
done <<'ROWS'
refuse_text COPY index.php .\nFROM php\nCOPY --from=0 /var/www /var/www
refuse_text RUN --mount=target=/src cp /src/index.php .
expect_text COPY --from=composer /usr/bin/composer /usr/bin
ROWS
echo 'build.dockerfile = "Dockerfile"' >"$tmp/served/flylight.toml"
expect_exit 0 plan "$tmp/served"
refuse_text "$err" "copies no file of the source"

step "a directory of tests is not suggested as the app"
mkdir -p "$tmp/several/"{test,web}
touch "$tmp/several/"{test,web}/Procfile
expect_exit 64 plan "$tmp/several"
expect_text "$err" "use --subdirectory web"

step "a package that needs its workspace gets a start command instead"
rm "$tmp/several/web/Procfile"
echo '{"scripts": {"start": "node ."}, "dependencies": {"a": "workspace:*"}}' >"$tmp/several/web/package.json"
expect_exit 64 plan "$tmp/several"
expect_text "$err" "web: cd web && npm start"

step "a Compose file for production comes first"
touch "$tmp/several/compose.prod.yml"
expect_exit 64 plan "$tmp/several"
expect_text "$err" "use --file compose.prod.yml"

step "the patterns for a site are relative to the app's directory"
mkdir -p "$tmp/site/public"
touch "$tmp/site/public/"{index.html,draft.html}
echo public/draft.html >"$tmp/site/.flylightignore"
expect_exit 0 plan "$tmp/site" --json
uploads '["index.html"]'
echo public >"$tmp/site/.flylightignore"
expect_exit 64 plan "$tmp/site"
expect_text "$err" "excludes the site's public/index.html"

step "a site leaves out the files that hold secrets"
site=$tmp/leaky
mkdir -p "$site/certs"
echo A=1 | tee "$site/"{index.html,prod.env,values.txt,env.js,config.php.bak} >/dev/null
echo 'app = "leaky"' >"$site/flylight.toml"
echo '-----BEGIN EC PRIVATE KEY-----' | tee "$site/id_ecdsa" "$site/tls.pem" "$site/howto.html" >/dev/null
echo '-----BEGIN CERTIFICATE-----' >"$site/certs/ca.pem"
echo '{"private_key": "-----BEGIN PRIVATE KEY-----"}' >"$site/account.json"
expect_exit 0 plan "$site" --env-file "$site/values.txt" --json
uploads '["certs/", "env.js", "howto.html", "index.html"]'
expect_json '.upload.files == 4'
expect_text "$err" "leaves out tls.pem, which has a private key; to publish the file, add '!tls.pem'"
printf '!*\n!tls.pem\n' >"$site/.flylightignore"
expect_exit 0 plan "$site" --json
uploads '[".flylightignore", "certs/", "env.js", "howto.html", "index.html", "tls.pem", "values.txt"]'

step "a program and a Staticfile get all files"
expect_exit 0 plan "$site" --json -- ./server
expect_json '.upload.files == 12'
touch "$site/Staticfile"
expect_exit 0 plan "$site" --json
expect_json '.upload.files == 13'

step "a site leaves out dumps, credentials, keys under any name, and links to hidden files"
site=$tmp/linked
mkdir -p "$site/.aws"
echo A=1 | tee "$site/"{index.html,.env,.aws/config,dump.sql,lesson.sql,secrets.json,secretary.json} >/dev/null
echo '-- MySQL dump 10.13' >"$site/shop.sql"
echo '-----BEGIN OPENSSH PRIVATE KEY-----' >"$site/server.txt"
ln -s .env "$site/settings"
ln -s settings "$site/twice"
ln -s .aws "$site/cloud"
ln -s index.html "$site/home.html"
expect_exit 0 plan "$site" --json
uploads '[".aws/", ".env", "home.html", "index.html", "lesson.sql", "secretary.json"]'
expect_text "$err" "leaves out settings, which is a link to a hidden file"
printf '!settings\n!dump.sql\n' >"$site/.flylightignore"
expect_exit 0 plan "$site" --json
expect_json '.upload.files == 9'

step "a value that the shell has split is refused, and not shown"
line=$(printf 'Ab1/%.0s' {1..16})
for first in "$line" ""; do
    expect_exit 64 flyrpc secrets set shop "KEY=$first" hushHush0123456789abcd== --edge "tcp://127.0.0.1:$port"
    expect_text "$err" "secret KEY: the next argument seems to belong to the value"
    refuse_text "$err" hush
done

step "git gets no password that it would print"
for password in a/hush a@hush 'a#hush' a@b:c/hush; do
    expect_exit 64 plan "http://ada:$password@127.0.0.1:$port/shop.git"
    expect_text "$err" "reserved character"
    refuse_text "$err" hush
done
expect_exit 64 plan "http://ada:a%2Fhush@127.0.0.1:$port/@team/shop.git"
expect_text "$err" "git cannot clone"
refuse_text "$err" hush

step "user@host:path is a git repository, and an image with a digest is not"
GIT_SSH_COMMAND=false expect_exit 64 plan git@127.0.0.1:team/shop
expect_text "$err" "git cannot clone"
expect_exit 0 plan "nginx@sha256:$(printf '0%.0s' {1..64})" --json
expect_json '.image != null and .upload == null'
