#!/bin/bash
# `flyrpc cp`, `flyrpc proxy` and the options of `exec` and `logs`, through an edge, in a private app on another node.
# The app's image has no shell and no tar.
# Labels: slow cost=30
# shellcheck disable=SC2154
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/run.sh"
. "$root/tests/e2e/lib/database_images.sh"
needs skopeo umoci perl python3

# The server echoes at port 7007. At port 7008 it ends its output first, and then stores its input.
make_image() {
    local tree=$tmp/image.tar.root
    mkdir -p "$tree"/{etc,data}
    cp -L --parents -t "$tree" /usr/bin/{perl,id,printenv,cat,stat} || fail "cannot copy programs"
    copy_libraries "$tree" /usr/bin/{perl,id,stat}
    printf 'root:x:0:0::/root:\nservice:x:999:999::/data:\n' >"$tree/etc/passwd"
    chown 999:999 "$tree/data"
    cat >"$tree/server.pl" <<'END'
$SIG{CHLD} = 'IGNORE';
$SIG{TERM} = sub { exit };
my $port = fork ? 7007 : 7008;
socket(my $server, 2, 1, 0) or die $!;
bind($server, pack('S n N x8', 2, $port, 0x7f000001)) && listen($server, 256) or die $!;
syswrite(STDOUT, "first line\n" . "more\n" x 12000 . "last line\n") if $port == 7007;
while (1) {
    accept(my $client, $server) or next;
    next if fork;
    my $to = $client;
    if ($port == 7008) {
        syswrite($client, "all said");
        shutdown($client, 1);
        undef $to;
        open($to, '>', '/data/heard') or die $!;
    }
    while (sysread($client, my $data, 65536)) { syswrite($to, $data) }
    exit;
}
END
    pack_image "$tmp/image.tar" --config.cmd perl --config.cmd /server.pl
}
inside() { expect_exit 0 flyrpc exec "$@"; }
prints() { expect_equal "$(cat "$out")" "$1" "the output"; }

# start_proxy PORT - sets `proxy` to its process, and `port` to the local port
start_proxy() {
    rm -f "$tmp/proxy.out"
    flyrpc proxy api "0:$1" --json --timeout 2m >"$tmp/proxy.out" 2>"$tmp/proxy.err" </dev/null &
    proxy=$!
    wait_for 60 "the proxy" test -s "$tmp/proxy.out"
    port=$(jq .local_port "$tmp/proxy.out")
}
stop_proxy() {
    kill "$proxy"
    wait "$proxy"
    expect_equal "$?" 130 "the proxy's exit code"
}
forwarded() { python3 "$root/tests/e2e/lib/forwarded.py" "$1" "$port" || fail "$1: $(cat "$tmp/proxy.err")"; }

step "a host, an edge and an app"
cluster_init host --region SIN --roles-for-join edge
start_member host --host --roles peer,admit
cluster_join edge --roles edge
start_member edge
use_edges regions,launch,run,exec,read,destroy edge
make_image
has_host() { flyrpc machines --json 2>"$err" </dev/null | jq -e 'any(.host)' >/dev/null; }
wait_for 60 "the edge to know the host" has_host
expect_exit 0 flyrpc deploy "$tmp/image.tar" --name api --private --port 7007 --health tcp --memory 300MB \
    --volume data:/data:50MB --secret KEPT=old --secret CHANGED=old --timeout 3m

step "exec takes a user, variables and a directory"
inside api -- id -u && prints 999
inside -u root api -- id -u && prints 0
inside --user 12:34 api -- id -g && prints 34
FROM_SHELL=here inside -i -e CHANGED='a b' -e FROM_SHELL api -- printenv KEPT CHANGED FROM_SHELL
prints $'old\na b\nhere'
inside -e A=1 api -- printenv
refuse_text "$out" FLYLIGHT_EXEC
inside -w /etc api -- cat passwd
expect_exit 126 flyrpc exec -w /nowhere api -- id
expect_text "$err" "cannot enter /nowhere"
run flyrpc exec -u nobody api -- id
[ "$code" -ne 0 ] || fail "a command ran as an unknown user"
expect_text "$err" "no user 'nobody'"
inside -t api -- perl -e 'exit !-t STDOUT'
expect_text "$err" "omit -t for dumps"
expect_exit 0 script -qec "exec flyrpc exec -it api -- perl -e 'print qq(a\\n)' >$tmp/dump" /dev/null
cmp "$tmp/dump" <(echo a) || fail "a terminal has changed the redirected output"
expect_exit 64 flyrpc exec -it api -- id
expect_exit 0 script -qec "flyrpc exec -it api -- perl -e 'exit !-t STDIN'" /dev/null
expect_exit 1 script -qec "flyrpc exec -T api -- perl -e 'exit !-t STDIN'" /dev/null

