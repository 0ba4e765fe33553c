#!/bin/bash
# What a service manager and the Debian package's folder need: the node says when it is ready, and root
# makes a node in the service's folder as that folder's owner.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

step "it tells the service manager how it is"
told=$tmp/told
: >"$told"
perl -MIO::Socket::UNIX -e '
    $| = 1;
    my $socket = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => $ARGV[0]) or die $!;
    print "open\n";
    while (defined $socket->recv(my $text, 4096)) { $text =~ s/\n/ /g; print "$text\n" }' "$tmp/notify" >"$told" &
listener=$!
wait_for "$ready_s" "a socket" grep -qx open "$told"
export NOTIFY_SOCKET=$tmp/notify
cluster_init a
start_member a
unset NOTIFY_SOCKET
wait_for "$ready_s" "its word" grep -q "STATUS=serving at tcp://127.0.0.1:${node_port[a]}" "$told"
expect_equal "$(sed -n 2p "$told" | cut -d' ' -f1)" READY=1 "the first word"
stop_node a
wait_for "$ready_s" "its last word" grep -q "^STOPPING=1 " "$told"
expect_equal "$(cut -d' ' -f2- "$told" | sort | uniq -d)" "" "what was told twice"
kill "$listener"

step "the settings name the folder of init; a relative one there does not count"
expect_exit 64 flynode init
expect_text "$err" "--state DIR is required"
expect_exit 64 flynode join "$join_token"
expect_text "$err" "--state DIR is required"
mkdir -p "$XDG_CONFIG_HOME/flylight"
settings=$XDG_CONFIG_HOME/flylight/flynode.json
echo '{"state": "relative"}' >"$settings"
expect_exit 64 flynode init
echo "{\"state\": \"$tmp/named\"}" >"$settings"
expect_exit 0 flynode init
expect_text "$out" "flynode run --state $tmp/named"
[ -s "$tmp/named/cluster.json" ] || fail "no cluster in the named folder"
echo '{"stat": "/x"}' >"$settings"
expect_exit 64 flynode init
expect_text "$err" "unknown setting 'stat'"
expect_exit 0 flynode init --state "$tmp/told-one"

rm "$settings"
can_run_containers || { skip_part "the service's folder: $no_containers"; exit 0; }

step "root makes a node in the service's folder as its owner, and starts the service"
echo '{"state": "/var/lib/flylight"}' >"$settings"
mkdir "$tmp/bin"
cat >"$tmp/bin/systemctl" <<'SH'
#!/bin/sh
echo "$(id -u):$(id -g) $*" >>"$CALLS"
exit "${SYSTEMCTL_EXIT:-0}"
SH
chmod 755 "$tmp/bin/systemctl"
export CALLS=$tmp/calls
# installed COMMAND... - where /var/lib and /run are the test's own, the folder is user 12345's and systemd runs
installed() {
    # shellcheck disable=SC2016
    unshare --mount bash -c '
        mount -t tmpfs none /var/lib && mount -t tmpfs none /run || exit 99
        mkdir -p "$SYSTEMD" && install -d -m 700 -o 12345 -g 12346 /var/lib/flylight || exit 99
        "$@" || exit
        find /var/lib/flylight -printf "%U:%G\n" | sort -u >"$CALLS.owners"' - "$@"
}
export -f installed
export SYSTEMD=/run/systemd/system PATH=$tmp/bin:$PATH
expect_exit 0 installed flynode init --json
expect_json '.state == "/var/lib/flylight"'
expect_equal "$(cat "$CALLS")" "0:0 start flynode.service" "what systemctl was told"
expect_equal "$(cat "$CALLS.owners")" "12345:12346" "owners of the state"
rm "$CALLS"
expect_exit 0 installed flynode init --state /var/lib/flylight/ --no-start
expect_text "$out" "  systemctl start flynode"
SYSTEMD=/run/elsewhere expect_exit 0 installed flynode init
expect_text "$out" "  runuser -u flylight -- flynode run"
[ ! -e "$CALLS" ] || fail "the service was started"
SYSTEMCTL_EXIT=3 expect_exit 1 installed flynode init
expect_text "$out" "fly-join-1."
expect_text "$err" "its service did not start"

step "others are told to be root"
expect_exit 1 installed setpriv --reuid=12347 --clear-groups flynode init --state /var/lib/flylight
expect_text "$err" "run this as root"
