# archives.sh - opens the data that a release stored, from tests/stored/RELEASE. After lib.sh:
#
#   release=0.19.0
#   node() {
#       unpack node                  # into /srv, and all clocks show the time of the archive
#       start_peer 1; sign_in 1
#       same list '.[].id'           # the command says what it said before the archive was made
#       is "a machine" free json '.[0].state' machines
#   }
#   run_parts node -- "$@"           # the script's arguments, if any, choose among its parts
#
# The data holds paths and addresses. Each part therefore gets its own /srv, and a LAN on which machine N is hostN at
# 10.74.0.N, with the state directory /srv/hostN. The script itself is ada's laptop, with the home directory /srv/home.
# shellcheck shell=bash disable=SC2034,SC2154
. "$root/tests/unpacked.sh"

patience_s=90
edge=1                        # the machine that `get`, `http` and `with_token` ask
numbers=$(seq 20000 | cksum)  # of the large file that many stored volumes have
cwd=/proc/self/cwd            # the code of an app without an image, as that app sees it
registry=10.74.0.100:5000

# --- parts ---

# needs_hosts - for parts that run the stored apps, whose program is built for x86-64
needs_hosts() {
    needs_root
    needs slirp4netns haproxy qemu-storage-daemon mkfs.ext4 nft skopeo
    [ "$(uname -m)" = x86_64 ] || skip "the stored apps need x86-64"
    [ "$(df --output=avail -BG "$tmp" | tr -dc 0-9)" -ge 8 ] || skip "needs 8 GB in TMPDIR, or a host empties its trash"
}

