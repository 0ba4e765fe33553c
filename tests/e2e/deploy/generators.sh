#!/bin/bash
# The unedited output of each framework's own generator is deployed, changed and deployed again.
# Labels: long
# shellcheck disable=SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/generators.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/isolated.sh"
run_isolated unpacked "" "$@"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"

answers_with() { [ "$(ask "$1.localhost" "${3:-}")" = 200 ] && grep -qF -- "$2" "$out"; }
# says APP TEXT [PATH]
says() { wait_for 30 "$1 to say $2" answers_with "$@"; }
# deploys [OPTION...] - the current directory, with at most two notes beside the one about gunicorn's threads
deploys() {
    expect_exit 0 flyrpc deploy --plan --json "$@"
    expect_json '.notes | map(select(startswith("gunicorn gets") | not)) | length <= 2'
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
use_generator_caches
cluster_init one --region SIN
start_member one --host --host-cores 8 --names "$at"
use_edges regions,launch,run,read,destroy,exec one
for project in ${PROJECTS:-library express vite svelte}; do
    "try_$project"
    expect_exit 0 flyrpc apps destroy "$project" --yes
done
stop_node one
