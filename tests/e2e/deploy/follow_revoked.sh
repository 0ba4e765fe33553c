#!/bin/bash
# Following does not resume for a revoked user: not after years in which the app was stopped, and not if a clock that was
# ahead has dated the branch after the revocation. The script has its own network, with a git server.
# Labels: slow no-asan
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net --mount true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net --mount bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/git_server.sh"
. "$root/tests/e2e/lib/clock.sh"
[ -n "${FLY_OWN_NET:-}" ] || skip "needs a network of its own"

day=86400
scopes=regions,launch,run,read,destroy,exec
set_clock 0
shifted flynode version >/dev/null 2>&1 || skip "a sanitizer build takes no preloaded clock"

# follow_as USER - deploys the app USER from the branch
follow_as() {
    FLYRPC_TOKEN=$(shifted flyrpc token create --state "$tmp/a/state" --subject "$1" --scope "$scopes") \
        expect_exit 0 shifted flyrpc deploy --follow main "$git_url/shop.git" --name "$1" --detach
}
has_ended() {
    shifted flyrpc follow status "$1" --json >"$out" 2>"$err" &&
        jq -e '.follow.paused // "" | test("revoked")' "$out" >/dev/null
}

start_git_server
git init -q -b main "$tmp/shop"
echo one >"$tmp/shop/index.html"
git -C "$tmp/shop" add .
git -C "$tmp/shop" -c user.name=t -c user.email=t@example.com commit -qm one
git clone -q --bare "$tmp/shop" "$tmp/git/shop.git"
shifted start_node a --host --host-cores 16 --region SIN
use a "$scopes,admin"

step "bob follows a branch, and eve does while the clock is ahead; both apps stop, and both users are revoked"
follow_as bob
set_clock $((day + 3600)) # the git server's certificate lasts two days
follow_as eve
set_clock 0
for name in bob eve; do
    expect_exit 0 flyrpc stop "$name"
    expect_exit 0 flyrpc token revoke --subject "$name"
done
stop_node a

step "three years later, with a clock that has held, the apps start and follow nothing"
set_clock $((1100 * day))
settle_clock "$tmp/a/state" $((1100 * day))
shifted start_node a --host --host-cores 16 --region SIN
set_clock $((1100 * day + 120)) 120 # the node forgets what has expired once a minute
shifted use a "$scopes,admin"
for name in bob eve; do
    expect_exit 0 shifted flyrpc start "$name"
    wait_for 90 "the end of $name's branch" has_ended "$name"
done
