#!/bin/bash
# What deploy/up, tests/run and .ci/run show, and how CI divides the tests.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

step "a logged command shows a count without a terminal, and its output only after a failure"
builds_slowly() { echo "[1/3] first" && sleep 11 && echo "[2/3] second"; }
expect_exit 0 logged "$tmp/build.log" builds_slowly
expect_text "$err" "compiling: "
refuse_text "$err" second
expect_text "$tmp/build.log" second
expect_exit 100 logged "$tmp/apt.log" sh -c 'seq -f "line %g." 500; exit 100'
expect_text "$err" "line 500."
refuse_text "$err" "line 1."

step "an installation runs during the build, and only the build's failure counts"
installs() { touch "$tmp/installing" && wait_for 20 "the build" test -e "$tmp/built" && say installed && false; }
builds() { wait_for 20 "the installation" test -e "$tmp/installing" && touch "$tmp/built" && return "$1"; }
for status in 0 3; do
    rm -f "$tmp/installing" "$tmp/built"
    expect_exit "$status" side_by_side installs builds "$status"
    expect_text "$err" installed
done

step "the cores are those that the process may use"
unset FLY_JOBS
core=$(grep -oP '^Cpus_allowed_list:\s*\K\d+' /proc/self/status)
expect_equal "$(taskset -pc "$core" "$BASHPID" >/dev/null && usable_cores)" 1 "cores with an affinity"
expect_equal "$(FLY_JOBS=7 usable_cores)" 7 "cores with FLY_JOBS"

step "CI runs its stages in order, and stops after a failure"
mkdir -p "$tmp/clone/tests"
cp -r "$root/.ci" "$tmp/clone"
cat >"$tmp/clone/tests/run" <<'SH'
#!/bin/sh
printf '%s ' "$FLY_CI:${2:-default}" >&2
[ "${2:-default}" != "$FAILING" ]
SH
chmod +x "$tmp/clone/tests/run"
git -C "$tmp/clone" init -q
git -C "$tmp/clone" -c user.name=test -c user.email=test@localhost -c commit.gpgsign=false commit -qm one --allow-empty
FAILING=none expect_exit 0 "$tmp/clone/.ci/run"
part=$(sed -n 's,.*To repeat that part: FLY_CI=1 ./tests/run --part ,,p' "$out")
share=$(grep -oE 'long([1-9]|1[0-4])$' "$out")
expect_equal "$(cat "$err")" "1:default 1:heavy 1:lint 1:package 1:asan 1:$part 1:$share " "the stages"
FAILING=lint expect_exit 1 "$tmp/clone/.ci/run"
expect_equal "$(cat "$err")" "1:default 1:heavy 1:lint " "the stages"

step "each test is in exactly one part"
[ -e "$FLY_BIN/../CTestTestfile.cmake" ] || skip "$FLY_BIN is no build"
echo "subdirs(\"$FLY_BIN/..\")" >"$tmp/CTestTestfile.cmake" # ctest writes its logs beside this file
chosen=(-L slow -LE lint)
names() { ctest --test-dir "$tmp" -N "${chosen[@]}" "$@" | sed -n 's/^ *Test *#[0-9]*: //p'; }
for part in {1..8}; do
    expect_exit 0 python3 "$root/tests/runner/parts.py" "$part" "$tmp" "${chosen[@]}"
    names -I "$(cat "$out")" >"$tmp/part$part"
    [ "$(wc -l <"$tmp/part$part")" -gt "$(($(names | wc -l) / 25))" ] || fail "part $part is too small"
done
expect_equal "$(sort "$tmp"/part?)" "$(names | sort)" "the tests of all parts"
