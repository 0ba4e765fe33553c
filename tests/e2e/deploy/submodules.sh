#!/bin/bash
# Submodules of clones that flyrpc, a VM and a worker make, and the credentials that those submodules get.
# Labels: slow cost=30
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/names.sh"
. "$root/tests/e2e/lib/git_server.sh"
[ -n "${FLY_ISOLATED:-}" ] || skip "needs a network of its own"
export HOME=$tmp/home
token='token-secret-1'
https=https://10.9.0.1:8443

# commit REPOSITORY TEXT
commit() {
    [ -d "$tmp/git/$1.git" ] || git init -q -b main "$tmp/git/$1.git"
    echo "$2" >"$tmp/git/$1.git/index.html"
    git -C "$tmp/git/$1.git" add index.html
    git -C "$tmp/git/$1.git" -c user.name=t -c user.email=t@example.com commit -qm "$2"
}
# include REPOSITORY PATH OTHER URL - a commit with the present commit of OTHER as a submodule
include() {
    local git=(git -C "$tmp/git/$1.git")
    "${git[@]}" config -f .gitmodules "submodule.$2.path" "$2"
    "${git[@]}" config -f .gitmodules "submodule.$2.url" "$4"
    "${git[@]}" update-index --add --cacheinfo "160000,$(git -C "$tmp/git/$3.git" rev-parse HEAD),$2" .gitmodules
    commit "$1" "$1"
}
has_page() { [ "$(ask blog.localhost "$1")" = 200 ] && [ "$(<"$out")" = "$2" ]; }
serves() { wait_for 90 "the page $1" has_page "$@"; }
follow_says() { flyrpc follow status blog --json >"$out" 2>"$err" && grep -qF -- "$1" "$out"; }
store() { flyrpc credentials set "$1" --no-verify <<<"$token"; }

start_git_server
python3 "$root/tests/e2e/lib/private_git.py" "$tmp/git" 10.9.0.1 8443 "$tmp/git.crt" "$tmp/git.key" "$token" \
    >>"$tmp/requests" 2>"$tmp/https.log" </dev/null &
mkdir "$HOME"
for name in public/{blog,theme,icons} acme/fonts; do commit "$name" "$name"; done
include public/theme icons public/icons "$https/public/icons.git"
include public/blog "themes/my theme" public/theme ../theme.git
commit public/theme "a later theme"
blog=$https/public/blog.git fonts=$https/acme/fonts.git
cluster_init one --region SIN
start_member one --host --host-cores 8 --names "$at"
use_edges regions,launch,run,read,destroy,exec one
wait_for 60 "the git server" curl -s -o /dev/null "$https/"

step "only the option clones submodules, at their recorded commits, and the app keeps it"
echo 'submodules = true' >"$tmp/git/public/blog.git/flylight.toml"
git -C "$tmp/git/public/blog.git" add flylight.toml
commit public/blog "with a file"
expect_exit 0 flyrpc deploy "$blog"
expect_text "$err" "deploy with --submodules"
expect_text "$err" "a project may not choose"
refuse_text "$tmp/requests" theme
expect_exit 64 flyrpc deploy "$tmp/git/public/blog.git" --submodules
expect_exit 0 flyrpc deploy "$blog" --submodules
serves themes/my%20theme/ public/theme
commit public/blog second
expect_exit 0 flyrpc deploy "$blog"
serves "" second
serves themes/my%20theme/icons/ public/icons

step "no submodule reads a local path"
for url in "$tmp/git/acme/fonts.git" "file://$tmp/git/acme/fonts.git" ../../../fonts.git; do
    include public/blog fonts acme/fonts "$url"
    expect_exit 64 flyrpc deploy "$blog"
    expect_text "$err" "needs the URL of a git server"
done

step "no submodule lands in .git"
include public/blog fonts acme/fonts \
    "../icons.git"$'\t.git/refs/tags\n'"$(git -C "$tmp/git/public/icons.git" rev-parse HEAD)"$'\t../icons.git'
