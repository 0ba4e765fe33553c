#!/bin/bash
# Root in an unprivileged container gets an RPC cluster and a dashboard. Every command names the same cause for the rest.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
needs_root

# The capabilities of a default Docker container
confined=(setpriv "--bounding-set=-all$(printf ',+%s' chown dac_override fsetid fowner mknod net_raw setgid setuid \
    setfcap setpcap net_bind_service sys_chroot kill)")
cause="may not create namespaces"

step "the probe names each obstacle"
expect_exit 0 flynode probe
expect_exit 1 "${confined[@]}" flynode probe
expect_text "$out" "$cause"
expect_exit 1 flynode probe --runtime /nowhere/crun
expect_text "$out" "does not point to an executable"
expect_exit 64 flynode probe --runtime crun
expect_exit 1 unshare --mount sh -c \
    'findmnt -rno TARGET -t cgroup,cgroup2 | xargs -n 1 mount -o remount,bind,ro && exec flynode probe'
expect_text "$out" "/sys/fs/cgroup is read-only"
if [ ! -e /etc/flylight/host-access.json ]; then
    expect_exit 1 unshare --map-root-user flynode probe
    expect_text "$out" "their own user IDs"
fi

step "a script that needs containers is skipped there, and fails in CI"
expect_exit 77 "${confined[@]}" env -u FLY_CI bash "$0"
expect_text "$out" "$cause"
expect_exit 1 "${confined[@]}" env FLY_CI=1 bash "$0"
expect_text "$err" "$cause"

step "deploy/up names the cause, and suggests no program"
export FLY_BIN
port=$((10000 + RANDOM % 180 * 50)) # below those of free_port
expect_exit 0 "${confined[@]}" "$root/deploy/up" --dir "$tmp/run" --port "$port"
for node in peer-{1,2,3} edge-{1,2}; do node_pid[$node]=$(process_of "$tmp/run/$node/pid"); done
expect_equal "$(grep -c "$cause" "$err")" 1 "lines with the cause"
refuse_text "$out" "--useless"
# shellcheck source=/dev/null
. "$tmp/run/env"
expect_exit 0 flyrpc launch --region SIN --memory 6 --cores 4
expect_exit 0 curl -fsS --noproxy '*' -o /dev/null "http://127.0.0.1:$((port + 2))/"

step "each kind of deploy is refused before it pulls or builds anything"
mkdir "$tmp"/{site,built,project}
echo hello >"$tmp/site/index.html"
printf 'FROM 127.0.0.1:9/base\nEXPOSE 80\n' >"$tmp/built/Dockerfile"
echo '{services: {web: {image: "127.0.0.1:9/web"}}}' >"$tmp/project/compose.yaml"
for source in "$tmp"/{site,built,project} 127.0.0.1:9/web:1; do
    expect_exit 2 flyrpc deploy "$source"
    expect_text "$err" "$cause"
done
expect_exit 0 flyrpc apps --json
expect_json 'length == 0'
run flyrpc doctor
expect_text "$out" "$cause"
refuse_text "$out" "apt install nftables"
expect_exit 0 "$root/deploy/down" --dir "$tmp/run" --purge
node_pid=()
unset FLYRPC_EDGE

step "a node that was told to be a host takes no programs, and doctor says why"
mkdir "$tmp/confined"
printf '#!/bin/bash\nexec %s %q "$@"\n' "${confined[*]}" "$FLY_BIN/flynode" >"$tmp/confined/flynode"
chmod +x "$tmp/confined/flynode"
PATH=$tmp/confined:$PATH start_node a --host
use a regions,launch,run,read,admin
expect_exit 2 flyrpc deploy "$tmp/site"
expect_text "$err" "$cause"
doctor_blames_the_host() { run flyrpc doctor && grep -q "accepts VMs but cannot run programs" "$out"; }
wait_for 30 "doctor to name the host" doctor_blames_the_host
expect_text "$out" "$cause"
refuse_text "$out" "apt install"
stop_node a
