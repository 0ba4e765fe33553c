#!/bin/bash
# Users keep their public SSH keys in the cluster: who may change them, what is stored, and what a removal does.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/dash.sh"
needs ssh-keygen openssl

free_port
dash_url=http://127.0.0.1:$port
cluster_init a
start_member a --http "${dash_url#*//}"
use_edges regions,launch,read,destroy,run,watch,admin a
as() { env -u FLYRPC_ADDR -u FLYRPC_TOKEN XDG_CONFIG_HOME="$tmp/$1.config" flyrpc "${@:2}"; }
sign_in() { expect_exit 0 flyrpc users invite "$1" && expect_exit 0 as "$1" login "$(cat "$out")"; }
make_key() { ssh-keygen -q -N '' -C "$1@laptop" -f "$tmp/$1" -t "${2:-ed25519}" || fail ssh-keygen; }
bare() { cut -d' ' -f1,2 "$tmp/$1.pub"; }
fingerprint() { ssh-keygen -l -f "$tmp/$1.pub" | cut -d' ' -f2; }
sign_in ana
make_key ana
make_key rsa rsa
make_key ecdsa ecdsa

step "only the type and the key are printed, however the file was saved"
{ printf '\xef\xbb\xbf' && sed 's/$/\r\n/' "$tmp/ana.pub"; } >"$tmp/windows.pub"
for file in windows ana; do expect_exit 0 as ana users key add "$tmp/$file.pub"; done
expect_text "$out" "$(fingerprint ana)"
expect_exit 0 as ana users key add "$(cat "$tmp/rsa.pub")"
expect_exit 0 flyrpc users key add "$tmp/ecdsa.pub" --user ana
expect_exit 0 python3 -c 'import socket, subprocess, sys
ours, theirs = socket.socketpair()
ours.sendall(open(sys.argv[1], "rb").read())
ours.close()
sys.exit(subprocess.call(sys.argv[2:], stdin=theirs))' "$tmp/ecdsa.pub" flyrpc users key add - --user ana
expect_text "$out" "$(fingerprint ecdsa)"
expect_exit 0 flyrpc users key print ana nobody
expect_equal "$(sort "$out")" "$({ bare ana && bare rsa && bare ecdsa; } | sort)"
expect_exit 0 as ana users key list --json
expect_equal "$(jq -r 'map("\(.title) \(.added_by)") | sort | join(",")' "$out")" \
    "ana@laptop ana,ecdsa@laptop admin,rsa@laptop ana"
expect_exit 0 flyrpc credentials list --all --json
expect_equal "$(jq length "$out")" 0 "keys among the credentials"

step "the command and the edge refuse anything else"
ssh-keygen -q -s "$tmp/rsa" -I ana "$tmp/ana.pub"
echo "command=\"id\" $(bare ana)" >"$tmp/options"
cat "$tmp/ana.pub" "$tmp/rsa.pub" >"$tmp/two"
bare rsa | cut -c1-208 >"$tmp/cut"
bare ana | sed s/ssh-ed25519/ssh-rsa/ >"$tmp/mislabelled"
ssh-keygen -e -f "$tmp/ana.pub" >"$tmp/putty"
for file in ana ana-cert.pub options two cut mislabelled putty; do
    expect_exit 64 as ana users key add "$tmp/$file"
    dash POST /v1/ssh-keys --json "$(jq -Rs '{key: .}' "$tmp/$file")"
    http_is 400
done

step "a token for CI changes no key, and a user only her own"
FLYRPC_TOKEN=$(as ana token create --scope launch,read) expect_exit 77 flyrpc users key add "$tmp/ana.pub"
expect_text "$err" "no login"
expect_exit 77 as ana users key add "$tmp/ana.pub" --user ben
expect_exit 77 as ana users key remove "$tmp/ana.pub" --user ben

step "HTTP, a removal, the limit and the history"
dash POST /v1/ssh-keys --json "{\"key\": \"$(cat "$tmp/ana.pub")\", \"user\": \"ben\"}"
http_is 200
expect_exit 0 as ana users key list --user ben --json
expect_equal "$(jq -c 'map(.title)' "$out")" "[null]" "another user's titles"
dash DELETE "/v1/ssh-keys?user=ben&fingerprint=$(jq -rn --arg f "$(fingerprint ana)" '$f | @uri')"
http_is 200
dash GET "/v1/ssh-keys?user=ben&with_removed=true"
expect_equal "$(jq -c '.keys | map([.key, .removed_by])' "$out")" '[[null,"admin"]]'
for _ in 1 2; do expect_exit 0 as ana users key remove "$(fingerprint rsa)"; done
for i in {1..9}; do
    make_key "more$i"
    expect_exit $((i < 9 ? 0 : 2)) as ana users key add "$tmp/more$i.pub"
done
expect_exit 0 flyrpc history --json
expect_equal "$(jq -c --arg f "$(fingerprint rsa)" 'map(select(.fingerprint == $f) | [.type, .by])' "$out")" \
    '[["ssh_key_removed","ana"],["ssh_key_added","ana"]]'

step "a revocation erases the keys, and only a removal bars the user until an invite"
# prints STATE
prints() { flyrpc users key print ana --json | jq -e ".[0] | [.removed, (.keys | length)] == $1" >/dev/null; }
expect_exit 0 flyrpc token revoke --subject ana
expect_text "$err" "erased ana's SSH key $(fingerprint ana)"
prints '[false, 0]' || fail "a revocation has left a key, or counts as a removal"
expect_exit 0 flyrpc users key add "$tmp/ana.pub" --user ana
expect_exit 0 flyrpc users remove ana
prints '[true, 0]' || fail "a removed user is not barred"
expect_exit 1 flyrpc users key add "$tmp/ana.pub" --user ana
expect_exit 0 flyrpc token revoke --subject ana
stop_node a
start_member a --http "${dash_url#*//}"
wait_for 30 "the removal after a restart" prints '[true, 0]'
expect_exit 0 flyrpc users invite ana
prints '[false, 0]' || fail "an invite has not ended the removal"
stop_node a
