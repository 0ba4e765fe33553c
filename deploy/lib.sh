# shellcheck shell=bash disable=SC2154,SC2086
# lib.sh - what deploy/up, deploy/down and tests/run share: packages, the build, a process that is
# surely ours. Sourced by bash scripts that set `root` (the repository) first; prints on stderr only.

say() { printf '%s\n' "$*" >&2; }
die() {
    printf '%s: %s\n' "${0##*/}" "$*" >&2
    exit 1
}

# usable_cores - FLY_JOBS, or the cores that this process may use. nproc does not know a container's CPU quota.
usable_cores() {
    local cores controllers group top quota period
    if [ -n "${FLY_JOBS:-}" ]; then
        [[ $FLY_JOBS =~ ^[1-9][0-9]*$ ]] || die "FLY_JOBS must be a number from 1"
        printf '%s\n' "$FLY_JOBS"
        return
    fi
    cores=$(env -u OMP_NUM_THREADS -u OMP_THREAD_LIMIT nproc)
    while IFS=: read -r _ controllers group; do
        case ,$controllers, in
        ,,) top=/sys/fs/cgroup ;;
        *,cpu,*) top=/sys/fs/cgroup/cpu ;;
        *) continue ;;
        esac
        while :; do
            read -r quota period < <(cat "$top$group"/cpu.{max,cfs_quota_us,cfs_period_us} 2>/dev/null | xargs)
            if [[ $quota == [1-9]* ]] && [ "$quota" -lt $((cores * period)) ]; then
                cores=$(((quota + period - 1) / period))
            fi
            [ -n "$group" ] || break
            group=${group%/*}
        done
    done </proc/self/cgroup
    printf '%s\n' "$cores"
}

# show_progress - reads the output of Ninja or apt, and shows their count: in one line of a terminal, and otherwise in
# a new line every ten seconds
show_progress() {
    local line count='' shown_at=$SECONDS downloaded=0 unpacked=0 configured=0
    while IFS= read -r line; do
        case $line in
        '['[1-9]*/*']'*) line=${line%%]*} && count="compiling: ${line#[}" ;;
        Get:*) count="files downloaded: $((++downloaded))" ;;
        'Unpacking '*) count="packages unpacked: $((++unpacked))" ;;
        'Setting up '*) count="packages set up: $((++configured))" ;;
        *) continue ;;
        esac
        if [ -t 2 ]; then
            printf '\r\033[K  %s' "$count" >&2
        elif [ $((SECONDS - shown_at)) -ge 10 ]; then
            say "  $count"
            shown_at=$SECONDS
        fi
    done
    [ -z "$count" ] || [ ! -t 2 ] || printf '\r\033[K' >&2
}

# logged LOG COMMAND... - appends the command's output to the log, and shows only its progress. A failure shows the
# log's end.
logged() {
    local code=0
    mkdir -p "${1%/*}"
    (set -o pipefail && NINJA_STATUS='[%f/%t] ' "${@:2}" </dev/null 2>&1 | tee -a "$1" | show_progress) || code=$?
    [ "$code" -eq 0 ] || { tail -n 40 "$1" >&2 && say "the whole log: $(shown "$1")"; }
    return "$code"
}

# above_progress COMMAND... - shows its messages above another command's line of progress, and ignores its failure
above_progress() {
    local line
    { "$@" || true; } </dev/null 2>&1 | while IFS= read -r line; do
        [ ! -t 2 ] || printf '\r\033[K' >&2
        say "$line"
    done
}

# side_by_side FUNCTION COMMAND... - runs both, waits for both, and returns the command's status. Unlike a background
# job, a pipeline receives Ctrl-C.
side_by_side() {
    above_progress "$1" | "${@:2}" </dev/null
}

# require_build_tools - apt cannot install these, so their absence is reported before any package is installed
require_build_tools() {
    local gcc cmake
    gcc=$("${CC:-cc}" -dumpfullversion 2>/dev/null) || true
    cmake=$(cmake --version 2>/dev/null | sed -n '1s/.* //p') || true
    printf '%s\n' 16 "$gcc" | sort -VC && printf '%s\n' 4.4 "$cmake" | sort -VC ||
        die "the build needs GCC 16 and CMake 4.4 or later. PATH has GCC: ${gcc:-none}, and CMake: ${cmake:-none}"
}