needs_etcd() {
    unpacked etcd etcd-server
    PATH=$PATH:${program%/*}
}

# run_parts PART... -- [CHOSEN...] - runs the script again for each of these functions, in new namespaces
run_parts() {
    local all=() part namespaces=(--mount --net --uts)
    if [ -n "${FLY_STORED_PART:-}" ]; then
        enter_lan
        "$FLY_STORED_PART"
        exit 0
    fi
    while [ "$1" != -- ]; do
        all+=("$1")
        shift
    done
    [ $# -eq 1 ] || all=("${@:2}")
    needs xz
    [[ $root:$FLY_BIN != @(/srv/*|/run/*|*:/srv/*|*:/run/*) ]] || skip "the parts hide /srv and /run"
    [ "$EUID" -eq 0 ] || namespaces+=(--map-current-user --keep-caps)
    unshare "${namespaces[@]}" --pid --fork ip link add lan type bridge 2>/dev/null || skip "needs namespaces"
    for part in "${all[@]}"; do
        [ "$(type -t "$part")" = function ] || fail "there is no part $part"
        step "$part"
        # Cgroups are named after the stored ids of VMs, so only one part of a release may run at a time.
        FLY_STORED_PART=$part FLY_CPU_LOG='' FLY_ISOLATED=1 flock -o "$root/tests/stored/$release" \
            "$root/tests/runner/isolate" unshare "${namespaces[@]}" bash "$0" || exit
    done
}

enter_lan() {
    local name
    unset "${!FLYNODE_@}" "${!RESTIC_@}" "${!XDG_@}" {http,https,all,no}_proxy {HTTP,HTTPS,ALL,NO}_PROXY TMPDIR
    export HOME=/srv/home ASAN_OPTIONS=$ASAN_OPTIONS:verify_asan_link_order=0
    mkdir -p "$tmp/srv/home"
    { mount --bind "$tmp/srv" /srv && mount -t tmpfs none /run; } || fail "cannot mount /srv and /run"
    [ ! -d /etc/flylight ] || mount -t tmpfs none /etc/flylight
    echo '127.0.0.1 localhost' >/run/hosts
    echo 'nameserver 127.0.0.1' >/run/resolv.conf
    for name in hosts resolv.conf; do
        [ ! -e "/etc/$name" ] || mount --bind "/run/$name" "/etc/$name"
    done
    ip -batch - <<<$'link set lo up\nlink add lan up type bridge forward_delay 0\naddr add 10.74.0.100/24 dev lan' ||
        fail "cannot make the LAN"
    cd /srv || exit
    trap power_off EXIT
}

# Programs outlive their node, and what serves a volume with a standby must outlive the programs.
power_off() {
    local code=$? group lock pid pids
    [ "${#node_pid[@]}" -eq 0 ] || { kill -KILL "${node_pid[@]}"; wait "${node_pid[@]}"; } 2>/dev/null
    for group in 'vms/*/lock' 'standby/*/tracker'; do
        pids=()
        for lock in /srv/host*/$group; do
            { read -r pid <"$lock"; } 2>/dev/null && [ "/proc/$pid/cwd" -ef "${lock%/*}" ] &&
                kill "$pid" && pids+=("$pid")
        done
        for pid in "${pids[@]}"; do
            timeout 15 tail --pid "$pid" -s 0.1 -f /dev/null
        done
    done
    (exit "$code")
    cleanup
}

# --- archives ---

# extract NAME [MEMBER...]
extract() {
    tar -xJpf "$root/tests/stored/$release/$1.tar.xz" --numeric-owner --xattrs --xattrs-include='*' -C /srv "${@:2}" ||
        fail "cannot unpack $1"
}

# set_time SECONDS - the wall clock of all programs that start from now on
set_time() {
    unset LD_PRELOAD
    export FLY_CLOCK_AHEAD_S=$(($1 - $(date +%s))) LD_PRELOAD=$FLY_BIN/fly_clock.so
}

# recall NAME [LATER_S] - chooses NAME.json for `stored` and `same`. The clocks show ten minutes after it was written,
# so no stored credential, lease or entry of the trash ever expires.
recall() {
    said=$root/tests/stored/$release/$1.json
    set_time $(($(stored time .) + ${2:-600}))
}

# unpack NAME [LATER_S] - as after a reboot; each state directory must be sound
unpack() {
    local file
    recall "$@"
    extract "$1"
    find /srv -path '*/vms/*/state.json' -exec sed -si 's/"boot_id":"[^-]*/"boot_id":"00000000/' {} +
    find /srv -maxdepth 2 -name clock -type f -exec sed -si '2s/^[^-]*/00000000/' {} +
    while read -r file; do
        expect_exit 0 flynode check --state "${file%/*}" --json
        expect_json .sound
    done < <(find /srv -maxdepth 3 -name slices)
}

# stored 'COMMAND' FILTER - of what the command said before the archive was made
stored() { jq -r ".\"$1\" | $2" "$said" || fail "cannot read $1 in $said"; }

# same 'COMMAND' FILTER
same() {
    local was words
    read -ra words <<<"$1"
    was=$(stored "$1" "$2")
    [ -n "$was" ] || fail "nothing is stored for $1: $2"
    is "flyrpc $1" "$was" json "$2" "${words[@]}"
}

# vm NAME [FIELD] - as it was stored
vm() { stored list "map(select(.name == \"$1\"))[0].${2:-id}"; }

# trash_id KIND NAME - as it was stored
trash_id() { stored 'trash list' "map(select(.kind == \"$1\" and .name == \"$2\"))[0].id"; }

# remember NAME 'COMMAND'... - for a new release: adds the time, and what these commands say, to NAME.json
remember() {
    local file=$root/tests/stored/$release/$1.json command words
    {
        [ ! -e "$file" ] || cat "$file"
        for command in "${@:2}"; do
            read -ra words <<<"$command"
            does "${words[@]}" --json
            jq --arg command "$command" '{($command): .}' "$out"
        done
        echo "{\"time\": $(date +%s)}"
    } | jq -sc add >"$tmp/remembered" && mv "$tmp/remembered" "$file" || fail "cannot write $file"
}

# pack NAME DIRECTORY... - for a new release: makes NAME.tar.xz of these directories of /srv, whose nodes have ended
pack() {
    find "${@:2}" -type f \( -path '*/wal/*' -o -name 'open-[0-9]*' \) -exec fallocate --dig-holes {} \;
    tar -cSJf "$root/tests/stored/$release/$1.tar.xz" --numeric-owner --xattrs --xattrs-include='*' \
        --sort=name "${@:2}" || fail "cannot pack $1"
}

# --- machines ---

plug_in() {
    [ ! -e "/run/netns/host$1" ] || return 0
    {
        ip netns add "host$1" && ip link add "p$1" master lan up type veth peer name eth0 netns "host$1" &&
            ip -n "host$1" -batch - <<<"addr add 10.74.0.$1/24 dev eth0"$'\nlink set eth0 up\nlink set lo up'
    } || fail "cannot make host$1"
}

unplug() { ip link set "p$1" down || fail "cannot unplug host$1"; }

# become N COMMAND... - replaces the shell with a program on that machine
become() {
    # shellcheck disable=SC2016
    HOME=/run exec nsenter --net="/run/netns/host$1" unshare --uts sh -c 'hostname "$0" && exec "$@"' "host$1" "${@:2}"
}

at() { plug_in "$1" && (become "$@"); }

# start_logged NAME COMMAND... - `fail` shows its log, and the end of the part kills it
start_logged() {
    mkdir -p "$tmp/$1"
    "${@:2}" </dev/null >>"$tmp/$1/log" 2>&1 &
    node_pid[$1]=$!
    node_port[$1]=7401
}

# start_peer N [OPTION...], start_host N [OPTION...] - neither waits
start_peer() {
    plug_in "$1"
    start_logged "host$1" become "$1" flynode run --state "/srv/host$1" --acme-server off "${@:2}"
}
start_host() { start_peer "$1" --host-cores 8 "${@:2}"; }

stop_peer() {
    kill -TERM "${node_pid[host$1]}"
    wait "${node_pid[host$1]}" || fail "host$1 ended with $?"
    unset "node_pid[host$1]"
}

# init_peer N [OPTION...], init_host N [OPTION...] - a new cluster
init_peer() { expect_exit 0 at "$1" flynode init --state "/srv/host$1" --advertise "10.74.0.$1" --no-start "${@:2}"; }
init_host() { init_peer "$1" --host --region SIN "${@:2}"; }

# A node replaces an unreadable file from the others, or starts afresh, so some losses show only in its log.
expect_all_read() {
    ! grep -E '[a-z_]+\.not_read|machines_file\.(damaged|lost)' "$tmp"/host?/log >"$out" || fail "a file was not read"
}

# serve_images - the registry that the stored apps came from, and a heartbeat service. /run/requests gets a line
# "PATH USER:PASSWORD" for each request. All programs then trust only this registry and the stored domains' authority.
serve_images() {
    tar -xJpf "$root/tests/stored/registry.tar.xz" -C /srv || fail "cannot unpack the images"
    # Skopeo ignores the preloaded clock, so the certificate must be valid both then and now.
    expect_exit 0 openssl req -x509 -newkey ed25519 -nodes -days 36500 -subj /CN=registry \
        -addext "subjectAltName=IP:${registry%:*}" -keyout outside/key.pem -out outside/cert.pem
    cat outside/{ca,cert}.pem >/run/authorities
    mount --bind /run/authorities /etc/ssl/certs/ca-certificates.crt || fail "cannot replace the authorities"
    python3 "$root/tests/e2e/lib/stored_registry.py" /srv/outside "${registry%:*}" >/run/requests 2>/dev/null &
    wait_for "$ready_s" "the registry" curl -s -o /dev/null "https://$registry/v2/"
}

# --- users ---

# token USER [,SCOPES] - signed with the keys of $edge
token() {
    flyrpc token create --state "/srv/host$edge" --subject "$1" --ttl 12h \
        --scope "regions,launch,run,exec,read,destroy,watch${2:-}" </dev/null
}

# sign_in N... - from here on ada asks these machines. Before that, she uses her stored login.
sign_in() {
    local addresses
    printf -v addresses '10.74.0.%s:7401,' "$@"
    edge=$1
    FLYRPC_TOKEN=$(token ada) || fail "no token from host$edge"
    export FLYRPC_TOKEN FLYRPC_EDGE=${addresses%,} FLYRPC_CA=/srv/host$edge/tls-ca.pem
}

# with_token TOKEN COMMAND..., user NAME COMMAND..., admin COMMAND... - at $edge
with_token() { FLYRPC_TOKEN=$1 FLYRPC_EDGE=10.74.0.$edge:7401 FLYRPC_CA=/srv/host$edge/tls-ca.pem "${@:2}"; }
user() { with_token "$(token "$1")" "${@:2}"; }
admin() { with_token "$(token ops ,admin)" "$@"; }

# holder NAME COMMAND... - with the stored token home/NAME.token
holder() { with_token "$(cat "/srv/home/$1.token")" "${@:2}"; }

# --- checks ---

prints() {
    local got
    got=$("${@:2}" 2>"$err" </dev/null)
    [ "$got" = "$1" ] || diff <(echo "$1") <(echo "$got") >"$out"
}

# is WHAT EXPECTED COMMAND... - the command prints that, at once or soon
is() {
    last=${*:3}
    wait_for "$patience_s" "$1 (< expected, > printed)" prints "${@:2}"
}

# does ARGUMENT... - flyrpc succeeds at once
does() { FLYRPC_TIMEOUT=${FLYRPC_TIMEOUT:-60s} expect_exit 0 flyrpc "$@"; }

# mentions TEXT - in the output of the last `does`
mentions() { grep -qF -e "$1" "$out" "$err" || fail "the output lacks $1"; }

# --- questions for `is` ---

fly() { timeout --foreground "$call_s" flyrpc "$@" </dev/null; }
json() { fly "${@:2}" --json | jq -r "$1"; } # json FILTER ARGUMENT...
exit_code() {
    "$@" >/dev/null
    echo $?
}
finds() { admin json "any(.code == \"$1\")" doctor; }
events() { fly watch --json --timeout 3s --since "$1" | jq -rs "$2"; } # events CURSOR FILTER
record() { json ".status.app | $2" rpc call fly.v1.Apps/Get "{\"name\": \"$1\"}"; } # record APP FILTER
states() { json 'map("\(.name) \(.state)") | sort | join(", ")' apps; }
state_counts() { json 'map(.state) | "\(length) \(unique | join(" "))"' apps; }
protection() { json ".[] | select(.name == \"$1\").host_loss | \"\(.survives) \(.sync)\"" apps; }
standbys() { json 'map(.standby | "\(.primary) \(.machine) \(.state)") | unique[]' volume list; }
in_app() { fly exec "$1" -- sh -c "$2"; }                                   # in_app APP SCRIPT
in_volume() { fly volume export "$1" | tar -xO --wildcards "*$2"; }         # in_volume VOLUME FILE

# The stored apps serve their files, /env/NAME, /caller, and /via/NAME:PORT/PATH from the private network.
get() { curl -sS -m 10 -H "Host: $1.localhost" "${@:3}" "http://10.74.0.$edge:7480$2"; } # get APP PATH [OPTION...]
put() { get "$1" "$2" -f -X PUT --data-binary "$3"$'\n' || fail "$1 does not store $2"; } # put APP PATH LINE
checksum() { get "$@" | cksum; }
at_port() { curl -sS -m 10 "${@:3}" "http://10.74.0.$edge:$1$2"; }                      # at_port PORT PATH
https() { curl -sS -m 10 --resolve "$1:443:10.74.0.$edge" "${@:3}" "https://$1$2"; }    # https DOMAIN PATH
http_status() { "$@" -o /dev/null -w '%{http_code}'; }

# pages APP PATH... - on one line
pages() {
    local path
    for path in "${@:2}"; do
        printf '%s\n' "$(get "$1" "$path")"
    done | paste -sd ' '
}

# http METHOD PATH [JSON [OPTION...]] - the HTTP API of $edge, as ada
http() {
    curl -sS -m "$call_s" --cacert "/srv/host$edge/tls-ca.pem" -H "Authorization: Bearer $(token ada)" -X "$1" \
        ${3:+-H Content-Type:application/json -d "$3"} "${@:4}" "https://10.74.0.$edge:7403$2"
}
