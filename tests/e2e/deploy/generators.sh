#!/bin/bash
# The unedited output of each framework's own generator is deployed, changed and deployed again. npm and micromamba
# download the packages before the test loses its network, and the builds take them from those caches.
# Labels: long
# shellcheck disable=SC2154
downloads=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)/build/generators
# pack_wheel NAME - makes a wheel of a package that micromamba has installed
pack_wheel() (
    cd "$downloads/scratch/conda/lib/python3.11/site-packages" || exit
    shopt -s nocaseglob
    info=("$1"-*.dist-info)
    find "$1" -name __pycache__ -prune -exec rm -r {} +
    python3 -m zipfile -c "$downloads/caches/wheels/${info[0]%.dist-info}-py3-none-any.whl" "$1" "${info[0]}"
)
generate() (
    set -e
    rm -rf "$downloads"
    mkdir -p "$downloads"/{apps,caches/wheels}
    cd "$downloads/apps"
    export npm_config_cache=$downloads/caches/npm npm_config_yes=true npm_config_audit=false
    npx create-vite@7 vite --template react
    npx sv@0.9 create svelte --template minimal --types ts --no-add-ons --no-install
    npx express-generator@4 express
    micromamba create -q -y -p "$downloads/scratch/conda" --override-channels -c conda-forge python=3.11 django=5.2 \
        gunicorn=23.0.0
    ../scratch/conda/bin/python -B -m django startproject library
    for name in django asgiref sqlparse gunicorn packaging; do pack_wheel "$name"; done
    cp -r vite svelte express ../scratch
    for name in vite svelte express; do (cd "../scratch/$name" && npm install); done
    (cd ../scratch/svelte && GCP_BUILDPACKS=1 npm run build) # which downloads the adapter for Node.js
    rm -r ../scratch "$npm_config_cache/_npx"
    chmod -R a+rX ../caches
    touch ../complete
)
if [ -z "${FLY_ISOLATED+known}" ] && [ ! -e "$downloads/complete" ]; then
    generate >&2 </dev/null
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/isolated.sh"
run_isolated unpacked "" "$@"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"
needs python3:pip node npm
[ -e "$downloads/complete" ] || skip "needs Node.js 20.19 or later, micromamba, and their registries"

answers_with() { [ "$(ask "$1.localhost" "${3:-}")" = 200 ] && grep -qF -- "$2" "$out"; }
# says APP TEXT [PATH]
says() { wait_for 30 "$1 to say $2" answers_with "$@"; }
# deploys [OPTION...] - the current directory, with at most two notes
deploys() {
    expect_exit 0 flyrpc deploy --plan --json "$@"
    expect_json '.notes | length <= 2'
    call_s=600 run flyrpc deploy "$@"
    [ "$code" -eq 0 ] || fail "the deploy ended with: $(tail -n 25 "$err")"
}
enter() { step "$1" && cp -r "$downloads/apps/$1" "$tmp" && cd "$tmp/$1" || exit; }

try_vite() {
    enter vite
    deploys
    says vite '<div id="root">'
    sed -i 's/<h1>/<h1>Second release/' src/App.jsx
    deploys
    has_new_script() { answers_with vite assets/ && answers_with vite "Second release" "$(grep -o 'assets/[^"]*js' "$out")"; }
    wait_for 30 "the changed script" has_new_script
}

try_svelte() {
    enter svelte
    deploys
    says svelte "Welcome to SvelteKit"
    echo '<p>Second release</p>' >>src/routes/+page.svelte
    deploys
    says svelte "Second release"
}

try_express() {
    enter express
    deploys
    says express "Welcome to Express"
    says express padding stylesheets/style.css
    sed -i "s/'Express'/'Second release'/" routes/index.js
    deploys
    says express "Second release"
}

try_library() {
    local offline=(--env PIP_NO_INDEX=1 --env PIP_FIND_LINKS=/usr/local/src/wheels)
    enter library
    deploys "${offline[@]}"
    grep -o 'release: [^`]*' "$err" >Procfile || fail "the deploy names no line that runs migrations"
    says library "Django administration" admin/login/
    says library "DJANGO Admin styles" static/admin/css/base.css
    expect_equal "$(ask library.localhost missing)" 404
    refuse_text "$out" URLconf

    step "the advised line creates Django's tables"
    sed -i "s|BASE_DIR / .db.sqlite3.|'/store/db.sqlite3'|" library/settings.py
    cat >>library/urls.py <<'PYTHON'
from django.contrib.auth.models import User
from django.http import HttpResponse
urlpatterns += [path("", lambda _: HttpResponse(f"{User.objects.count()} users")), path("fault", lambda _: 1 / 0)]
PYTHON
    deploys "${offline[@]}" --volume rows:/store:20MB
    says library "0 users"
    says library "DJANGO Admin styles" static/admin/css/base.css
    expect_equal "$(ask library.localhost fault)" 500
    refuse_text "$out" ZeroDivisionError
}

step "a host whose npm works offline"
mkdir -p "$tmp/usr/local/sbin"
cat >"$tmp/usr/local/sbin/npm" <<SH
#!/bin/sh
[ -z "\$npm_config_cache" ] || [ -e "\$npm_config_cache" ] || cp -r /usr/local/src/npm "\$npm_config_cache"
npm_config_offline=true exec $(command -v npm) "\$@"
SH
cp -r "$downloads/caches" "$tmp/usr/local/src"
chmod -R a+rx "$tmp/usr"
mount -t overlay usr -o "lowerdir=$tmp/usr:/usr" /usr || fail "cannot add the caches to /usr, which builds see"
export XDG_CACHE_HOME=$tmp/cache
cluster_init one --region SIN
start_member one --host --host-cores 8 --names "$at"
use_edges regions,launch,run,read,destroy,exec one
for project in ${PROJECTS:-library express vite svelte}; do
    "try_$project"
    expect_exit 0 flyrpc apps destroy "$project" --yes
done
stop_node one