# build_programs LOG TARGET... - in build/release
build_programs() {
    local start=$SECONDS cores
    cores=$(usable_cores) || exit
    rm -f "$1"
    say "building on $cores cores (log: $(shown "$1"))"
    logged "$1" cmake -S "$root" --preset release &&
        logged "$1" ninja -C "$root/build/release" -j "$cores" "${@:2}" || die "the build failed"
    say "built in $((SECONDS - start)) s"
}

# run_apt ARGUMENT... - apt-get, whose output goes to the file FLY_APT_LOG if that is set
run_apt() {
    if [ -n "${FLY_APT_LOG:-}" ]; then
        logged "$FLY_APT_LOG" env LC_ALL=C apt-get "$@"
    else
        apt-get "$@" </dev/null >&2
    fi
}

# packages_listed SECTION... - the lines of deploy/packages there, each as one word: NAME or NAME|ALTERNATIVE...
packages_listed() {
    awk -v sections=" $* " '
        { sub(/#.*/, ""); gsub(/[ \t]/, "") }
        /^[a-z]+:/ { section = substr($1, 1, length($1) - 1); next }
        NF && index(sections, " " section " ") { print $1 }' "$root/deploy/packages"
}

# packages_offered NAME... - those that apt can install, according to the lists of the last `apt-get update`
packages_offered() {
    [ $# -eq 0 ] || LC_ALL=C apt-cache policy "$@" 2>/dev/null |
        awk '/^[^ ]/ { name = substr($1, 1, length($1) - 1) } $1 == "Candidate:" && $2 != "(none)" { print name }'
}

# package_choose NAME|ALTERNATIVE... - the first one that apt offers, or NAME
package_choose() {
    local name offered=
    [[ $1 != *'|'* ]] || offered=$(packages_offered ${1//|/ }) || true
    for name in ${1//|/ }; do
        ! grep -qxF "$name" <<<"$offered" || { printf '%s\n' "$name"; return; }
    done
    printf '%s\n' "${1%%|*}"
}

# packages_of SECTION... - one name for each line of deploy/packages there
packages_of() {
    local line
    for line in $(packages_listed "$@"); do package_choose "$line"; done
}

# packages_missing SECTION... - the same, for the lines of which no package is installed. An installed package may
# provide the name, as some builds of nodejs do for npm. Packages of other architectures do not count.
packages_missing() {
    local installed line
    installed=$(dpkg-query -W -f '${db:Status-Status} ${Architecture} ${Package} ${Provides}\n' |
        awk -v native="$(dpkg --print-architecture)" '$1 == "installed" && ($2 == "all" || $2 == native) {
            gsub(/\([^)]*\)|,/, ""); for (i = 3; i <= NF; i++) print $i }')
    for line in $(packages_listed "$@"); do
        grep -qxF "${line//|/$'\n'}" <<<"$installed" || package_choose "$line"
    done
}

# packages_refresh - updates apt's lists, once. Which names the distribution offers is unknown before that.
packages_refresh() {
    [ -n "${packages_fresh:-}" ] || { say "updating apt's package lists" && run_apt update -q; } ||
        die "apt-get update failed"
    packages_fresh=1
}

# packages_keep_offered NAME... - those that apt offers, with a warning for each other one
packages_keep_offered() {
    local name offered
    offered=$(packages_offered "$@")
    for name; do
        # apt offers nothing at all before its first update
        if grep -qxF "$name" <<<"$offered" || [ -z "$(apt-get indextargets 'Created-By: Packages')" ]; then
            printf '%s\n' "$name"
        else
            say "warning: skipping $name, which this system's package sources do not offer"
        fi
    done
}

# packages_install [--offered] SECTION... - installs what is missing; needs root only then. --offered skips the
# packages that the distribution lacks.
packages_install() {
    local missing only_offered=
    [ "$1" != --offered ] || { only_offered=1 && shift; }
    command -v dpkg-query >/dev/null || die "not a Debian system: install the equivalents of the packages in deploy/packages"
    [ -n "$(packages_missing "$@")" ] || return 0
    [ "$(id -u)" -ne 0 ] || packages_refresh
    mapfile -t missing < <(packages_missing "$@")
    [ -z "$only_offered" ] || mapfile -t missing < <(packages_keep_offered "${missing[@]}")
    [ "${#missing[@]}" -gt 0 ] || return 0
    if [ "$(id -u)" -ne 0 ]; then
        say "${0##*/}: these packages are missing, and installing them requires root. Please run:"
        say ""
        say "  sudo apt-get update && sudo apt-get install --no-install-recommends ${missing[*]}"
        say ""
        exit 1
    fi
    packages_add "${missing[@]}"
}

# packages_add NAME... - installs them, with apt's options in the array packages_options; needs root
packages_add() {
    say "installing $# packages: $*"
    export DEBIAN_FRONTEND=noninteractive
    packages_refresh
    run_apt install -q -y --no-install-recommends -o Dpkg::Options::=--force-confold "${packages_options[@]}" "$@" ||
        die "apt-get install failed: see above"
}

# packages_try SECTION... - the same, for what can be done without
packages_try() {
    (packages_install --offered "$@") || say "${0##*/}: continuing without: $(packages_missing "$@" | tr '\n' ' ')"
}

# process_mark PID - a text that no later process with the same number has; fails when it is gone
process_mark() {
    local stat='' boot=boot
    { read -r -d '' stat <"/proc/$1/stat"; } 2>/dev/null || [ -n "$stat" ] || return 1
    stat=${stat##*) } # the name before it may hold spaces and brackets
    set -- "$1" $stat
    # a zombie is gone once its other threads are: until then they hold its files and locks
    if [ "$2" = Z ]; then
        [ "$(find "/proc/$1/task" -mindepth 1 -maxdepth 1 2>/dev/null | wc -l)" -gt 1 ] || return 1
    fi
    { read -r boot </proc/sys/kernel/random/boot_id; } 2>/dev/null || true
    printf '%s %s %s\n' "$1" "${21}" "$boot"
}

# process_of FILE - the pid that FILE names, if exactly that process still runs
process_of() {
    local pid rest
    [ -r "$1" ] && read -r pid rest <"$1" || return 1
    case "$pid" in '' | *[!0-9]*) return 1 ;; esac
    [ "$(process_mark "$pid")" = "$pid $rest" ] && printf '%s\n' "$pid"
}

# session_members PID - every process of the session that PID leads (or led)
session_members() {
    local file stat
    for file in /proc/[0-9]*/stat; do
        stat=
        { read -r -d '' stat <"$file"; } 2>/dev/null || true # it has no end for read, and may be gone
        [ -n "$stat" ] || continue
        stat=${stat##*) }
        # after the name: state ppid pgrp session
        set -- "$1" $stat
        if [ "$5" = "$1" ] && [ "$2" != Z ]; then
            file=${file#/proc/}
            printf '%s\n' "${file%/stat}"
        fi
    done
}

# quoted TEXT - one word for a shell that reads it back
quoted() {
    printf "'%s'" "$(printf '%s' "$1" | sed "s/'/'\\\\''/g")"
}

# shown PATH - as a person would type it from here
shown() {
    case "$1" in
    "$PWD"/*) printf '%q\n' "${1#"$PWD"/}" ;;
    *) printf '%q\n' "$1" ;;
    esac
}

# private_apt STATE-DIRECTORY ARCH ARGUMENT... - apt-get for a system on which nothing is installed. Needs no root.
private_apt() {
    mkdir -p "$1"/{lists,cache/archives}/partial
    : >>"$1/status"
    LC_ALL=C apt-get -q -o "APT::Architecture=$2" -o "APT::Architectures=$2" -o Acquire::Languages=none \
        -o "Dir::State=$1" -o "Dir::State::status=$1/status" -o "Dir::Cache=$1/cache" \
        -o APT::Get::List-Cleanup=false -o Debug::NoLocking=true -o "APT::Sandbox::User=$(id -un)" "${@:3}" </dev/null
}

# The address of this machine's first source of Debian's main archive, or nothing
debian_mirror() {
    # shellcheck disable=SC2016
    apt-get indextargets --format '$(REPO_URI) $(LABEL) $(COMPONENT)' 'Created-By: Packages' |
        awk '$2 == "Debian" && $3 == "main" && !found++ { print $1 }'
}

project_version() { sed -n 's/^project(flylight VERSION \([0-9.]*\).*/\1/p' "$root/CMakeLists.txt"; }