expect_exit 64 flyrpc deploy "$blog"
expect_text "$err" "an invalid path"

step "a failure names its cause"
# fails_with URL TEXT [OPTION...] - the submodule has a commit that only acme/fonts has
fails_with() {
    include public/blog fonts acme/fonts "$1"
    expect_exit 64 flyrpc deploy "$blog" "${@:3}"
    expect_text "$err" "$2"
    refuse_text "$err" credential
}
fails_with ../icons.git "push that commit"
fails_with ../theme.git "push that commit" --isolated
fails_with ../nothing.git "not found"
fails_with https://10.9.0.1:1/fonts.git "unable to access"
fails_with git@10.9.0.1:acme/fonts.git "put https://10.9.0.1/acme/fonts.git into"

step "the login of the URL reaches only a named submodule on the same server"
with_login=${blog/:\/\//://ci:$token@} elsewhere=${fonts/8443/8444}
python3 "$root/tests/e2e/lib/private_git.py" "$tmp/git" 10.9.0.1 8444 "$tmp/git.crt" "$tmp/git.key" "$token" \
    >"$tmp/elsewhere" 2>&1 </dev/null &
wait_for 60 "the second git server" curl -s -o /dev/null "$elsewhere"
include public/blog fonts acme/fonts "$elsewhere"
GIT_TERMINAL_PROMPT=0 expect_exit 64 flyrpc deploy "$with_login" --private-submodule "$elsewhere"
expect_text "$err" "no credential that"
refuse_text "$tmp/elsewhere" "$token"
include public/blog fonts acme/fonts "$fonts"
expect_exit 64 flyrpc deploy "$with_login"
refuse_text "$tmp/requests" "$token"
expect_exit 0 flyrpc deploy "$with_login" --private-submodule "$fonts"
refuse_text "$err" "$token"
serves fonts/ acme/fonts
: >"$tmp/requests"

step "the user's own credentials reach only a named submodule"
include public/blog fonts acme/fonts ../../acme/fonts.git
echo "machine 10.9.0.1 login ada password $token" >"$HOME/.netrc"
git config --global credential.helper "!f() { echo username=ada; echo password=$token; }; f"
expect_exit 64 flyrpc deploy "$blog"
expect_text "$err" "--private-submodule $fonts"
! grep "^/acme/.*$token" "$tmp/requests" || fail "the submodule got a credential"
expect_exit 0 flyrpc deploy "${with_login/$token/only-for-blog}" --private-submodule "$fonts"
serves fonts/ acme/fonts
: >"$tmp/requests"
expect_exit 64 flyrpc deploy "$blog" # a collaborator could have stored the option
! grep "^/acme/.*$token" "$tmp/requests" || fail "the stored option released a credential"

step "the cluster follows the branch with a credential for that very repository"
expect_exit 0 store "$https/acme"
expect_exit 0 store "$fonts"
expect_exit 0 flyrpc deploy "$blog" --follow main --submodules --private-submodule "$fonts" --detach
expect_text "$err" "the cluster now follows"
commit acme/fonts "new fonts"
include public/blog fonts acme/fonts "$fonts"
serves fonts/ "new fonts"
serves themes/my%20theme/icons/ public/icons
include public/blog fonts public/icons "$fonts"
wait_for 90 "the refusal" follow_says "push that commit"
refuse_text "$out" "replaces the token"

step "neither the option nor the stored credential suffices alone"
: >"$tmp/requests"
expect_exit 0 flyrpc credentials remove "$fonts"
commit public/blog third
wait_for 90 "the refusal" follow_says "a credential of its own"
expect_exit 0 flyrpc apps set blog --unset private-submodule
expect_exit 0 store "$fonts"
commit public/blog fourth
wait_for 90 "the refusal" follow_says "without a credential"
refuse_text "$tmp/requests" "$token"
serves fonts/ "new fonts"
stop_node one