step "sessions that nobody reads hold up no other"
# Together, their windows exceed those of the link between the nodes, in both directions.
stalled=()
for i in {1..24}; do
    mkfifo "$tmp/unread-$i"
    flyrpc exec -i api -- cat /dev/zero </dev/zero 1<>"$tmp/unread-$i" 2>/dev/null &
    stalled+=($!)
    timeout 60 head -c 1 "$tmp/unread-$i" >/dev/null || fail "session $i got no output"
done
head -c 5M /dev/urandom >"$tmp/sent"
timeout 120 flyrpc exec -i api -- cat <"$tmp/sent" >"$tmp/echoed" || fail "a further session was held up"
cmp "$tmp/sent" "$tmp/echoed" || fail "the echo differs"
for pid in "${stalled[@]}"; do kill -KILL "$pid" || fail "a stalled session has ended"; done
wait "${stalled[@]}" 2>/dev/null

step "logs takes --tail and -n"
has_printed() { run flyrpc logs api --search "last line" && [ -s "$out" ]; }
wait_for 60 "the program's output" has_printed
for option in --tail -n; do
    expect_exit 0 flyrpc logs api "$option" 1
    expect_equal "$(wc -l <"$out")" 1 "the number of lines"
done
expect_exit 0 flyrpc logs api --tail 11000
expect_equal "$(wc -l <"$out")" 11000 "the number of lines"
expect_exit 0 flyrpc logs api --tail all
expect_text "$out" "first line"

step "a tree goes in and comes back"
mkdir -p "$tmp/tree/sub/empty"
head -c 3000000 /dev/urandom >"$tmp/tree/sub/large"
echo odd >"$tmp/tree/"$'new\nline \xff'
ln -s /etc/passwd "$tmp/tree/link"
expect_exit 0 flyrpc cp "$tmp/tree" api:/data --json
expect_json '.files == 3 and .bytes == 3000004'
refuse_text "$err" "not in a volume"
expect_exit 0 flyrpc cp -a api :data/tree "$tmp/back"
diff -r --no-dereference "$tmp/tree" "$tmp/back" || fail "the tree has changed"

step "a new file belongs to root or to --user, and a replaced file keeps its owner"
echo one >"$tmp/file"
expect_exit 0 flyrpc cp -u service "$tmp/file" api:/data/own
expect_exit 0 flyrpc cp "$tmp/file" api:/data/own
inside api -- stat -c %u /data/tree /data/own && prints $'0\n999'
expect_exit 1 flyrpc cp -u service "$tmp/file" api:/etc
expect_text "$err" "api: /etc/file: Permission denied"
expect_exit 0 flyrpc cp "$tmp/file" api:/etc
expect_text "$err" "not in a volume"

step "a copy that fails leaves the old file"
truncate -s 70M "$tmp/huge"
expect_exit 1 flyrpc cp "$tmp/huge" api:/data/own
expect_text "$err" "No space left"
inside api -- cat /data/own && prints one
inside api -- perl -e 'opendir(my $all, "/data"); print grep /^\.flyrpc/, readdir $all' && prints ""
expect_exit 1 flyrpc cp api:/missing "$tmp/file"
expect_text "$err" "api: /missing: No such file"
expect_exit 1 flyrpc cp "$tmp/missing" api:/data
expect_exit 64 flyrpc cp "$tmp/file" "$tmp/other"
expect_exit 64 flyrpc cp api:/data/own /dev/fd/1

