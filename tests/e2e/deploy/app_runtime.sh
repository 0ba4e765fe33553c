#!/bin/bash
# An app whose files ask for another version than the host has is built and runs on the official image. Shell scripts
# stand in for the programs of those images.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/isolated.sh"
run_isolated unpacked "" "$@"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/official_images.sh"

deploy() { flyrpc deploy --disk 20MB --memory 64MB "$@"; }
# prints APP SCRIPT TEXT
prints() {
    expect_exit 0 flyrpc exec "$1" -- sh -c "$2"
    expect_equal "$(xargs <"$out")" "$3"
}

mirror_registries vfs
shell_tree "$tmp/image" sleep
printf '#!/bin/sh\nexec sh "$@"\n' >"$tmp/image/usr/bin/node"
cat >"$tmp/image/usr/bin/npm" <<'SH'
#!/bin/sh
[ "$1" != run ] || { . ./.npmrc; read -r line <~/.npmrc; echo "$COLOUR ${PASSWORD:-none} $own ${line%%=*}" >built; }
SH
cat >"$tmp/image/usr/bin/hugo" <<'SH'
#!/bin/sh
mkdir /site && echo built >/site/index.html && echo A=1 >/site/prod.env
SH
chmod +x "$tmp/image/usr/bin/"*
push_tree "$tmp/image" library/node:98
expect_exit 0 skopeo copy -q --dest-tls-verify=false "oci:$tmp/image.oci:latest" "docker://$registry/gohugoio/hugo:latest"

cluster_init host --region SIN
start_member host --host
use_edges regions,run,launch,exec,read,destroy,watch host
has_reported() { flyrpc machines --json 2>"$err" | jq -e '.[0].host.runtimes | length > 0' >/dev/null; }
wait_for 60 "the host's runtimes" has_reported

step "an app that runs on the host stays there when it asks for another version"
shop=$tmp/shop
mkdir -p "$shop/.git"
echo 'worker: true node; exec sleep 1000' >"$shop/Procfile"
expect_exit 0 deploy "$shop" --runtime host --volume files:/app/files:20MB
prints shop 'echo kept >files/note' ""
echo 98 >"$shop/.nvmrc"
expect_exit 0 deploy "$shop" --plan --json --unset runtime
expect_json '.runtime == {kind: "host", images: [], reason: "the app keeps its runtime", dockerfile: null}'
expect_exit 0 deploy "$shop" --plan --json --name fresh
expect_json '.runtime.images == ["node:98"] and (.runtime.reason | startswith(".nvmrc requires Node.js 98, but"))'

step "in the image, it finds its volume and variables, and no secret file"
printf 'worker: WORD=started node main.js\nrelease: echo released >files/release\n' >"$shop/Procfile"
echo 'echo $WORD >files/start; exec sleep 1000' >"$shop/main.js"
echo '{"scripts": {"build": "b"}}' >"$shop/package.json"
echo own=npmrc >"$shop/.npmrc"
echo A=1 | tee "$shop/.env" "$shop/.env.example" >"$shop/.git/config"
echo '-----BEGIN PRIVATE KEY-----' >"$shop/deploy.pem"
echo "//registry.example/:_authToken=token-$$" >"$HOME/.npmrc"
expect_exit 0 deploy "$shop" --runtime image --env COLOUR=red --secret PASSWORD=hidden
expect_text "$err" "the image leaves out .env"
has_started() { flyrpc exec shop -- sh -c 'test -s files/start'; }
wait_for 60 "the program" has_started
prints shop 'cat files/note files/release files/start built' "kept released started red none npmrc //registry.example/:_authToken"
prints shop 'echo $PWD $HOME $NODE_ENV $PASSWORD ${FLYLIGHT_NPMRC:-} .[a-z]* *.pem /data/.[a-z]*' \
    "/app /data production hidden .env.example .flylight-tools .nvmrc *.pem /data/.[a-z]*"

step "it keeps the image's version, even without the option and the file"
rm "$shop/.nvmrc"
expect_exit 0 deploy "$shop" --plan --unset runtime
expect_text "$out" "node:98, because the app keeps its runtime"

step "a generated site leaves out secrets, also after its Dockerfile is written out"
mkdir "$tmp/blog"
touch "$tmp/blog/hugo.toml"
expect_exit 64 deploy "$tmp/blog" --runtime host
expect_exit 0 deploy "$tmp/blog" --write-dockerfile
expect_exit 64 deploy "$tmp/blog" --write-dockerfile
expect_exit 0 deploy "$tmp/blog"
expect_text "$err" "the site leaves out prod.env"
prints blog 'cat /app/*' built
for name in shop blog; do expect_exit 0 flyrpc apps destroy "$name"; done
