#!/bin/bash
# `tests/run` installs its optional packages during the build. It reports the build's result, and an interruption does
# not kill dpkg, after which apt would refuse to work. The project has one target and one test, and apt is a stand-in.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

mkdir -p "$tmp/clone"/{deploy,tests} "$tmp/bin" && cd "$tmp/clone" || exit
cp "$root/CMakePresets.json" .
cp "$root/deploy/lib.sh" deploy
cp -r "$root"/tests/{run,runner} tests
printf 'optional:\n    fly-absent\n' >deploy/packages
cat >CMakeLists.txt <<'END'
cmake_minimum_required(VERSION 4.4)
project(first NONE)
enable_testing()
add_custom_command(OUTPUT bin/program COMMAND sh -c "$ENV{PATH_OF_COMPILER}")
add_custom_target(product DEPENDS ${CMAKE_BINARY_DIR}/bin/program)
add_test(passes sh -c true ${CMAKE_BINARY_DIR}/bin/program)
END
export PATH_OF_COMPILER=$tmp/bin/compiler
cat >"$tmp/bin/compiler" <<END
#!/bin/sh
touch $tmp/compiling
exit \$COMPILER_STATUS
END
# Like dpkg, which apt starts in another session, it does not get Ctrl-C.
cat >"$tmp/bin/apt-get" <<END
#!/bin/sh
[ "\$1" = install ] || exit 0
trap '' INT
touch $tmp/installing
until [ -e $tmp/compiling ]; do sleep 0.1; done
sleep 2
touch $tmp/installed
END
printf '#!/bin/sh\n' >"$tmp/bin/apt-cache"
# shellcheck disable=SC2016
printf '#!/bin/sh\necho "${USER_ID:-0}"\n' >"$tmp/bin/id"
chmod +x "$tmp"/bin/*
unset FLY_CI FLY_APT_LOG
run=(env "PATH=$tmp/bin:$PATH" tests/run)

step "an older or missing build tool is refused before anything is installed"
mkdir "$tmp/older"
printf '#!/bin/sh\necho cmake version 3.31.6\n' | install /dev/stdin "$tmp/older/cmake"
printf '#!/bin/sh\necho 14.2.0\n' | install /dev/stdin "$tmp/older/gcc"
expect_exit 1 env "PATH=$tmp/bin:$tmp/older:$PATH" tests/run
expect_text "$err" "and CMake: 3.31.6"
CC=$tmp/older/gcc expect_exit 1 "${run[@]}"
expect_text "$err" "needs GCC 16 and CMake 4.4 or later. PATH has GCC: 14.2.0,"
CC=$tmp/absent expect_exit 1 "${run[@]}"
expect_text "$err" "PATH has GCC: none,"
[ ! -e "$tmp/installing" ] || fail "packages were installed"

step "a user who is not root learns what to install, and the tests run"
USER_ID=1000 COMPILER_STATUS=0 expect_exit 0 "${run[@]}"
expect_text "$err" "sudo apt-get install --no-install-recommends fly-absent"
expect_text "$out" Passed

step "a failed build fails the run, although the installation ends later"
COMPILER_STATUS=1 expect_exit 1 "${run[@]}"
expect_exit 0 rm "$tmp/installing" "$tmp/installed" "$tmp/compiling"

step "Ctrl-C ends the run once dpkg has finished"
COMPILER_STATUS=0 setsid env --default-signal=INT "${run[@]}" >"$out" 2>"$err" </dev/null &
runner=$!
wait_for 60 "the installation" test -e "$tmp/installing"
wait_for 60 "the build" test -e "$tmp/compiling"
kill -INT -- "-$runner"
code=0
wait "$runner" || code=$?
expect_equal "$code" 130 "the exit code"
refuse_text "$out" Passed
[ -e "$tmp/installed" ] || fail "the installation was killed"
