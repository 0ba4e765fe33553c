#!/bin/bash
# Which release a machine that upgrades itself takes: the newest that a key of its own signed, and no older one
# than it has. A node skips no release. tests/e2e/system/guest installs one.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

case "$FLY_BIN" in
"$root/build/release/bin") ;;
*) skip "once is enough, it runs no program of the build" ;;
esac
needs ssh-keygen gpg gpgconf gpg-agent
upgrade=$root/deploy/debian/upgrade
export CONFIGURATION_DIRECTORY=$tmp/settings CACHE_DIRECTORY=$tmp/cache DPKG_ADMINDIR=$tmp/dpkg STATE_DIRECTORY=$tmp/state
export GNUPGHOME=$tmp/gnupg GIT_CONFIG_GLOBAL=$tmp/gitconfig
git config --global user.name ada
git config --global user.email ada@example.org
git config --global gpg.format ssh
git config --global init.defaultBranch main

# installed VERSION - what dpkg knows of flylight
installed() {
    mkdir -p "$DPKG_ADMINDIR"
    printf '%s\n' 'Package: flylight' 'Status: install ok installed' 'Architecture: all' 'Maintainer: ada' \
        "Version: $1" 'Description: none' >"$DPKG_ADMINDIR/status"
}

# release TAG WORDS... - a commit with this tag; WORDS are git tag's
release() {
    git -C "$tmp/repo" commit -q --allow-empty -m "$1"
    git -C "$tmp/repo" tag -m "$1" "${@:2}" "$1" || fail "no tag $1"
}

# takes TAG WHAT - it would
takes() {
    expect_exit 0 "$upgrade" --check
    expect_equal "$(cat "$out")" "$1" "$2"
}

for name in ada eve; do
    ssh-keygen -q -t ed25519 -N '' -C '' -f "$tmp/$name" || fail "no key"
done
echo "ada@example.org $(cat "$tmp/ada.pub")" >"$tmp/signers"
git init -q "$tmp/repo"
by_ada=(-s -u "$tmp/ada")

step "a file without signers is refused before anything is built"
expect_exit 64 "$root/deploy/install" --auto "$tmp/ada.pub"
expect_text "$err" "no line such as"

step "a repository may have no release yet"
expect_exit 0 "$upgrade" --from "$tmp/repo" "$tmp/signers"
installed 0.1.0+20200101000000-1
takes "no signed release is newer than 0.1.0+20200101000000-1" "nothing"
expect_exit 0 "$upgrade"

step "the newest release by version, not by date or by letters"
release v0.10.0 "${by_ada[@]}"
release v0.9.0 "${by_ada[@]}"
takes v0.10.0 "the newest"

step "neither unsigned ones, nor those that others signed"
release v0.11.0
git -C "$tmp/repo" tag v0.11.1
release v0.12.0 -s -u "$tmp/eve"
release v0.13.0-rc1 "${by_ada[@]}"
mkdir -m 700 "$GNUPGHOME"
gpg --batch --quiet --passphrase '' --quick-gen-key eve ed25519 sign 2>"$err" || fail "no OpenPGP key"
git -C "$tmp/repo" -c gpg.format=openpgp tag -s -u eve -m v0.14.0 v0.14.0 || fail "no OpenPGP signature"
git -C "$tmp/repo" -c gpg.format=openpgp verify-tag v0.14.0 2>"$err" || fail "this user does not trust it"
gpgconf --kill all
takes v0.10.0 "the newest signed by ada"

step "nor an old one under a new name"
git -C "$tmp/repo" update-ref refs/tags/v0.15.0 "$(git -C "$tmp/repo" rev-parse v0.9.0)"
takes v0.10.0 "the newest under its own name"

step "nor one that is older than what is installed, or the same"
installed 0.10.1+20200101000000-1
takes "no signed release is newer than 0.10.1+20200101000000-1" "nothing"
installed "0.10.0+$(TZ=UTC git -C "$tmp/repo" log -1 --format=%cd --date=format-local:%Y%m%d%H%M%S v0.10.0)-1"
expect_exit 0 "$upgrade" --check
expect_text "$out" "no signed release"
installed 0.10.0+20200101000000-1
takes v0.10.0 "the release of what was installed before it was one"

step "a node takes one minor release at a time, once its cluster has the present one"
mkdir "$tmp/state" "$tmp/stubs"
touch "$tmp/state/cluster.json"
printf '#!/bin/sh\ncat %s\n' "$tmp/cluster-version" >"$tmp/stubs/flynode"
printf '#!/bin/sh\ntest -e %s\n' "$tmp/runs" >"$tmp/stubs/systemctl"
chmod +x "$tmp/stubs"/*
PATH=$tmp/stubs:$PATH
for tag in v0.9.1 v1.0.0; do release "$tag" "${by_ada[@]}"; done
installed 0.8.0+20200101000000-1
echo 0.7.0 >"$tmp/cluster-version"
takes "v0.9.1 waits until all nodes have served with 0.8" "the wait"
expect_exit 0 "$upgrade"
expect_text "$out" "v0.9.1 waits"
echo 0.8.0 >"$tmp/cluster-version"
takes v0.9.1 "the last patch of the next release"
installed 0.9.0+20200101000000-1
takes v0.9.1 "a patch, which does not wait"
echo 0.9.0 >"$tmp/cluster-version"
takes v0.10.0 "the next release"
installed 0.10.1+20200101000000-1
echo 0.10.0 >"$tmp/cluster-version"
takes v1.0.0 "the next major release"
rm "$tmp/cluster-version"
expect_exit 1 "$upgrade" --check
expect_text "$err" "cannot read the cluster's version"
installed 0.7.0+20200101000000-1
expect_exit 1 "$upgrade" --check
expect_text "$err" "v0.9.1 would skip a release after 0.7"

step "neither the package nor deploy/install lets a running node skip a release"
preinst() { sh "$root/deploy/debian/flylight.preinst" upgrade "$1+1-1" "$2+1-1"; }
expect_exit 0 preinst 0.7.0 0.9.0
touch "$tmp/runs"
expect_exit 1 preinst 0.7.0 0.9.0
expect_text "$err" "cannot skip a release to 0.9.0"
expect_exit 1 "$root/deploy/install"
expect_text "$err" "This node runs Flylight 0.7.0"
for version in 0.8.0 0.9.0 0.10.0; do expect_exit 0 preinst "$version" 0.9.1; done
echo 0.7.0 >"$tmp/cluster-version"
expect_exit 1 preinst 0.8.0 0.9.0
expect_text "$err" "upgrade all nodes to 0.8.0"
expect_exit 0 preinst 0.8.0 0.8.1
rm -r "$tmp/state"
git -C "$tmp/repo" tag -d v1.0.0 >/dev/null

step "a release whose sources have another version is not built; that is said once"
echo 'project(flylight VERSION 0.1.0 LANGUAGES C)' >"$tmp/repo/CMakeLists.txt"
git -C "$tmp/repo" add CMakeLists.txt
release v0.20.0 "${by_ada[@]}"
expect_exit 1 "$upgrade"
expect_equal "$(cat "$err")" "v0.20.0 does not match the version in its CMakeLists.txt" "what is said"
expect_exit 0 "$upgrade"
expect_equal "$(cat "$out" "$err")" "" "what is said again"

step "a repository that is away is said once, too"
mv "$tmp/repo" "$tmp/away"
expect_exit 1 "$upgrade"
expect_text "$err" "cannot fetch the repository: fatal: "
expect_exit 0 "$upgrade"
expect_equal "$(cat "$out" "$err")" "" "what is said again"
expect_exit 1 "$upgrade" --check
