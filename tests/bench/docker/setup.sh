# setup.sh - the hosts, the image and the servers of `run`. The laptop is the LAN's server and its client.
# shellcheck shell=bash disable=SC2034,SC2154

make_image() {
    image_begin bench redis-tools liblzf1 libatomic1 libjemalloc2 iperf3 libiperf0 libsctp1 nginx wrk \
        libluajit-5.1-2 libluajit-5.1-common
    ln -s redis-check-rdb "$tree/usr/bin/redis-server" # one program
    image_add /usr/bin/bash
    cp "$here/nginx.conf" "$tree/etc"
    image_push bench:1
    docker_load bench:1
}

# use_side flylight|control
use_side() {
    side=$1 address=10.74.0.1
    [ "$side" = flylight ] || address=10.74.0.$docker_host
}

# up PROJECT
up() {
    if [ "$side" = flylight ]; then stack_deploy "$tmp/$1"; else expect_exit 0 compose "$tmp/$1" up -d; fi
}

# On a host, or with the same buildah alone
build_image() {
    if [ "$side" = flylight ]; then
        stack_deploy "$tmp/rebuild" --builder host --worker
    else
        expect_exit 0 at "$laptop" buildah --root "$tmp/layers" --runroot "$tmp/layers.run" --storage-driver overlay \
            --storage-opt overlay.skip_mount_home=true bud --isolation chroot --layers --format docker \
            --pull=missing "$tmp/rebuild"
    fi
}

has_no_replica() { ! pgrep -fx 'sleep 86400' >/dev/null; }
down() {
    if [ "$side" = flylight ]; then expect_exit 0 fly apps destroy "$1"; else expect_exit 0 compose "$tmp/$1" down; fi
    wait_for 60 "the replicas to end" has_no_replica
    sleep "$seconds" # the kernel removes their namespaces
}

# inside COMMAND... - in the service `client`
inside() {
    if [ "$side" = flylight ]; then fly exec near/client -- "$@"; else compose "$tmp/near" exec -T client "$@"; fi
}

# outside COMMAND... - a program of the image, on the laptop
outside() { at "$laptop" chroot "$tree" "$@"; }

# far_server SERVICE - for the control, the first of the two HAProxy processes
far_server() { if [ "$side" = flylight ]; then echo "far-$1"; else echo "$address"; fi; }

# daemon COMMAND...
daemon() {
    call_s=0 "$@" >>"$tmp/daemons.log" 2>&1 </dev/null &
    disown
}

accepts() { "$1" bash -c ": </dev/tcp/$2/$3" >"$out" 2>"$err" </dev/null; }
# await WHERE HOST PORT
await() { wait_for 60 "$2:$3 on ${side:-the LAN}" accepts "$@"; }

start_lan_servers() {
    mkdir -p "$tree/dev"
    mount --rbind /dev "$tree/dev" && echo "$tree/dev" >>"$tmp/mounts"
    daemon outside redis-server --protected-mode no --save ''
    daemon outside iperf3 --server
    daemon outside nginx -e stderr -c /etc/nginx.conf
    for port in 6379 5201 80; do await outside "$lan" "$port"; done
}

# haproxy_at HOST NAME MODE - its proxies are on standard input
haproxy_at() {
    {
        printf 'global\n maxconn 2000\ndefaults\n mode %s\n' "$3"
        printf ' timeout %s 30s\n' connect client server
        cat
    } >"$tmp/$2.cfg"
    expect_exit 0 haproxy -c -f "$tmp/$2.cfg"
    daemon at "$1" haproxy -f "$tmp/$2.cfg"
}

start_plain_proxy() {
    expect_exit 0 docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' near-web-1
    haproxy_at "$docker_host" plain http <<END
listen web
 bind :7480
 http-reuse always
 server web $(<"$out"):80
END
    await outside "$address" 7480
}

# Each side has a domain on Flylight: the control leads to the web port, and the other one to a second port.
add_domains() {
    local each
    expect_exit 0 fly domains add near/web:80 control.example.org --no-https
    expect_exit 0 fly domains add near/web:81 flylight.example.org --no-https
    for each in control flylight; do
        wait_for 60 "the domain of $each" at "$laptop" curl -sf -o "$out" --noproxy '*' -H "Host: $each.example.org" \
            http://10.74.0.1:7480/
    done
}

# From Docker's host to the laptop's servers. Each end checks the other's certificate, as nodes do.
start_proxy_pair() {
    local tls="ssl crt $tmp/pair.pem ca-file $tmp/pair.crt verify required" port near='' far=''
    expect_exit 0 openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pair \
        -keyout "$tmp/pair.key" -out "$tmp/pair.crt"
    cat "$tmp"/pair.{crt,key} >"$tmp/pair.pem"
    for port in 6379 5201 80; do
        near+="listen p$port\n bind :$port\n server far $lan:$((port + 10000)) $tls\n"
        far+="listen p$port\n bind :$((port + 10000)) $tls\n server local 127.0.0.1:$port\n"
    done
    haproxy_at "$laptop" far tcp < <(printf '%b' "$far")
    haproxy_at "$docker_host" near tcp < <(printf '%b' "$near")
    await outside "$lan" 16379
    await inside "$address" 6379
}

# The second host gets the project `far`, and nothing else.
use_second_host() {
    local service
    stack_place_volume far_pin 2
    up far
    for service in redis iperf web; do stack_runs_on far "far-$service" 2; done
    expect_exit 0 at 1 flyrpc cordon "$(json_get '.[0].machine')"
}

set_up() {
    local hosts=1 each
    [[ $rows != *hosts-* ]] || hosts=2
    export FLYNODE_OUTBOUND=${FLYNODE_OUTBOUND:-nat}
    use_lan_resolver $((hosts + 1))
    stack_hosts_up "$hosts"
    lan=10.74.0.$laptop
    docker_up
    make_image
    start_lan_servers
    for each in near far many five; do
        mkdir "$tmp/$each"
        cp "$here/$each.yaml" "$tmp/$each/compose.yaml"
    done
    mkdir "$tmp/rebuild"
    cp "$here/rebuild.Dockerfile" "$tmp/rebuild/Dockerfile"
    touch "$tmp/rebuild/source"
    printf 'LAN=%s\nREPLICAS=%s\n' "$lan" "$replicas" >"$tmp/many/.env"

    use_side control
    up near
    if chosen name || chosen gzip; then start_plain_proxy; fi
    [ "$hosts" -eq 1 ] || start_proxy_pair
    use_side flylight
    [ "$hosts" -eq 1 ] || use_second_host
    up near
    for each in client redis web; do stack_runs_on near "$each" 1; done
    if [ "$hosts" -eq 2 ]; then
        for each in redis:6379 iperf:5201 web:80; do await inside "far-${each%:*}" "${each#*:}"; done
    fi
    await outside "$address" 7480
    for each in control flylight; do
        use_side "$each"
        ! chosen unchanged || up five
        ! chosen rebuild || build_image
        await inside redis 6379
        await inside web 80
        await outside "$address" 8080
    done
    outbound=nat
    ! pgrep slirp4netns >/dev/null || outbound=slirp4netns
}
