#!/bin/bash
# A host of 0.16.0 opens whole: kept directories with their merge bases and conflicts, the history of releases, the
# volumes of a destroyed app, and the values of an app without a release.
# Labels: slow no-asan cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/archives.sh"
release=0.16.0
needs_hosts

apps='sort_by(.name)[] | [.name, .owner, .release, .databases, .database_of, .database_kind, .protected_with,
    (.protection | [.failover_s, .sync]), (.processes | map([.name, .volumes, .runs_database]))] | tojson'
trash='sort_by(.id)[] | "\(.id) \(.kind) \(.name) \(.user) \(.evicted_at)"'

kept() { # each kind of file in the kept directory, then the number of names and the attribute of the app's own file
    in_app "$1" 'cd pages
        for name in follows.php both.php deleted.php leaves.php own; do cat $name 2>/dev/null || echo -; done
        python3 -c "import os; print(os.stat(\"own\").st_nlink, os.getxattr(\"own\", \"user.colour\").decode())"' |
        paste -sd ' '
}

host() {
    unpack host
    serve_images
    start_host 1
    sign_in 1
    is "the apps" "6 running" state_counts
    same apps "$apps"
    same 'trash list' "$trash"
    same 'volume list' 'map(.name) | sort | join(" ")'
    same 'apps show tool' '.history[] | [.time, .type, .release, .source, .what, .rollback,
        (.attempted.change_summary // [] | map(.name))] | tojson'
    is "the kept directory" "second own - first own 2 blue" kept wiki
    is "the marker and the linked file" ada in_app wiki 'cat install/install.lock users.json'
    is "blog and its conflict copy" "photo second own second" \
        pages blog /var/db/photo /conf/{follows,both,both.flylight-new}

    step "work goes on"
    echo third | tee home/{wiki,notes}/pages/{follows,both,deleted}.php home/blog/conf/{follows,both} \
        >home/shelf/books/late
    rm home/{wiki,notes}/pages/leaves.php
    does deploy home/wiki
    mentions both.php
    is "wiki after a merge" "third own - - own 2 blue" kept wiki
    does apps keep notes --from "$(trash_id written notes)"
    is "the files from the trash" "first own - first own 2 blue" kept notes
    does deploy home/notes
    is "notes after a merge" "third own - - own 2 blue" kept notes
    does deploy home/blog
    is "blog after a merge" "photo third own third" pages blog /var/db/photo /conf/{follows,both,both.flylight-new}
    does deploy home/shelf
    mentions books/late
    ! grep -qF books/early "$out" "$err" || fail "the deploy of shelf names an edit again that the volume hides"

    does deploy home/gone
    mentions gone-pages
    does apps set gone --volume gone-pages:/app/pages --volume gone-files:/kept/gone-files
    is "the volumes of the destroyed app" "own ada" pages gone $cwd/{pages/own,users.json}

    does deploy home/later
    is "the values from before the first release" "hush blue" pages later /env/{WORD,COLOUR}
    is "its database" postgres pages later /via/later-postgres:5432/version
    is "its URL" "$(fly databases add postgres --name later-postgres --print-url 2>/dev/null)" \
        get later /env/DATABASE_URL
    printf '[tools]\npython = "3.9"\n' >home/tool/mise.toml
    is "an app that follows mise.toml" true json '[.runtime, .notes] | tostring | test("3[.]9")' deploy home/tool --plan
}

run_parts host -- "$@"
