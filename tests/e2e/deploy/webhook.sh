#!/bin/bash
# The webhook of a followed branch, with two key holders and an edge without keys. The script has its own network, with
# a git server.
# Labels: long
# shellcheck disable=SC2154,SC2016
if [ -z "${FLY_OWN_NET:-}" ] && unshare --net --mount true 2>/dev/null; then
    FLY_OWN_NET=1 exec unshare --net --mount bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/git_server.sh"
[ -n "${FLY_OWN_NET:-}" ] || skip "needs a network of its own"

declare -A dash
token_for() { flyrpc token create --state "$tmp/a/state" --subject "$1" --scope regions,launch,run,read,destroy,exec; }
has_host() { flyrpc machines --json 2>/dev/null | jq -e 'any(.host != null)' >/dev/null; }
# push FILE TEXT - commits the file, and sets `head`
push() {
    echo "$2" >"$tmp/shop/$1"
    git -C "$tmp/shop" add .
    git -C "$tmp/shop" -c user.name=t -c user.email=t@example.com commit -qm "$2"
    git -C "$tmp/shop" push -q "$tmp/git/shop.git" main
    head=$(git -C "$tmp/shop" rev-parse HEAD)
}
follows() { flyrpc follow status shop --json >"$out" 2>"$err" && jq -e ".follow | $1" "$out" >/dev/null; }
sign() { openssl dgst -sha256 -hmac "$1" -r "$tmp/payload" | cut -d' ' -f1; }
# answers STATUS NODE APP HEADER... - the node's answer to the payload has this status
answers() {
    local headers=() header
    for header in "${@:4}"; do
        headers+=(-H "$header")
    done
    [ "$(curl -s -m 60 -o "$out" -w '%{http_code}' "${headers[@]}" --data-binary "@$tmp/payload" \
        "${dash[$2]}/v1/hooks/$3")" = "$1" ]
}
expect_answer() { answers "$@" || fail "node $2 did not answer $1"; }
checks() { cat "$tmp"/[ab]/log | grep -c ' follow\.webhook '; }
checked_since() { [ "$(checks)" -gt "$1" ]; }
has_rollout() { flyrpc apps show shop --json 2>/dev/null | jq -e '.rollout != null' >/dev/null; }
# sees_ping FROM TO - the key holder TO has heard of a ping at FROM since the last rotation
sees_ping() {
    answers 200 "$1" shop "X-GitHub-Event: ping" "X-Hub-Signature-256: sha256=$(sign "$secret")" &&
        FLYRPC_ADDR=127.0.0.1:${node_port[$2]} follows ".webhook | .node == \"$2\" and .last_delivery.ping"
}
rotate() {
    expect_exit 0 flyrpc follow webhook shop --rotate --json
    expect_json '.last_delivery == null'
    secret=$(json_get .secret)
}

step "an app follows a branch"
start_git_server
cluster_init a --region SIN --roles-for-join peer,edge,dash,admit
for name in a b c; do
    free_port
    dash[$name]=http://127.0.0.1:$port
done
start_member a --host --host-cores 16 --http "${dash[a]#http://}"
cluster_join b --roles peer,edge,dash,admit
cluster_join c --roles edge,dash
start_member b --http "${dash[b]#http://}"
start_member c --http "${dash[c]#http://}"
use_edges read a
FLYRPC_TOKEN=$(token_for ada)
wait_for 30 "the host" has_host
git init -q -b main "$tmp/shop"
git init -q --bare -b main "$tmp/git/shop.git"
push index.html one
expect_exit 0 flyrpc deploy --follow main "$git_url/shop.git" --detach
head -c 400000 /dev/urandom >"$tmp/payload"

step "only users who may change the app get the secret"
expect_exit 0 flyrpc follow webhook shop --json
expect_json ".url == \"${dash[a]}/v1/hooks/shop\" and .last_delivery == null"
secret=$(json_get .secret)
eve=$(token_for eve)
FLYRPC_TOKEN=$eve expect_exit 77 flyrpc follow webhook shop
FLYRPC_TOKEN=$eve expect_exit 77 flyrpc follow webhook shop --rotate
FLYRPC_TOKEN=$eve follows '.branch == "main" and .webhook == null' || fail "eve's status"
expect_exit 0 flyrpc follow status shop --json
refuse_text "$out" "$secret"
expect_exit 0 curl -sf -H "Authorization: Bearer $FLYRPC_TOKEN" "${dash[a]}/v1/apps/shop/webhook"
expect_json ".secret == \"$secret\""

