#!/bin/bash
# A redeploy keeps the settings of an app, and does not replace another app by accident.
# Labels: slow no-asan cost=200
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

app=$tmp/shop
deploy() { expect_exit 0 flyrpc deploy "$app" --json "$@"; }
plan() { deploy --plan "${@:2}" && expect_json "$1"; }
inside() { expect_exit "$1" flyrpc exec shop -- sh -c "$2"; }

cluster_init one --region SIN
start_member one --host --host-cores 8
use_edges regions,launch,run,read,destroy,exec one
mkdir "$app"
printf 'web: python3 -m http.server 8080\nworker: sleep 1000\n' >"$app/Procfile"

step "options stay, and a dropped environment variable is named"
deploy --memory 100MB --disk 20MB --volume a:/a:10MB --link db:5432 --port 81 --health /Procfile --env COLOR=red \
    -- python3 -m http.server 81
inside 0 'echo kept >/a/file'
plan '.port == 81 and .dropped_variables == ["COLOR"] and any(.kept[]; . == "--volume a:/a")'
deploy --volume b:/b:10MB --link cache:6379
expect_text "$err" "drops the environment variable COLOR"
inside 0 'grep kept /a/file && touch /b/file && getent hosts db && getent hosts cache'
deploy
expect_json '.started == 0'

step "a rollback keeps a later volume"
expect_exit 0 flyrpc rollback shop
inside 0 'test -e /b/file && printenv COLOR'

step "settings are removed explicitly; detected ones follow the files"
for wrong in --unmount=c --unlink=db:1 --unset=colour; do
    expect_exit 64 flyrpc deploy "$app" "$wrong"
done
printf '[mounts]\nsource = "a"\ndestination = "/a"\n' >"$app/flylight.toml"
expect_exit 64 flyrpc deploy "$app"
expect_text "$err" "--unmount a"
rm "$app/flylight.toml"
deploy --unmount b --unlink db --unset command,port --unset health
inside 0 'test ! -e /b/file && getent hosts cache && ! getent hosts db'
sed -i 's/8080/8081/' "$app/Procfile"
plan '.start == "python3 -m http.server 8081" and .health == "any" and .volumes == 1'

step "a volume stays read-only, and another app's release command cannot reach it"
deploy --volume a:/a:ro
expect_exit 0 flyrpc rollback shop
deploy --env COLOR=blue
inside 0 'grep kept /a/file && ! touch /a/file'
echo 'release: rm /a/file' >>"$app/Procfile"
expect_exit 2 flyrpc deploy "$app" --name other --volume a:/a
sed -i '/^release/d' "$app/Procfile"
inside 0 'grep kept /a/file'

step "a worker is declared in a file, or found to listen on no port"
deploy --name shop-worker --memory 64MB --disk 10MB -- sleep 1000
plan '.port == 0 and .start == "sleep 1000"' --name shop-worker
deploy --name shop-jobs --memory 64MB --disk 10MB --timeout 20s -- sleep 999
plan '.port == 0 and .start == "sleep 999"' --name shop-jobs
expect_exit 1 flyrpc deploy "$app" --name shop-crash --disk 10MB --port 81 -- true

step "another directory with the same default name is refused"
for directory in a/dist b/dist a/dist.old a/Dist_; do
    mkdir -p "$tmp/$directory"
    echo page >"$tmp/$directory/index.html"
done
expect_exit 0 flyrpc deploy "$tmp/a/dist"
for directory in b/dist a/dist.old a/Dist_; do
    expect_exit 64 flyrpc deploy "$tmp/$directory"
    expect_text "$err" "--name dist"
done
expect_exit 64 flyrpc deploy "$tmp/b/dist" --detach
expect_exit 0 flyrpc deploy "$tmp/b/dist" --name dist
expect_exit 0 flyrpc deploy "$tmp/b/../b/dist/"
expect_exit 2 flyrpc scale dist 20 --cores 1
refuse_text "$err" "--partial"

step "checkouts of one repository are one source, but its directories are not"
for checkout in job1 job2 fork; do
    git init -q "$tmp/$checkout"
    mkdir -p "$tmp/$checkout"/{site,docs/site}
    echo "$checkout" | tee "$tmp/$checkout"/{site,docs/site}/index.html >/dev/null
done
git -C "$tmp/job1" remote add origin https://job:password@git.example/ada/site.git
git -C "$tmp/job2" remote add origin git@git.example:ada/site
git -C "$tmp/fork" remote add origin git@git.example:bob/site
expect_exit 0 flyrpc deploy "$tmp/job1/site"
expect_exit 0 flyrpc deploy "$tmp/job2/site"
expect_exit 64 flyrpc deploy "$tmp/job2/docs/site"
expect_exit 64 flyrpc deploy "$tmp/fork/site"
git -C "$tmp/job2" remote remove origin
expect_exit 0 flyrpc deploy "$tmp/job2/site"

step "another user cannot replace or destroy an app; an admin destroys it with its releases"
token_of() { flyrpc token create --state "$tmp/one/state" --subject "$1" --scope "launch,run,read,destroy$2"; }
FLYRPC_TOKEN=$(token_of bob "") expect_exit 64 flyrpc deploy "$tmp/b/dist"
refuse_text "$err" "destroy"
FLYRPC_TOKEN=$(token_of bob "") expect_exit 77 flyrpc apps destroy dist
FLYRPC_TOKEN=$(token_of boss ,admin) expect_exit 0 flyrpc apps destroy dist
expect_exit 1 flyrpc releases dist
stop_node one
