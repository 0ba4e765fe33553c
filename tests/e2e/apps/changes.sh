#!/bin/bash
# An app that runs is changed without its files: releases that its hosts keep, secrets, size; and what its copies
# print, and one more program with its packages.
# Labels: slow no-asan cost=100
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/names.sh"

export XDG_CACHE_HOME=$tmp/cache
app=$tmp/shop
answers_so() { [ "$(ask shop.localhost "$2")" = 200 ] && grep -qF -- "$1" "$out"; }
# says WORDS [PATH]
says() { wait_for 30 "shop to say $1" answers_so "$1" "${2:-words}"; }
# flyrpc's change of the app goes well: changes COMMAND...
changes() { expect_exit 0 flyrpc "$@" --json; }
release() {
    sed "s/THE WORDS/$1/" >"$app/web.py" <<'PYTHON'
import greeting, http.server, os
print("it begins: THE WORDS", flush=True)
class H(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_): pass
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        said = {"/secret": os.environ.get("SECRET", "none"), "/words": "THE WORDS, " + greeting.words}
        self.wfile.write(said.get(self.path, os.environ["FLY_VM"]).encode())
http.server.ThreadingHTTPServer(("", 8080), H).serve_forever()
PYTHON
}

step "packages are installed once for all copies and releases"
cluster_init one --region SIN
start_member one --host --host-cores 12 --names "$at"
use_edges regions,launch,run,read,destroy,exec one
mkdir "$app"
python3 - "$app" <<'PYTHON'
import sys, zipfile
with zipfile.ZipFile(sys.argv[1] + "/greeting-1.0-py3-none-any.whl", "w") as wheel:
    wheel.writestr("greeting.py", "words = 'from a package'\n")
    wheel.writestr("greeting-1.0.dist-info/METADATA", "Metadata-Version: 2.1\nName: greeting\nVersion: 1.0\n")
    wheel.writestr("greeting-1.0.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
    wheel.writestr("greeting-1.0.dist-info/RECORD", "")
PYTHON
if /usr/bin/python3 -m pip --version >/dev/null 2>&1; then
    printf 'greeting\n' >"$app/requirements.txt"
    changes_env=(--env PIP_NO_INDEX=1 --env PIP_FIND_LINKS=/app)
else
    skip_part "installed packages: needs the Python module pip"
    echo "words = 'from a package'" >"$app/greeting.py"
    changes_env=()
fi
echo "web: python web.py" >"$app/Procfile"
release first
changes deploy "$app" "${changes_env[@]}" --secret SECRET=old
says "first, from a package"
says old secret
release second
expect_exit 0 flyrpc deploy "$app" "${changes_env[@]}"
! grep -F "Successfully installed" "$err" || fail "packages were installed again"
says "second, from a package"
says old secret

step "secrets change, and later releases have them"
changes secrets set shop SECRET=new OTHER=1
says new secret
if [ -e "$app/requirements.txt" ]; then # packages from the cache, too, hold its copies to their kind of processor
    expect_exit 0 flyrpc rpc call --json fly.v1.Edge/Releases '{"app":"shop"}'
    expect_json '[.releases[].release.arch] == [$a, $a, $a]' --arg a "$(dpkg --print-architecture)"
fi
echo 'SECRET="from a file"' >"$tmp/env"
expect_exit 0 sh -c 'flyrpc secrets set shop <"$1"' - "$tmp/env"
expect_exit 64 sh -c 'flyrpc secrets set shop </dev/null'
says "from a file" secret
expect_exit 0 flyrpc secrets list shop --json
expect_json '. == ["OTHER", "SECRET"]'
changes secrets unset shop OTHER
expect_exit 64 flyrpc secrets unset shop OTHER
expect_text "$err" "has no secret OTHER"
expect_exit 0 flyrpc list --json
! grep -rF "from a file" "$out" || fail "a list tells a secret"

step "back to an earlier release, with the secrets of today, while somebody asks"
expect_exit 0 flyrpc releases shop --json
expect_json 'map(.release) == [5, 4, 3, 1] and .[0].copies >= 1'
release third
changes deploy "$app" "${changes_env[@]}"
says "third"
load
for _ in 1 2 3 4; do
    changes rollback shop
    expect_json '.started == 1 and .ended == 1'
done
none_failed
says "third"
expect_exit 0 flyrpc releases shop
grep -Eq '^ *10 .* rollback to release [0-9]+$' "$out" || fail "the rollback is not named: $(cat "$out")"
expect_exit 64 flyrpc rollback shop 2
expect_text "$err" "available releases: 10, 9, 8, 1"
release second # as it was
changes rollback shop
says "second"
says "from a file" secret
changes deploy "$app" "${changes_env[@]}"
expect_json '.started == 0 and .ended == 0'

step "more copies, larger ones; each is heard"
expect_exit 64 flyrpc scale shop worker=3
expect_text "$err" "has no process"
changes scale shop web=3
expect_json '.started == 2 and .ended == 0'
changes scale shop 2 --memory 200MB
expect_json '.started == 2 and .ended == 3'
expect_exit 0 flyrpc ps shop --json
expect_json 'length == 2 and all(.state == "started")'
ids=$(jq -r '.[].id' "$out" | sort)
expect_exit 0 flyrpc logs shop
expect_equal "$(grep -F "out it begins: second" "$out" | cut -d" " -f1 | sort)" "$ids" "copies in the log"
expect_exit 0 flyrpc logs shop --json
expect_equal "$(jq -r 'select(.from == "out") | .vm' "$out" | sort)" "$ids" "copies in the log as JSON"
expect_exit 0 flyrpc logs shop --delete --json
expect_equal "$(jq -r 'select(.deleted) | .id' "$out" | grep -F "$ids" | sort)" "$ids" "copies whose log was deleted"
expect_exit 0 flyrpc logs shop
refuse_text "$out" "it begins: second"
expect_exit 64 flyrpc logs shop --delete -f
load
expect_exit 0 flyrpc restart shop
none_failed
expect_exit 0 flyrpc open shop
release fourth
expect_exit 0 flyrpc deploy "$app" "${changes_env[@]}" --detach
says "fourth"
expect_exit 0 flyrpc deploy "$app" "${changes_env[@]}"
expect_exit 0 flyrpc list --name shop --json
expect_json 'length == 2 and all(.memory_bytes == 200000000)'

step "a VM that is called as the app is another matter"
expect_exit 0 flyrpc launch --region SIN --memory 100MB --cores 1 --name shop --json -- \
    sh -c "echo it is no app; sleep 1000"
vm=$(json_get .id)
expect_exit 0 flyrpc logs shop
refuse_text "$out" "it is no app"
expect_exit 0 flyrpc status vm/shop --json
expect_json ".id == \"$vm\""
expect_exit 0 flyrpc destroy vm/shop --json
expect_exit 1 flyrpc status vm/shop
expect_text "$err" "no VM has the"

step "one more program, with all that the app has"
expect_exit 7 flyrpc run shop -- python3 -c 'import greeting, os; print(greeting.words, os.environ["SECRET"]); exit(7)'
expect_text "$out" "from a package from a file"
expect_exit 0 flyrpc list --json
expect_json 'length == 2'

step "an app with a volume has one copy: the old one ends first, and comes back if the new one fails"
mkdir "$tmp/notes"
printf 'app = "notes"\n[mounts]\nsource = "my_notes"\ndestination = "/data"\n[deploy]\nrelease_command = "echo before it"\n[http_service]\n' >"$tmp/notes/fly.toml"
echo 'web: echo start >>/data/starts; cp /data/starts .; python3 -m http.server $PORT' >"$tmp/notes/Procfile"
starts() { [ "$(ask notes.localhost starts)" = 200 ] && [ "$(wc -l <"$out")" -eq "$1" ]; }
expect_exit 0 flyrpc deploy "$tmp/notes"
expect_text "$out" "before it"
wait_for 30 "the first start" starts 1
touch "$tmp/notes/new"
expect_exit 0 flyrpc deploy "$tmp/notes"
wait_for 30 "the second start" starts 2
expect_exit 64 flyrpc scale notes 2
echo "web: false" >"$tmp/notes/Procfile"
expect_exit 1 flyrpc deploy "$tmp/notes"
expect_text "$err" "restarted, and runs on the previous release again"
wait_for 30 "the third start" starts 3
expect_exit 0 flyrpc releases notes --json
expect_json 'map(.release) == [2, 1]'
expect_exit 0 flyrpc apps destroy notes

step "a branch that is followed"
git init -q -b main "$tmp/repo"
commit() {
    echo "$1" >"$tmp/repo/index.html"
    git -C "$tmp/repo" add .
    git -C "$tmp/repo" -c user.name=t -c user.email=t@example.com commit -qm "it says $1"
}
page_is() { [ "$(ask followed.localhost)" = 200 ] && [ "$(cat "$out")" = "$1" ]; }
commit one
git clone -q --bare "$tmp/repo" "$tmp/followed.git"
flyrpc deploy --follow main "$tmp/followed.git" >"$tmp/follows" 2>&1 &
follower=$!
wait_for 30 "the branch to be deployed" page_is one
commit two
git -C "$tmp/repo" push -q "$tmp/followed.git" main
wait_for 60 "its change" page_is two
kill "$follower"
wait "$follower" || expect_equal "$?" 130 "the follower's exit code"
expect_exit 0 flyrpc releases followed
expect_text "$out" "it says two"
refuse_text "$out" uncommitted
echo three >"$tmp/repo/index.html"
expect_exit 0 flyrpc deploy "$tmp/repo" --name followed
expect_exit 0 flyrpc releases followed
expect_text "$out" "+ uncommitted changes: it says two"

step "an app that is destroyed leaves nothing to go back to"
expect_exit 0 flyrpc apps destroy shop
expect_exit 1 flyrpc releases shop
expect_exit 1 flyrpc rollback shop
stop_node one
