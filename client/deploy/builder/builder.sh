# builder.sh - runs in a builder VM (Workload.builder). $1 is `hold`, the main program, or a step of a build.
#
#   /cache/lock          shared by the builders that run; whoever gets it alone may delete things
#   /cache/short         a build has failed with little space left, which on a full host is less than half the cache
#   /cache/store-V/      buildah's layers, for its version V, and a mark in `bases` for each image that flyrpc sent
#   /cache/tmp/NAME/     buildah's temporary files for one image, and the directories of RUN --mount=type=cache
#   /cache/work/VM/      the context, the settings of inputs.c, and the result
#
# It needs only buildah, tar, flock and the core utilities, and uses crun if there is one.
# shellcheck shell=sh

work=/cache/work/$FLY_VM
notes=/dev/shm/notes
export HOME=/dev/shm XDG_RUNTIME_DIR=/dev/shm TMPDIR=/dev/shm CONTAINERS_CONF=/dev/shm/containers.conf \
    CONTAINERS_STORAGE_CONF=/dev/shm/storage.conf CONTAINERS_REGISTRIES_CONF=/dev/shm/registries.conf
policy=--signature-policy=/dev/shm/policy.json

# --- the cache ---

write_storage() {
    printf '[storage]\ndriver = "overlay"\ngraphroot = "%s/layers"\nrunroot = "/dev/shm/run"\n' "$1" \
        >$CONTAINERS_STORAGE_CONF
}

configure() {
    # without an image, / is read-only
    mkdir -p /var/cache /var/tmp 2>/dev/null || { mount -n -t tmpfs var /var && mkdir /var/tmp; } 2>>$notes
    : >$CONTAINERS_CONF
    write_storage /dev/shm # even --version reads the file
    version=$(buildah --version 2>&1) || echo "the builder's buildah does not work: $version" >>$notes
    version=${version##*buildah version }
    version=${version%% *}
    store=/cache/store-${version%.*}
    echo "$store" >/dev/shm/store
    write_storage "$store"
    echo 'unqualified-search-registries = ["docker.io"]' >$CONTAINERS_REGISTRIES_CONF
    echo '{"default": [{"type": "insecureAcceptAnything"}]}' >/dev/shm/policy.json
}

is_over_half() { [ $(($(stat -f -c '%b - 2 * %f' /cache))) -gt 0 ]; }

needs_trim() { [ -e /cache/short ] || is_over_half; }

has_free() { [ $(($(stat -f -c '%a * %S' /cache))) -gt "$1" ]; }

# On a small disk, the other VMs have claimed all spare space, and give up a part at their next check.
await_space() {
    turns=50
    until has_free 20000000 || [ $((turns -= 1)) = 0 ]; do sleep 0.1; done
}

wipe() { rm -rf /cache/store-* /cache/tmp; }

# After a power failure, a layer may lack data that its record promises.
was_cut_off() {
    for mark in /cache/work/*/boot; do
        [ ! -e "$mark" ] || [ "$(cat "$mark")" = "$boot" ] || return 0
    done
    return 1
}

# tidy - while no other builder runs
tidy() {
    ! was_cut_off || wipe
    set -- /cache/work/*
    if [ -e "$1" ]; then
        buildah rm --all >/dev/null 2>&1
        for file in /cache/tmp/*/*; do
            case ${file##*/} in buildah-cache*) ;; *) rm -rf "$file" ;; esac
        done
        sync -f /cache && rm -rf /cache/work/*
    fi
    needs_trim || return 0
    rm -rf /cache/tmp /cache/short
    buildah rmi --prune >/dev/null 2>&1
    ! is_over_half || wipe
}

finish() {
    kill -KILL -1
    if flock -xn 9; then
        tidy
    else
        sync -f /cache && rm -rf "${work:?}"/*
    fi
    exit 0
}

hold() {
    trap finish TERM
    boot=$(cat /proc/sys/kernel/random/boot_id)
    configure
    await_space
    exec 9>>/cache/lock
    patience=0
    ! needs_trim || patience=15 # for a builder that is ending
    ! flock -xw $patience 9 || tidy
    flock -s 9
    await_space
    { mkdir -p "$work" "$store/bases" && echo "$boot" >"$work/boot" && sync "$work/boot" "$work"; } 2>>$notes
    : >/dev/shm/ready
    while :; do
        sleep 1000 &
        wait
    done
}

# --- the steps ---

enter() {
    [ -z "${BASH_VERSION:-}" ] || trap 'exit 130' INT # bash would continue if buildah handles the signal
    until [ -e /dev/shm/ready ]; do sleep 0.02; done
    [ ! -s $notes ] || { cat $notes >&2 && exit 105; }
    read -r store </dev/shm/store
    cd "$work" || exit 1
}

# Sets `name`, `bases` and `omitted`.
read_settings() {
    name='' bases='' omitted=''
    # shellcheck disable=SC1091
    . ./settings
    export TMPDIR="/cache/tmp/$name"
    mkdir -p "$TMPDIR" || exit 1
}

unpack() { tar -x -f - --no-same-owner -C "$1" || explain; }

# counts FILE KEY - whether a counter of the VM's cgroup is above zero
counts() {
    [ -r "/sys/fs/cgroup/$1" ] || return 1
    while read -r key value; do
        [ "$key" != "$2" ] || [ "$value" = 0 ] || return 0
    done <"/sys/fs/cgroup/$1"
    return 1
}

# In a chroot, buildah gives a step's output pipes to root, so another user cannot open them by name. Logs often link
# to them.
was_denied_output() {
    case $(tail -n 30 output 2>/dev/null) in
    */dev/std???": Permission denied"* | *'.log" failed (13: Permission denied)'*) return 0 ;;
    esac
    return 1
}

# explain - ends with one of the codes of host_build.c
explain() {
    ! counts memory.events oom_kill && ! counts memory/memory.oom_control oom_kill || exit 101
    ! counts pids.events max && ! counts pids/pids.events max || exit 103
    ! was_denied_output || exit 106
    has_free 250000000 || { true >/cache/short; exit 102; }
    buildah images >/dev/null 2>&1 || exit 104
    exit 105
}

# As root, buildah 1.39 raises its hard limits, which a user namespace does not allow. buildah 1.28 may lower its
# own limit of processes to pid_max.
list_limits() {
    most=$(cat /proc/sys/kernel/pid_max)
    while read -r _ first second third fourth _; do
        case "$first $second" in
        "processes "[0-9]*) most=$((third < most ? third : most)) && echo "--ulimit=nproc=$most:$most" ;;
        "open files") echo "--ulimit=nofile=$fourth:$fourth" ;;
        esac
    done </proc/self/limits
}

