# stack.sh - Compose projects on three hosts with default settings. Their images are made of Debian's packages, and the
# laptop pulls them from a registry on its loopback address, which stands in for Docker Hub. After lib.sh:
#
#   . "$root/tests/e2e/lib/compose/stack.sh"
#   stack_hosts_up
#   image_begin redis redis-tools                    # the image's files are in $tree
#   image_push redis:7 --config.cmd redis-server     # a Compose file can now say `image: redis:7`
#   stack_deploy "$tmp/shop"                         # the app is named after the directory
#   stack_keeps_data "$tmp/shop" write_data has_data edit_project
# shellcheck shell=bash disable=SC2034,SC2154
. "$root/tests/e2e/lib/app_hosts.sh"
. "$root/tests/e2e/lib/laptop_registry.sh"

needs buildah skopeo umoci
call_s=$((6 * call_s))

# --- images ---

# image_add FILE... - copies installed files or directories into the image
image_add() { cp -rL --parents -t "$tree" "$@" || fail "cannot copy $*"; }

# image_begin NAME [PACKAGE...] - sets `tree` to a new root directory with a shell, basic tools and the packages
image_begin() {
    local name
    tree=$tmp/images/$1
    mkdir -p "$tree"/{etc,root,run,tmp,usr/{bin,sbin,lib,lib64,local/bin},var/{lib,log}}
    chmod 1777 "$tree/tmp"
    for name in bin sbin lib lib64; do ln -s "usr/$name" "$tree/$name"; done
    ln -s ../run "$tree/var/run"
    image_add /usr/bin/{sh,cat,chmod,chown,cp,env,grep,id,ls,mkdir,mv,rm,sed,setpriv,sleep,sync,touch}
    printf 'root:x:0:0::/root:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n' >"$tree/etc/passwd"
    printf 'root:x:0:\nnogroup:x:65534:\n' >"$tree/etc/group"
    unpack_into "$tree" "${@:2}"
}

# image_add_python [MODULE...] - this machine's Python, with its standard library and these installed modules
image_add_python() {
    local module
    image_add /usr/bin/python3
    tar -c -C / --exclude={test,'config-*',ensurepip,lib2to3,pydoc_data,sitecustomize.py} \
        "usr/lib/$(readlink /usr/bin/python3)" | tar -x -C "$tree" || fail "cannot copy Python"
    for module; do image_add "/usr/lib/python3/dist-packages/$module"; done
}

# image_user NAME ID - adds a user and a group
image_user() {
    echo "$1:x:$2:$2::/:/bin/sh" >>"$tree/etc/passwd"
    echo "$1:x:$2:" >>"$tree/etc/group"
}

# Copies the libraries that the image's programs load and that this machine has. Name other libraries' packages.
image_add_libraries() {
    local own
    own=$(find "$tree" -name '*.so.*' -printf '%h\n' | sort -u | paste -sd:)
    find "$tree" -type f \( -perm -u+x -o -name '*.so' -o -name '*.so.*' \) -print0 |
        xargs -0 sh -c 'LD_LIBRARY_PATH=$0 exec ldd "$@"' "${own:+$own:}$debian_libraries" 2>/dev/null |
        grep -oP '^\s+(\S+ => )?\K/\S+(?= \(0x)' | grep -v "^$tree/" | sed -E 's,^/lib,/usr/lib,' | sort -u |
        xargs cp -Ln --parents -t "$tree"
}

# image_push NAME:TAG [OPTION...] - pushes $tree. The options are those of `umoci config`.
image_push() {
    local layout=$tree.oci name=$1
    [[ $name == */* ]] || name=library/$name
    image_add_libraries
    expect_exit 0 umoci init --layout "$layout"
    expect_exit 0 umoci new --image "$layout:latest"
    expect_exit 0 umoci insert --image "$layout:latest" "$tree" /
    expect_exit 0 umoci config --image "$layout:latest" --config.env PATH=/usr/local/bin:/usr/sbin:/usr/bin "${@:2}"
    expect_exit 0 at "$laptop" skopeo copy -q --dest-tls-verify=false "oci:$layout:latest" "docker://$registry/$name"
    rm -rf "$layout"
}

# --- the cluster ---

# stack_hosts_up [COUNT]
stack_hosts_up() {
    app_hosts_up "${1:-3}"
    laptop_registry_up
}

# stack_deploy DIRECTORY [OPTION...]
stack_deploy() { expect_exit 0 fly deploy "$@"; }

# stack_is APP FILTER - tests the app's AppStatus
stack_is() {
    fly rpc call --json fly.v1.Apps/Get "{\"name\":\"$1\"}" >"$out" 2>"$err" </dev/null &&
        jq -e ".status | $2" "$out" >/dev/null
}
stack_runs() { stack_is "$1" '.state == "running" and .settled and .app.rollout == null and (.unreachable // []) == []'; }

# stack_ids APP SERVICE - prints the ids of the service's replicas
stack_ids() { fly ps "$1/$2" --json 2>/dev/null </dev/null | jq -r 'map(.id) | sort | join(" ")'; }

# stack_get APP PATH [CURL-OPTION...] - requests a page at the app's address
stack_get() { at 1 curl -sS --fail-with-body --max-time 30 -H "Host: $1.localhost" "${@:3}" "http://127.0.0.1:7480$2"; }

# Cuts the power of all hosts, and restores it.
stack_power_cut() {
    local i
    for i in 1 2 3; do cut "$i"; done
    for i in 1 2 3; do power_off "$i"; done
    for i in 1 2 3; do power_on "$i"; done
}

# stack_keeps_data DIRECTORY WRITE HAS EDIT - takes a deployed project through a redeploy, a rollback and a power cut.
#   WRITE WORD   stores the word, and fails unless the stack has acknowledged it
#   HAS WORD     succeeds if the stack returns the word
#   EDIT         changes the project so that the services with data restart
stack_keeps_data() {
    local directory=$1 write=$2 has=$3 edit=$4 app=${1##*/} words=() event word
    for event in redeploy rollback power-cut; do
        step "$app keeps its data through a $event"
        words+=("before-$event")
        "$write" "before-$event" || fail "cannot store data before the $event"
        case $event in
        redeploy) "$edit" && stack_deploy "$directory" --json && expect_json '.started > 0' ;;
        rollback) expect_exit 0 fly rollback "$app" --json && expect_json '.started > 0' ;;
        power-cut) stack_power_cut ;;
        esac || fail "the $event failed"
        wait_for 240 "$app to run after the $event" stack_runs "$app"
        for word in "${words[@]}"; do
            wait_for 60 "'$word' after the $event" "$has" "$word"
        done
    done
    "$write" afterwards || fail "cannot store data after the power cut"
    wait_for 60 "the last word" "$has" afterwards
    ! "$has" never-written || fail "the test for stored data cannot fail"
}

# stack_place_volume NAME HOST - creates an empty volume there, which draws its services to that host
stack_place_volume() {
    local machine
    expect_exit 0 fly machines --json
    machine=$(json_get ".[].name | select(test(\"^host$2(-|$)\"))")
    tar -c -T /dev/null | fly volume import "$1" --machine "$machine" >"$out" 2>"$err" ||
        fail "cannot create the volume $1 on host $2"
}

# stack_runs_on APP SERVICE HOST - fails the script unless the service has one replica, on that host
stack_runs_on() {
    expect_exit 0 fly ps "$1/$2" --json
    expect_json 'length == 1'
    [ -d "$tmp/home$3/state/vms/$(json_get '.[0].id')" ] || fail "$1/$2 does not run on host $3"
}
