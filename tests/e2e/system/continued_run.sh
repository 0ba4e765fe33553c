#!/bin/bash
# `tests/run --long --continue` repeats the tests that failed, were skipped or were interrupted, and no other.
# The runner works on a project whose tests only record that they ran.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

mkdir -p "$tmp/clone"/{deploy,tests/unit,tests/model} && cd "$tmp/clone" || exit
cp "$root/CMakePresets.json" .
cp "$root/deploy/lib.sh" deploy
cp -r "$root"/tests/{run,runner} tests
: >deploy/packages
printf '#!/bin/sh\n[ "$1" != --seed ] || echo model >>%s\n' "$tmp/ran" >tests/model/run
chmod +x tests/model/run
cat >step <<END
echo "\$1" >>$tmp/ran
[ -e $tmp/repaired ] || case \$1 in
fails) exit 1 ;;
skips) exit 77 ;;
hangs) sleep 600 ;;
esac
END
cat >CMakeLists.txt <<'END'
cmake_minimum_required(VERSION 4.4)
project(steps NONE)
enable_testing()
if(CMAKE_BINARY_DIR MATCHES "/release$")
    foreach(name fails passes skips long_one hangs)
        add_test(${name} sh ${CMAKE_SOURCE_DIR}/step ${name})
        set_tests_properties(${name} PROPERTIES SKIP_RETURN_CODE 77)
    endforeach()
    set_tests_properties(long_one hangs PROPERTIES LABELS long)
endif()
END
unset FLY_CI

# expect_runs NAMES OPTION... - the run fails as a whole, because the project has no fuzzers
expect_runs() {
    : >"$tmp/ran"
    tests/run --long "${@:2}" >"$out" 2>"$err" </dev/null
    expect_equal "$(sort "$tmp/ran" | xargs)" "$1" "what ran"
}

step "a run is interrupted among the long tests"
tests/run --long >"$out" 2>"$err" </dev/null &
run=$!
wait_for 120 "a long test to pass" grep -qs long_one build/logs/passed
kill "$run"
wait "$run"

step "it continues, and a new run starts from the beginning"
touch "$tmp/repaired"
expect_runs "fails hangs model skips" --continue
expect_runs "" --continue
expect_text "$err" "passed earlier"
expect_runs "fails hangs long_one model passes skips"
