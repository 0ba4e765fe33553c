#!/bin/bash
# The dashboard in Chromium, by keyboard: a terminal, backups and restores, protection, the trash, an invite, stored
# credentials, git push and a webhook. The script has its own network, with a git server.
# Labels: long
# shellcheck disable=SC2154
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net --mount true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net --mount bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/web.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/git_server.sh"
[ -n "${FLY_OWN_NET:-}" ] || skip "needs a network of its own"
needs restic ssh ssh-keygen

has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }

step "a private repository"
start_git_server
free_port
export DASH_GIT=https://10.9.0.1:$port/acme/blog.git DASH_GIT_TOKEN=token-of-the-git-host DASH_DIRECTORY=$tmp/blog
python3 "$root/tests/e2e/lib/private_git.py" "$tmp/git" 10.9.0.1 "$port" "$tmp/git.crt" "$tmp/git.key" \
    "$DASH_GIT_TOKEN" >"$tmp/private.log" 2>&1 </dev/null &
git init -q -b main "$tmp/blog"
echo '<h1>Blog</h1>' >"$tmp/blog/index.html"
git -C "$tmp/blog" add .
git -C "$tmp/blog" -c user.name=t -c user.email=t@example.com commit -qm "Add a page"
git clone -q --bare "$tmp/blog" "$tmp/git/acme/blog.git"
expect_exit 0 ssh-keygen -q -t ed25519 -N '' -C host -f "$tmp/host_key"
wait_for 30 "the private git server" curl -s -o /dev/null "$DASH_GIT"

step "an app with two processes and a volume"
free_port
export DASH_URL=http://127.0.0.1:$port DASH_REPOSITORY=$tmp/repository
cluster_init a --region SIN --roles-for-join dash
start_member a --host --http "${DASH_URL#http://}"
use_edges regions,launch,run,read,destroy,exec,watch,admin a
export DASH_TOKEN=$FLYRPC_TOKEN
wait_for 30 "the host" has_host
mkdir "$tmp/notes"
printf '%s: exec sleep 100000\n' worker clock >"$tmp/notes/Procfile"
expect_exit 0 flyrpc deploy "$tmp/notes" --volume text:/data:20MB
expect_exit 0 python3 "$root/tests/e2e/lib/quick_repository.py" "$DASH_REPOSITORY" staple

step "in the browser"
browse operations 900
expect_exit 0 flyrpc apps destroy notes
expect_exit 0 flyrpc apps destroy notes-copy

step "in the browser, on a dashboard with HTTPS"
cluster_join d --roles dash
free_port
DASH_URL=https://127.0.0.1:$port
start_member d --http "0.0.0.0:$port"
wait_for 60 "the second dashboard" curl -sf -o /dev/null --cacert "$tmp/a/state/tls-ca.pem" \
    -H "Authorization: Bearer $DASH_TOKEN" "$DASH_URL/v1/credentials"
DASH_HOST_KEY=$(cat "$tmp/host_key.pub") browse git 900
expect_exit 0 flyrpc apps destroy blog
stop_node d
stop_node a