step "as many connections as a node allows leave the link between the nodes free for calls"
holders=()
for i in 1 2; do
    start_proxy 7007
    python3 "$root/tests/e2e/lib/forwarded.py" hold "$port" >"$tmp/held-$i" &
    holders+=("$proxy" $!)
    wait_for 120 "the connections" test -s "$tmp/held-$i"
done
inside api -- id -u && prints 999
expect_exit 0 flyrpc logs api -n 1
kill "${holders[@]}"
wait "${holders[@]}"
has_no_connections() { flyrpc exec api -- perl -e 'opendir(ALL, "/proc"); exit(10 < grep /^\d/, readdir ALL)' </dev/null; }
wait_for 60 "the connections to end" has_no_connections

step "the proxy carries many connections, and those that nobody reads hold up no other"
start_proxy 7007
forwarded many
forwarded stalled
expect_exit 1 flyrpc proxy api "$port:7007"
expect_text "$err" "Address already in use"

step "it follows the app to a new replica, and outlasts its edge"
expect_exit 0 flyrpc env set api NEW=1 --timeout 3m
forwarded echo
stop_node edge
start_member edge
reaches() { flyrpc exec api -- id >"$out" 2>"$err" </dev/null; }
wait_for 60 "the edge to reach the host" reaches
forwarded echo
stop_proxy

step "a server that has ended its output still gets the input"
start_proxy 7008
python3 -c 'import socket, sys
with socket.create_connection(("127.0.0.1", int(sys.argv[1])), timeout=120) as connection:
    assert connection.makefile().read() == "all said"
    connection.sendall(b"afterwards")' "$port" || fail "the server's end did not arrive"
has_heard() { [ "$(flyrpc exec api -- cat /data/heard 2>"$err" </dev/null)" = afterwards ]; }
wait_for 60 "the input" has_heard
stop_proxy

step "a port without a server resets the connection, and says why"
start_proxy 7009
forwarded reset
expect_text "$tmp/proxy.err" "cannot connect to the VM's port 7009"
stop_proxy

step "in a deployed directory, the options take precedence over the start script"
mkdir "$tmp/job"
echo 'worker: exec sleep 1000' >"$tmp/job/Procfile"
expect_exit 0 flyrpc deploy "$tmp/job" --memory 64MB --stop-timeout 1s --timeout 3m
inside -w /usr -e PATH=/usr/bin job -- sh -c 'echo "$(pwd -P) $PATH"' && prints "/usr /usr/bin"
expect_exit 1 flyrpc exec -u root job -- id
expect_text "$err" "runs no image"
expect_exit 0 env -C "$tmp/job" flyrpc cp "$tmp/file" :/data/flylight/app
expect_text "$err" "not in a volume"
inside job -- cat file && prints one

step "a file that a service mounts by itself is overwritten, unless it is read-only"
mkdir "$tmp/project"
echo "the old text" | tee "$tmp/project/fixed" >"$tmp/project/settings"
start_registry
push_versions "$tmp/image.tar" api 1
cat >"$tmp/project/compose.yaml" <<END
services:
  web: {image: "$registry/api:1", volumes: ["./settings:/etc/settings", "./fixed:/etc/fixed:ro"]}
END
expect_exit 0 flyrpc deploy "$tmp/project" --link api --timeout 3m
expect_exit 0 flyrpc cp "$tmp/file" project:/etc/settings
refuse_text "$err" "not in a volume"
expect_exit 1 flyrpc cp "$tmp/file" project:/etc/fixed
expect_text "$err" "Read-only file system"
inside project -- cat /etc/settings /etc/fixed && prints $'one\nthe old text'

step "a link to an app that is destroyed is reported"
expect_exit 0 flyrpc apps destroy api --purge --timeout 3m
expect_text "$err" "project links to api"
reports_link() { run flyrpc doctor && grep -q "project links to api, which does not exist" "$out"; }
wait_for 60 "the doctor's warning" reports_link
for app in project job; do expect_exit 0 flyrpc apps destroy "$app" --purge --timeout 3m; done
stop_node edge
stop_node host
