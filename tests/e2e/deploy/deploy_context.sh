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