# buildah would replace the VM's name server, which has a loopback address, with public ones.
list_resolver() {
    while read -r key values; do
        for value in $values; do
            case $key in
            nameserver) echo "--dns=$value" ;;
            search) echo "--dns-search=$value" ;;
            options) echo "--dns-option=$value" ;;
            esac
        done
    done </etc/resolv.conf
}

# run_buildah OPTION... - by default, buildah 1.28 asks the registry about each image that it already has
run_buildah() (
    # shellcheck disable=SC2046
    set -- bud "$@" --layers --format=docker --force-rm=false "$policy" $(list_limits) \
        $(list_resolver) --pull=missing --file=Dockerfile --ignorefile=Dockerfile.dockerignore --iidfile=id
    set -- "$(command -v buildah)" "$@"
    # shellcheck disable=SC1091
    . ./arguments # it may set any variable
    exec "$@" context
)

# buildah skips each blob for which the layout has a file.
send_image() {
    mkdir -p out/blobs/sha256 && id=$(cat id) || return
    for layer in $omitted; do
        truncate -s "${layer#*:}" "out/blobs/sha256/${layer%:*}" || return
    done
    buildah push --quiet --compression-level=1 "$policy" "${id#sha256:}" oci:out >&2 &&
        buildah inspect --type=image --format='{{.Config}}' "${id#sha256:}" >out/built.json || return
    for layer in $omitted; do
        rm "out/blobs/sha256/${layer%:*}"
    done
    tar -c -f - -C out built.json index.json blobs
}

# With a container runtime, buildah gives the pipes to the step's user. The VM allows no new cgroup or keyring.
repeat_with_crun() {
    cat >runtime <<'END'
#!/bin/sh
for word; do
    shift
    set -- "$@" "$word"
    [ "$word" != create ] || set -- "$@" --no-new-keyring
done
exec crun --cgroup-manager=disabled --root=/dev/shm/crun "$@"
END
    chmod +x runtime || return
    echo "building again with crun, so that the step's user can open its output" >&2
    run_buildah --isolation=oci --runtime="$work/runtime" --network=host --pid=host --ipc=host --uts=host \
        --cgroupns=host </dev/null 2>&1 | tee -i repeated >&2
    case $(tail -n 5 repeated) in
    *"creating container for"*) ;; # crun does not work here, so the first failure stands
    *) mv repeated output ;;
    esac
}

# buildah writes the file `id` last.
build() {
    run_buildah --isolation=chroot </dev/null 2>&1 | tee -i output >&2
    if [ ! -s id ] && was_denied_output && command -v crun >/dev/null; then
        repeat_with_crun
    fi
    [ -s id ] && send_image || explain
}

case $1 in
hold)
    hold
    ;;
start) # reads the inputs. Writes the image, or ends with 100 after the keys of the base images that the cache lacks.
    enter
    unpack .
    read_settings
    lacks=
    for key in $bases; do
        [ -e "$store/bases/$key" ] || lacks="$lacks $key"
    done
    [ -z "$lacks" ] || { echo "$lacks" && exit 100; }
    build
    ;;
load) # KEY[-DIGEST] NAME - reads a base image
    enter
    read_settings
    mkdir base && unpack base
    mark=$store/bases/${2%-*}
    rm -f "$mark"-*
    id=$(buildah pull --quiet "$policy" dir:base) && buildah tag "$id" "$3" &&
        : >"$mark" && : >"$store/bases/$2" || explain
    rm -rf base
    ;;
build)
    enter
    read_settings
    build
    ;;
esac
