#!/bin/bash
# git push deploys, with nothing but git and curl on the user's side, through the HTTPS dashboard of a node that is no
# edge. The script has its own network, because a dashboard uses HTTPS only beyond loopback.
# Labels: long
# shellcheck disable=SC2154,SC2016
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net --mount true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net --mount bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
[ -n "${FLY_OWN_NET:-}" ] || skip "needs a network of its own"
needs git curl python3 haproxy
ip link set lo up
unset SSL_CERT_FILE SSL_CERT_DIR GIT_SSL_CAINFO https_proxy HTTPS_PROXY
export GIT_CONFIG_GLOBAL=$tmp/gitconfig GIT_CONFIG_NOSYSTEM=1 GIT_TERMINAL_PROMPT=0 GIT_ASKPASS=$tmp/askpass LC_ALL=C
git config --global user.name t
git config --global user.email t@example.com
printf '#!/bin/sh\ncase $1 in User*) echo anybody ;; *) echo "$PASSWORD" ;; esac\n' >"$tmp/askpass"
chmod +x "$tmp/askpass"

token_for() { flyrpc token create --state "$tmp/a/state" --subject "$1" --scope "${2:-regions,launch,run,read,destroy,exec}"; }
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
web() { curl -sS -m 120 --cacert "$tmp/a/state/tls-ca.pem" "$@"; }
status_of() { web -o "$out" -w '%{http_code}' "$@"; }
answers() { [ "$(status_of "${@:2}" 2>/dev/null)" = "$1" ]; }
# commit TEXT - commits the work tree with TEXT as its page
commit() {
    echo "$1" >index.html
    git add -A && git commit -qm "$1" || fail "no commit"
}
# runs APP TEXT - the live release was made from the commit with this subject, and has its page
runs() {
    expect_exit 0 flyrpc apps show "$1" --json
    expect_json ".source == \"$(git log -1 --format='%h %s' ":/^$2")\""
    expect_exit 0 flyrpc exec "$1" -- cat index.html
    expect_text "$out" "$2"
}
# refused WORDS ARGUMENTS - the push fails with these words
refused() {
    run git push "${@:2}"
    [ "$code" -ne 0 ] || fail "the push succeeded"
    expect_text "$err" "$1"
}
rollout_is() { flyrpc apps show shop --json 2>/dev/null | jq -e ".rollout $1" >/dev/null; }

step "a host, and a node with only a dashboard"
cluster_init a --region SIN --roles-for-join peer,edge,dash
free_port
start_member a --host --host-cores 16 --names "127.0.0.1:$port"
cluster_join d --roles dash
free_port
dash=https://127.0.0.1:$port
start_member d --http "0.0.0.0:$port" --launches-per-minute 1000
use_edges read a
FLYRPC_TOKEN=$(token_for ada)
wait_for 30 "the host" has_host
wait_for 30 "the dashboard" answers 200 -H "Authorization: Bearer $FLYRPC_TOKEN" "$dash/v1/apps"

step "a browser gets the token and the CA, and flyrpc names the remote"
browser=(-b "$tmp/cookies" -c "$tmp/cookies" -H "Origin: $dash")
expect_equal "$(status_of "${browser[@]}" -d "{\"token\":\"$FLYRPC_TOKEN\"}" "$dash/v1/session")" 200 "the sign-in"
expect_equal "$(status_of "${browser[@]}" -X POST "$dash/v1/deploy-tokens")" 200 "the token"
PASSWORD=$(json_get .token)
export PASSWORD
web -f "${browser[@]}" -o "$tmp/ca.pem" "$dash/v1/ca.pem" || fail "no CA"
expect_exit 0 flyrpc apps remote shop --json
expect_json ".url == \"$dash/git/shop.git\""
git init -q -b main "$tmp/shop"
cd "$tmp/shop" || fail "no repository"
git remote add flylight "$dash/git/shop.git"
echo "web: exec python3 -m http.server \$PORT" >Procfile
printf 'hidden.txt export-ignore\nversion.txt export-subst\n' >.gitattributes
echo here >hidden.txt
echo '$Format:%H$' >version.txt
echo TRACKED=1 >.env.test
git add .env.test
echo '.env*' >.gitignore
commit one
refused "certificate" flylight main
git config --global "http.$dash/.sslCAInfo" "$tmp/ca.pem"