step "a caller without the secret learns nothing"
expect_answer 404 a nothing "X-Hub-Signature-256: sha256=$(sign "$secret")"
cp "$out" "$tmp/unknown"
for header in "Accept: */*" "X-Hub-Signature-256: sha256=$(sign wrong)" "X-Gitea-Signature: zz" \
    "X-Gitlab-Token: ${secret%?}x" "X-Gitlab-Token: ${secret%?}"; do
    expect_answer 404 a shop "$header"
    cmp "$out" "$tmp/unknown" || fail "another answer for $header"
done
follows '.webhook.last_delivery == null' || fail "a refused request was reported"

step "each key holder tells the other of a ping, which starts no check; a rotation ends the old secret"
wait_for 60 "the ping from a" sees_ping a b
old=$secret
rotate
expect_answer 404 a shop "X-Gitlab-Token: $old"
wait_for 60 "the ping from b" sees_ping b a
wait_for 60 "the edge without keys" sees_ping c a
expect_equal "$(checks)" 0 "checks after pings"

step "each server's proof starts a check through any node"
for delivery in "a X-Hub-Signature-256: sha256=$(sign "$secret")" "b X-Gitea-Signature: $(sign "$secret")" \
    "c X-Gitlab-Token: $secret"; do
    before=$(checks)
    expect_answer 200 "${delivery%% *}" shop "${delivery#* }"
    expect_json '.result == "checking"'
    wait_for 60 "the check" checked_since "$before"
done
follows '.webhook.last_delivery.ping == false' || fail "the delivery is not reported"

step "a delivery during a deploy starts another check after it"
push Procfile $'release: until [ -e /tmp/go ]; do sleep 0.2; done\nweb: python3 -m http.server $PORT'
expect_answer 200 a shop "X-Gitlab-Token: $secret"
wait_for 90 "the rollout" has_rollout
push Procfile 'web: python3 -m http.server $PORT'
before=$(checks)
expect_answer 200 b shop "X-Gitlab-Token: $secret"
expect_exit 0 flyrpc rollback shop
wait_for 90 "the next commit" follows ".commit == \"$head\" and .failure == null"
checked_since "$before" || fail "the delivery was lost"

step "behind the node's proxy, each sender has its own limit; another machine cannot name a sender"
# floods [CURL-OPTION...] - more requests than the limit; prints the last status
floods() {
    curl -s -d x -H "X-Gitlab-Token: wrong" -w '\n%{http_code}\n' "$@" "${dash[c]}/v1/hooks/shop#[0-120]" | tail -n 1
}
is_limited() { [ "$(floods "$@")" = 429 ]; }
# is_admitted SENDER - at once by the dashboard, and by a key holder once the flood's second is over
is_admitted() {
    ! answers 429 c shop "X-Real-IP: $1" "X-Gitlab-Token: $secret" || fail "$1 is limited"
    wait_for 30 "the delivery" answers 200 c shop "X-Real-IP: $1" "X-Gitlab-Token: $secret"
}
wait_for 60 "the limit" is_limited -H "X-Real-IP: 192.0.2.1"
is_admitted 192.0.2.2
wait_for 60 "the limit" is_limited --interface 10.9.0.1 -H "X-Real-IP: 192.0.2.3"
is_admitted 192.0.2.3

step "a stopped app, a large body, and the end of following"
expect_exit 0 flyrpc stop shop
expect_answer 200 a shop "X-Gitlab-Token: $secret"
expect_json '.result == "paused"'
expect_exit 0 flyrpc follow stop shop
expect_answer 404 a shop "X-Gitlab-Token: $secret"
head -c 600000 /dev/zero >"$tmp/payload"
expect_answer 413 a shop "X-Gitlab-Token: $secret"
for name in c b a; do
    stop_node "$name"
done
