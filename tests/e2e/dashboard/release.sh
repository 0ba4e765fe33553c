#!/bin/bash
# The dashboard serves exactly the files of the release that SHA256SUMS lists, and creates join tokens for an admin.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
needs curl

release=$tmp/release
version=$(flynode version | cut -d' ' -f2)
# ask STATUS PATH [ARGUMENT...] - the body is in $out
ask() {
    expect_equal "$(curl -sS -m "$call_s" -o "$out" -w '%{http_code}' -H "Authorization: Bearer $FLYRPC_TOKEN" \
        "${@:3}" "http://127.0.0.1:$http$2" 2>"$err")" "$1" "the status of $2"
}
list_files() { (cd "$release" && sha256sum -- "$@" >SHA256SUMS); }

cluster_init a
free_port
http=$port
start_member a --http "127.0.0.1:$http" --release-dir "$release"
use_edges regions a

step "without a release, the node says where it has looked"
ask 200 /v1/release
expect_json ".files == [] and .version == null and (.problem | contains(\"$release/SHA256SUMS\"))"
ask 404 /v1/release.tar
expect_text "$out" "no release"

step "each listed file is served, and the archive unpacks into a release"
umask 022
mkdir "$release"
head -c 3000001 /dev/urandom >"$release/flyrpc-linux-amd64"
head -c 65536 /dev/urandom >"$release/flylight_$version+1_amd64.deb"
: >"$release/dependencies"
list_files flyrpc-linux-amd64 "flylight_$version+1_amd64.deb" dependencies
echo unlisted >"$release/notes"
ask 200 /v1/release
expect_json ".problem == null and .version == \"$version+1\" and (.files | length) == 4"
for file in $(json_get '[.files[].name] | join(" ")'); do
    ask 200 "/v1/release/$file"
    cmp "$out" "$release/$file" || fail "$file differs"
done
ask 200 /v1/release.tar
cp "$out" "$tmp/release.tar"
expect_exit 0 tar -xf "$tmp/release.tar" -C "$tmp"
expect_exit 0 diff -r --exclude notes "$release" "$tmp/flylight-$version+1"
[ -x "$tmp/flylight-$version+1/flyrpc-linux-amd64" ] || fail "the client is not executable"
ask 200 /v1/release.tar --head
FLYRPC_TOKEN=none ask 401 /v1/release.tar

step "unlisted, private, linked and absent files are not served"
echo private >"$release/private"
chmod 600 "$release/private"
ln -s notes "$release/link"
echo absent >"$release/absent"
list_files dependencies private link absent
rm "$release/absent"
for file in notes private link absent flyrpc-linux-amd64; do ask 404 "/v1/release/$file"; done
ask 200 /v1/release
expect_json '[.files[].name] == ["dependencies", "SHA256SUMS"] and (.problem | contains("version is unknown"))'
list_files dependencies ../a/log
ask 200 /v1/release
expect_json '.files == [] and (.problem | contains("is invalid"))'

step "a release of another version is named"
echo old >"$release/flylight_0.1.0_arm64.deb"
list_files flylight_0.1.0_arm64.deb
ask 200 /v1/release
expect_json ".problem == \"these files are version 0.1.0, but node a runs $version\""

step "an admin's join token admits one node"
ask 403 /v1/join-tokens -X POST
use_edges admin a
ask 400 /v1/join-tokens -d '{"roles": ["owner"]}'
ask 200 /v1/join-tokens -d '{"roles": ["edge", "dash"]}'
join_token=$(json_get .token)
cluster_join b --json
expect_json '.roles == ["edge", "dash"]'
expect_exit 77 flynode join --state "$tmp/c" --name c "$join_token"
stop_node a