step "the first push creates the app, with the files of a checkout"
expect_exit 0 git -c "http.extraHeader=Host: 10.0.0.1" push flylight main # as from another machine
expect_text "$err" "remote: release 1 of shop is live at"
refuse_text "$err" shop.localhost
runs shop one
expect_exit 0 flyrpc exec shop -- cat hidden.txt version.txt .env.test
expect_text "$out" "Format:%H"
expect_text "$out" TRACKED=1

step "the pushed checkout can be deployed without --name"
expect_exit 0 flyrpc deploy --plan

step "only a token that may deploy the app is accepted, and Basic opens no other route"
PASSWORD=wrong refused "Deploy with git" flylight main
PASSWORD=$(token_for ada read) refused "lacks" flylight main
PASSWORD=$(token_for bob) refused "belongs to ada" flylight main
refs="$dash/git/shop.git/info/refs?service=git-receive-pack"
expect_equal "$(status_of -u "x:$PASSWORD" "$refs")" 200 "Basic for git"
expect_equal "$(status_of -u "$PASSWORD:" "$refs")" 200 "the token as the user name"
expect_equal "$(status_of -u "x:$PASSWORD" "$dash/v1/apps")" 401 "Basic for the API"
expect_equal "$(status_of -u "x:$PASSWORD" --path-as-is "$dash/git/../v1/apps")" 401 "Basic through /git/.."
expect_equal "$(status_of -b "$tmp/cookies" "$refs")" 401 "a cookie for git"
expect_equal "$(status_of -u "x:$PASSWORD" -H "Origin: https://example.com" "$refs")" 403 "another site"
expect_equal "$(status_of -u "x:$PASSWORD" -d 0000 "$dash/git/shop.git/git-receive-pack")" 415 "a form"
expect_exit 128 git fetch flylight
expect_text "$err" "stores no repository"

step "tags, other branches and deletes deploy nothing"
commit two
git tag -am v2 v2
refused "a tag does not deploy" flylight v2
refused "only main or master" flylight main:topic
refused "only main or master" flylight main main:topic
refused "deletes nothing" flylight :main
runs shop one

step "a collaborator pushes a chunked pack with a tag, in protocol 0"
expect_exit 0 flyrpc apps share shop bob
head -c 3000000 /dev/urandom >large
commit three
PASSWORD=$(token_for bob) expect_exit 0 git -c protocol.version=0 push --follow-tags flylight main
expect_text "$err" "tags were ignored"
runs shop three
expect_exit 0 flyrpc exec shop -- cksum large
expect_text "$out" "$(cksum large)"
refused "only main or master" flylight main:topic

step "the same commit deploys again after a rollback"
expect_exit 0 flyrpc rollback shop
runs shop one
expect_exit 0 git push flylight main:master
refuse_text "$err" "does not contain"
runs shop three

step "a stale clone replaces the live commit only with the option force"
git reset -q --hard v2
refused "non-fast-forward" flylight main
commit stale
refused "does not contain the live commit ($(git log -1 --format=%h 'main@{2}') three)" flylight main
refuse_text "$err" "flyrpc deploy --help"
refused "git push -o force" --force flylight main
refused "unknown push option 'forced'" -o force -o forced flylight main
expect_exit 0 flyrpc exec shop -- cat index.html
expect_text "$out" three
expect_exit 0 git push -o force flylight main
expect_text "$err" "warning: the pushed history does not contain the live commit"
runs shop stale

step "a forced commit with the same files becomes the live one"
git commit -q --amend -m "stale, reworded"
expect_exit 0 git push -o force flylight main
expect_exit 0 git push flylight main
runs shop stale

step "a CI job pushes the detached HEAD of a shallow clone, which must reach the live commit or be forced"
commit four
git clone -q --depth 1 "file://$tmp/shop" "$tmp/ci"
git -C "$tmp/ci" checkout -q --detach
expect_exit 1 git -C "$tmp/ci" push "$dash/git/shop.git" HEAD:main
expect_text "$err" "git fetch --unshallow"
expect_exit 0 git -C "$tmp/ci" push -o force "$dash/git/shop.git" HEAD:main
runs shop four
expect_exit 0 git -C "$tmp/ci" push "$dash/git/shop.git" HEAD:main

