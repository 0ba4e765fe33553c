# docker.sh - Debian's Docker engine with conda-forge's Compose, on one more host of the LAN. The engine has default
# settings, but keeps all its files in $tmp and /run. After isolated.sh and stack.sh:
#
#   . "$root/tests/e2e/lib/compose/docker.sh"
#   stack_hosts_up 1; docker_up         # the host is $docker_host
#   docker_load redis:7                 # after image_push
#   expect_exit 0 compose "$tmp/shop" up -d
# shellcheck shell=bash disable=SC2034,SC2154
needs runc iptables
unpack_once docker.io docker-cli containerd tini
docker_path=$unpacked_root/usr/bin:$unpacked_root/usr/sbin
said=$("$root/tests/runner/fetch" conda docker-compose) || skip "${said##*skipped: }"
docker_path+=:$root/build/conda/docker-compose/bin
! ldd "$unpacked_root/usr/sbin/dockerd" | grep 'not found' || skip "needs the libraries of Debian's docker.io"

docker_cgroup=fly-docker-$$

# The LAN's name server is the laptop. Only the script's mount namespace sees this file.
use_lan_resolver() {
    local file
    file=$(realpath -m /etc/resolv.conf)
    [[ $file != /run/* ]] || install -D /dev/null "$file"
    echo "nameserver 10.74.0.$1" >"$tmp/resolv.conf"
    mount --bind "$tmp/resolv.conf" "$file" || fail "cannot replace resolv.conf"
}

at_docker() { at "$docker_host" env PATH="$docker_path:$PATH" DOCKER_HOST=unix:///run/engine.sock "$@"; }
docker() { at_docker docker "$@"; }
# compose DIRECTORY ARGUMENT...
compose() { at_docker docker-compose --project-directory "$1" "${@:2}"; }
docker_answers() { docker version >"$out" 2>"$err" || { tail -n 20 "$tmp/docker/log" >>"$err" && false; }; }

# shellcheck disable=SC2317
docker_end() {
    local code=$?
    # shellcheck disable=SC2046 # IDs have no blanks
    call_s=60 docker rm -f $(call_s=20 docker ps -aq 2>/dev/null) >/dev/null 2>&1
    kill_processes_of "$docker_host"
    find /sys/fs/cgroup/{,*/}"$docker_cgroup" -depth -type d -delete 2>/dev/null
    (exit "$code")
    app_hosts_end
}

docker_up() {
    docker_host=$((++host_count))
    host "$docker_host"
    trap docker_end EXIT
    mkdir "$tmp/docker"
    # Docker's volumes inherit the options of their mount, which must not depend on this machine's /tmp.
    mount --bind "$tmp/docker" "$tmp/docker" && echo "$tmp/docker" >>"$tmp/mounts"
    expect_exit 0 mount -o remount,bind,suid,dev,atime,relatime "$tmp/docker"
    cat >"$tmp/docker/containerd.toml" <<END
version = 2
root = "$tmp/docker/containerd"
disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]
END
    jq -n --arg home "$tmp/docker" --arg cgroup "/$docker_cgroup" '{hosts: ["unix:///run/engine.sock"],
        "data-root": "\($home)/data", "deprecated-key-path": "\($home)/key.json", "cgroup-parent": $cgroup,
        containerd: "/run/containerd/containerd.sock", "exec-opts": ["native.cgroupdriver=cgroupfs"]}' \
        >"$tmp/docker/daemon.json"
    call_s=0 at_docker containerd --config "$tmp/docker/containerd.toml" >>"$tmp/docker/log" 2>&1 </dev/null &
    disown
    wait_for 60 "containerd" test -S /run/containerd/containerd.sock
    # A sandbox may lack the capability to lower an OOM score.
    call_s=0 at_docker dockerd --config-file "$tmp/docker/daemon.json" --oom-score-adjust 0 \
        >>"$tmp/docker/log" 2>&1 </dev/null &
    disown
    wait_for 60 "the Docker engine" docker_answers
}

# docker_load NAME:TAG - from the laptop's registry
docker_load() {
    expect_exit 0 at "$laptop" skopeo copy -q --src-tls-verify=false "docker://$registry/library/$1" \
        "docker-archive:$tmp/docker/image.tar:$1"
    expect_exit 0 docker load -q -i "$tmp/docker/image.tar"
    rm "$tmp/docker/image.tar"
}
