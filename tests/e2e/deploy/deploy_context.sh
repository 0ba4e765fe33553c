#!/bin/bash
# deploy --plan: ignore files decide what is uploaded, secret files are left out, and slips in flylight.toml are refused.
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

needs git
free_port
app=$tmp/app
plan() { flyrpc deploy --plan --edge "tcp://127.0.0.1:$port" --timeout 100ms "$@"; }
uploads() { expect_json "[.upload.entries[].path] | sort == $1"; }

step "a git-ignored .env is left out, and any other such file is uploaded with a warning"
mkdir -p "$app/logs/old" "$app/src"
echo 'web: ./run' >"$app/Procfile"
printf '.env\nlogs\n' >"$app/.gitignore"
echo A=1 | tee "$app/.env" "$app/logs/a" "$app/logs/old/keep" "$app/src/.env" >/dev/null
git -C "$app" init -q
expect_exit 0 plan "$app" --json
expect_json '.upload | .files == 4 and .bytes == 29 and .git_ignored == ["logs/"]'
expect_text "$err" "may be private: logs/"
expect_text "$err" "leaves out .env, which git ignores; --env-file .env passes its variables"
expect_text "$err" "add '!src/.env' to .flylightignore"

step "so are logins and tokens at any depth, also from a Dockerfile, and without git's answer"
keys=$tmp/keys
mkdir -p "$keys/"{.git,a,b,c,d}
printf 'FROM scratch\nCOPY . /\n' >"$keys/Dockerfile"
echo 'url = https://ci:sesame@git.example/a' >"$keys/.git/config"
echo '//npm.example/:_authToken=sesame' | tee "$keys/.npmrc" >"$keys/a/.npmrc"
printf '#_auth=old\n//npm.example/:_authToken=${NPM_TOKEN}\n' >"$keys/b/.npmrc"
echo '.env*' >"$keys/.gitignore"
echo A=1 | tee "$keys/c/.env.production" >"$keys/d/.env.example"
expect_exit 0 plan "$keys" --json
filled() { expect_json "[.upload.entries[] | select(.files > 0).path] | sort == $1"; }
filled '[".gitignore", "Dockerfile", "b/", "d/"]'
for path in .git/config .npmrc a/.npmrc c/.env.production; do expect_text "$err" "leaves out $path,"; done
printf '!.npmrc\n!a\n' >"$keys/.flylightignore"
expect_exit 0 plan "$keys" --json
filled '[".flylightignore", ".gitignore", ".npmrc", "Dockerfile", "b/", "d/"]'

step "without git's answer, each .gitignore counts, and a checkout's .env may be untracked"
mkdir -p "$tmp/"{loose/api,foreign/.git,foreign/app}
echo 'web: ./run' | tee "$tmp/loose/Procfile" >"$tmp/foreign/app/Procfile"
echo A=1 | tee "$tmp/loose/"{.env,api/.env} >"$tmp/foreign/app/.env"
echo /.env >"$tmp/loose/api/.gitignore"
expect_exit 0 plan "$tmp/loose" --json
expect_text "$err" "leaves out api/.env,"
uploads '[".env", "Procfile", "api/"]'
expect_exit 0 plan "$tmp/foreign/app" --json
expect_text "$err" "leaves out .env,"
uploads '["Procfile"]'

step "flylight.toml refuses a slip that could publish a private app, and fly.toml does not"
slip=$tmp/slip
mkdir -p "$slip/sub"
echo 'web: ./run' | tee "$slip/Procfile" >"$slip/sub/Procfile"
while IFS='|' read -r text refusal; do
    printf '%b\n' "$text" >"$slip/flylight.toml"
    expect_exit 64 plan "$slip"
    expect_text "$err" "flylight.toml:$refusal"
done <<'END'
privat = true|1: unknown key privat
[env]\nprivate = true|2: private is in the table [env]
[build]\nimage = "web:1"\nprivate = true|3: private is in the table [build]
[build]\nimage = "web:1"\nprivat = true|3: unknown key build.privat
[http_service]\nprivate = "true"|2: private is in the table [http_service]
subdirectory = "sub"\nprivate = true|2: private has no effect here
subdirectory = "sub"\nprivat = true|2: unknown key privat
END
printf 'swap_size_mb = 1\n[env]\nprivate = "yes"\n[build]\nimage = "web:1"\nignorefile = "a"\n' >"$slip/flylight.toml"
expect_exit 0 plan "$slip"
echo 'services: {web: {image: "web:1", ports: ["80:80"]}}' >"$slip/compose.yaml"
printf 'compose_files = ["compose.yaml"]\nprivate = true\n' >"$slip/flylight.toml"
expect_exit 64 plan "$slip"
expect_text "$err" "a Compose service is private if it has no ports"
rm "$slip/"{flylight.toml,compose.yaml}
printf 'privat = true\n[env]\nprivate = true\n' >"$slip/fly.toml"
expect_exit 0 plan "$slip"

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