step "a gzip body deploys, and a damaged pack does not"
commit five
{
    line="$(printf '%040d' 0) $(git rev-parse HEAD) refs/heads/main"
    printf '%04x%s\0report-status0000' $((${#line} + 18)) "$line"
    git pack-objects -q --revs --stdout <<<HEAD
} >"$tmp/body"
post=(-u "x:$PASSWORD" -H "Content-Type: application/x-git-receive-pack-request" --data-binary @-
    "$dash/git/shop.git/git-receive-pack")
head -c -30 "$tmp/body" | web "${post[@]}" >"$out"
expect_text "$out" "ng refs/heads/main git cannot read the push"
gzip <"$tmp/body" | web -H "Content-Encoding: gzip" -H "Transfer-Encoding: chunked" "${post[@]}" >"$out"
expect_text "$out" "ok refs/heads/main"
runs shop five

step "a submodule and an LFS pointer are refused, unless the app ignores them"
mkdir theme
git update-index --add --cacheinfo "160000,$(git rev-parse HEAD),theme"
printf 'version https://git-lfs.github.com/spec/v1\noid sha256:%064d\nsize 9\n' 1 >video.mp4
commit six
refused "'theme' is a git submodule" flylight main
echo theme >.flylightignore
commit seven
refused "'video.mp4' is a Git LFS file" flylight main
echo '*.mp4' >>.flylightignore
commit eight
expect_exit 0 git push flylight main

step "a failed release fails the push each time, and shows the log"
echo "web: echo the-cause; exit 3" >Procfile
commit nine
for _ in 1 2; do
    refused "[remote rejected] main -> main (the deploy failed)" flylight main
    expect_text "$err" "the-cause"
done
runs shop eight

step "output is live, and an interrupt cancels the rollout"
printf 'release: echo migrating; sleep 600\nweb: exec python3 -m http.server $PORT\n' >Procfile
commit ten
setsid git push flylight main >"$tmp/push.log" 2>&1 &
pusher=$!
wait_for 60 "the rollout" rollout_is '!= null'
wait_for 60 "the first output" grep -q "remote: received" "$tmp/push.log"
kill -- "-$pusher"
wait "$pusher"
wait_for 60 "the cancellation" rollout_is '== null'
runs shop eight

step "of two pushes at once that lack each other, one deploys"
for name in left right; do
    git reset -q --hard ':/^eight'
    commit "$name"
    git branch "$name"
done
git push flylight left:main >"$tmp/left.log" 2>&1 &
pusher=$!
git push flylight right:main >"$tmp/right.log" 2>&1
wait "$pusher"
expect_equal "$(cat "$tmp"/{left,right}.log | grep -o 'is live\|non-fast-forward' | sort -u | xargs)" \
    "is live non-fast-forward" "the outcomes"
runs shop "$(basename "$(grep -l 'is live' "$tmp"/{left,right}.log)" .log)"

step "of two forced pushes at once, each reports its own outcome"
commit eleven
first=$(git rev-parse HEAD)
commit twelve
git push -o force flylight "$first:main" >"$tmp/eleven.log" 2>&1 &
pusher=$!
git push -o force flylight main >"$tmp/twelve.log" 2>&1
wait "$pusher"
expect_exit 0 flyrpc releases shop --json
for name in eleven twelve; do
    number=$(sed -n 's/^remote: release \([0-9]*\) of shop is live.*/\1/p' "$tmp/$name.log")
    [ -n "$number" ] || fail "$name: $(cat "$tmp/$name.log")"
    expect_json "any(.release == $number and (.from | endswith(\" $name\")))"
done

step "after a destroy, another user gets the name and nothing else"
expect_exit 0 flyrpc apps destroy shop --yes --purge # the trash would hold the name
FLYRPC_TOKEN=$(token_for eve)
git init -q -b master "$tmp/other"
cd "$tmp/other" || fail "no repository"
echo "web: exec python3 -m http.server \$PORT" >Procfile
commit other
PASSWORD=$FLYRPC_TOKEN expect_exit 0 git push "$dash/git/shop" master
runs shop other
expect_exit 1 flyrpc exec shop -- cat hidden.txt
stop_node d
stop_node a
