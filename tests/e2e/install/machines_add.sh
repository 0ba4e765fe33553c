#!/bin/bash
# `flyrpc machines add` checks a machine before it changes anything, founds or joins a cluster over ssh, and can be
# repeated. `flyrpc machines upgrade` restarts one node at a time, and stops at the first problem.
# Labels: cost=150
# shellcheck disable=SC2016
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/ssh_hosts.sh"
needs nft openssl script haproxy

ssh_hosts_up Alpha.example.org pi pi
make_release "$tmp/one" 1
laptop_variables=("FLYRPC_RELEASE=$tmp/one" FLYRPC_TIMEOUT=60s)

add() { laptop flyrpc machines add "$@"; }

# block HOST RULE - in its input chain, instead of the previous rule
block() {
    on "$1" nft -f - <<<"table inet test
        delete table inet test
        table inet test { chain in { type filter hook input priority 0; ${2:+$2;} }; }" || fail "nft"
}

expect_problem() { expect_json "[.checks[] | select(.level == \"problem\") | .cause] == [\"$1\"]"; }

expect_untouched() {
    expect_equal "$(on "$1" sh -c 'cat /var/lib/dpkg/status; ls -d /var/cache/flylight /var/lib/flylight 2>/dev/null')" "" "what host $1 has"
}

step "bad input is refused before any connection"
expect_exit 64 add -- -oProxyCommand=true
expect_exit 64 add root@10.74.0.1 --skip-check colour
expect_exit 1 add root@10.74.0.1 --release "$tmp"
expect_text "$err" "has no file SHA256SUMS"
cp -r "$tmp/one" "$tmp/damaged"
echo >>"$tmp/damaged/dependencies"
expect_exit 1 add root@10.74.0.1 --release "$tmp/damaged"
expect_text "$err" "dependencies does not match its checksum"
refuse_text "$tmp/h1/sshd" Accepted
expect_exit 75 add root@10.74.0.1:2222
expect_text "$err" "check that 'ssh root@10.74.0.1 -p 2222' works"

step "a port in use and a firewall are named, and the machine stays as it was"
on 1 python3 -c 'import socket, sys, time
s = socket.create_server(("", 7403)); print("ready", flush=True); time.sleep(3600)' >"$tmp/squatter" &
squatter=$!
wait_for "$ready_s" "the other program" test -s "$tmp/squatter"
expect_exit 1 add root@10.74.0.1 --json
expect_problem "python3 uses port 7403/tcp, which the node needs"
pkill -f create_server
wait "$squatter" 2>/dev/null
block 1 "tcp dport 7401 reject with tcp reset"
expect_exit 1 add root@10.74.0.1 --json
expect_problem "a firewall blocks 7401/tcp from this computer to Alpha.example.org at 10.74.0.1"
expect_json '.checks[] | select(.level == "problem").fix | contains("tcp dport { 80, 443, ") and contains("5353, 7400 }")'
block 1

step "a package that apt cannot install is refused before any change"
cp -r "$tmp/one" "$tmp/unfit"
echo "Depends: libc6 (>= 99)" >>"$tmp/one.tree/DEBIAN/control"
expect_exit 0 dpkg-deb -Znone -b "$tmp/one.tree" "$tmp"/unfit/flylight_*.deb
seal_release "$tmp/unfit"
expect_exit 1 add root@10.74.0.1 --release "$tmp/unfit" --json
expect_json '[.checks[] | select(.level == "problem")] | length == 1 and (.[0].cause | contains("Depends: libc6 (>= 99)"))'
expect_exit 0 add root@10.74.0.1 --plan --json
expect_json '.action == "would found"'
expect_untouched 1

step "the first machine founds the cluster, and signs the laptop in"
expect_exit 0 add root@10.74.0.1 --json
expect_json '[.action, .node, .address, .context] == ["founded", "alpha", "10.74.0.1", "alpha"]'
refuse_text "$err" fly-invite
expect_exit 0 on 1 cat /var/lib/flylight/node.json
expect_json '.follows.interface == "eth0"'
mkdir "$tmp/site"
echo hello >"$tmp/site/index.html"
expect_exit 0 laptop flyrpc deploy "$tmp/site" --timeout 3m
expect_exit 0 on 1 sh -c 'cd /var/cache/flylight && ! ls incoming && cd release && sha256sum -c SHA256SUMS'

step "doctor names the port of an app that a firewall blocks"
block 1 "tcp dport 30000-65535 reject"
run laptop flyrpc doctor --json
expect_text "$out" "cannot reach these ports of apps on alpha at 10.74.0.1"
expect_text "$out" "20000-32767, 61000-65535"
block 1
run laptop flyrpc doctor --json
expect_text "$out" "no firewall blocks the ports of apps"

step "each direction between the machines is checked"
block 2 "udp dport 7400 reject"
expect_exit 1 add ada@10.74.0.2 --json
expect_problem "a firewall blocks 7400/udp from alpha to pi at 10.74.0.2"
block 2 "ip saddr 10.74.0.1 ct state new drop"
expect_exit 1 add ada@10.74.0.2 --json
expect_json '.checks[] | select(.level == "problem") | .cause | test("alpha cannot reach pi .* NAT")'
block 2
block 1 "udp dport 7400 drop"
expect_exit 1 add ada@10.74.0.2 --json
expect_problem "a firewall blocks 7400/udp from pi to alpha at 10.74.0.1"
block 1
expect_exit 1 add ada@10.74.0.2 --name alpha
expect_text "$err" "the cluster has a node named alpha"
expect_untouched 2

step "sudo asks for its password once, and a talkative shell does no harm"
on 2 sh -c 'sed -i s/NOPASSWD://  /etc/sudoers; printf "printf welcome\n" >/run/systemd/.bashrc'
expect_exit 77 laptop setsid -w flyrpc machines add ada@10.74.0.2
expect_text "$err" "needs a password, and there is no terminal"
type_password() {
    wait_for "$call_s" "the prompt" grep -qs 'Password for sudo' "$tmp/terminal"
    echo secret
    wait_for "$call_s" "the command's end" grep -qs 'Script done' "$tmp/terminal"
}
expect_exit 0 eval 'type_password | laptop script -efq "$tmp/terminal" -c "flyrpc machines add ada@10.74.0.2"'
expect_equal "$(grep -c 'Password for sudo' "$tmp/terminal")" 1 "the number of prompts"
expect_text "$tmp/terminal" "cluster    joined"
refuse_text "$tmp/terminal" secret
on 2 sed -i 's/) *ALL/) NOPASSWD: ALL/; s/lecture/&,requiretty/' /etc/sudoers
expect_exit 77 add ada@10.74.0.2
expect_text "$err" '!requiretty'
on 2 sed -i s/,requiretty// /etc/sudoers

step "a command that was killed during the installation can be repeated"
cp -r "$tmp/one" "$tmp/held"
echo "touch $tmp/installing; until [ -e $tmp/go ]; do sleep 0.1; done" >"$tmp/held/dependencies"
seal_release "$tmp/held"
add ada@10.74.0.3 --release "$tmp/held" >/dev/null 2>&1 &
wait_for "$call_s" "the installation" test -e "$tmp/installing"
ip netns pids "$(space "$laptop")" | xargs kill -KILL
add ada@10.74.0.3 --release "$tmp/held" --without-keys --json >"$tmp/again" 2>"$tmp/again.err" &
again=$!
wait_for "$call_s" "the second command to wait" grep -qs "waiting for an earlier installation" "$tmp/again.err"
touch "$tmp/go"
wait "$again" || fail "the second command failed: $(cat "$tmp/again.err")"
expect_exit 0 laptop flyrpc members --json
expect_json 'map([.name, .state, (.roles | length)]) | sort == [["alpha", "alive", 4], ["pi", "alive", 4], ["pi-2", "alive", 3]]'

step "a node is not added twice, and never to a second cluster"
on 3 systemctl stop flynode.service
expect_exit 0 add ada@10.74.0.3 --json
expect_json '[.action, .node, .context] == ["unchanged", "pi-2", ""]'
expect_exit 0 laptop env XDG_CONFIG_HOME="$tmp/other-laptop" flyrpc machines add ada@10.74.0.2 --json
expect_json '[.action, .context] == ["unchanged", "pi"]'
expect_exit 1 laptop env FLYRPC_EDGE=127.0.0.1:1 FLYRPC_TOKEN=another flyrpc machines add ada@10.74.0.2
expect_text "$err" "is the node pi of another cluster"
expect_exit 1 add ada@10.74.0.2 --without-keys
expect_text "$err" "which holds the cluster's keys"
expect_exit 1 laptop env XDG_CONFIG_HOME="$tmp/third-laptop" flyrpc machines add ada@10.74.0.3
expect_text "$err" "holds no keys to sign you in"

upgrade() { laptop flyrpc machines upgrade --json "$@"; }
expect_states() { expect_json "[.nodes[] | .node + \" \" + .state] | join(\", \") == \"$1\""; }
packages() { for i in 1 2 3; do on "$i" dpkg-query -W -f '${Version} ' flylight; done | sed "s/$version+//g"; }
replica=$(pgrep -x flysite) || fail "the site has no process"

step "an upgrade needs an admin and all machines before it changes one"
make_release "$tmp/two" 2
expect_exit 0 laptop flyrpc token create --scope read,run
expect_exit 77 upgrade --release "$tmp/two" --token "$(cat "$out")"
block 3 "tcp dport 22 reject with tcp reset"
expect_exit 75 upgrade --release "$tmp/two"
block 3
expect_exit 0 upgrade --release "$tmp/two" --plan
expect_states "alpha pending, pi pending, pi-2 pending"
expect_equal "$(packages)" "1-1 1-1 1-1 " "the packages"

step "neither the installer nor apt lets a running node skip a release"
set_package() { on 2 sed -i "s/^Version: .*/Version: $1/" /var/lib/dpkg/status; }
set_package 0.13.0+1-1
expect_exit 1 on 2 bash "$tmp/two/install"
expect_text "$err" "cannot skip a release"
expect_exit 1 on 2 dpkg --install "$tmp/two"/flylight_*.deb
expect_text "$err" "cannot skip a release"
set_package "$version+1-1"

step "a release whose node does not start is rolled back, and reaches no second machine"
make_release "$tmp/broken" 3 /bin/false
expect_exit 1 upgrade --release "$tmp/broken"
expect_states "alpha failed, pi pending, pi-2 pending"
expect_text "$err" "it serves with $version+1-1 again"
expect_equal "$(packages)" "1-1 1-1 1-1 " "the packages"

step "a good release reaches all machines, also from a computer that did not add them"
expect_exit 0 laptop env XDG_CONFIG_HOME="$tmp/other-laptop" flyrpc machines upgrade root@10.74.0.1 --user ada --json \
    --release "$tmp/two"
expect_states "alpha upgraded, pi upgraded, pi-2 upgraded"
expect_json '.restart == []'
expect_equal "$(packages)" "2-1 2-1 2-1 " "the packages"
expect_equal "$(pgrep -x flysite)" "$replica" "the site's process"
expect_exit 0 upgrade --release "$tmp/two"
expect_states "alpha current, pi current, pi-2 current"
expect_exit 1 upgrade
expect_text "$err" "newer than this release"

step "a second upgrade waits for the running installer, and stops the first upgrade"
make_release "$tmp/four" 4
cp "$tmp/held/dependencies" "$tmp/four"
seal_release "$tmp/four"
rm "$tmp/installing" "$tmp/go"
upgrade --release "$tmp/four" >"$tmp/first" 2>"$tmp/first.err" &
first=$!
wait_for "$call_s" "the installation" test -e "$tmp/installing"
upgrade --release "$tmp/two" ada@10.74.0.2 root@10.74.0.1 >/dev/null 2>"$tmp/second.err" &
second=$!
wait_for "$call_s" "the second upgrade to wait" grep -qs "waiting for an earlier installation" "$tmp/second.err"
touch "$tmp/go"
wait "$first" "$second"
expect_text "$tmp/second.err" "alpha has $version+4-1, which is newer"
expect_text "$tmp/first.err" "has taken over ada@10.74.0.2"
cp "$tmp/first" "$out"
expect_states "alpha upgraded, pi pending, pi-2 pending"

step "a removal uninstalls only the node's own machine"
expect_exit 1 laptop flyrpc machines remove pi-2 ada@10.74.0.2
expect_text "$err" "ada@10.74.0.2 is not the node pi-2"

step "a machine is not taken for another node that has its name"
on 3 sed -i 's/"pi-2"/"pi"/' /var/lib/flylight/node.json
expect_exit 1 upgrade --release "$tmp/four" --plan ada@10.74.0.3
expect_text "$err" "ada@10.74.0.3 is not a node of this cluster"

step "a copy of a running node is not started, and a wiped machine does not join beside its former node"
on 3 sh -c 'systemctl stop flynode.service; mv /var/lib/flylight /var/lib/former'
expect_exit 1 add ada@10.74.0.3 --release "$tmp/two" --skip-check ports --json
expect_problem "10.74.0.3 is the address of the node pi-2"
mkdir "$tmp/lib3/flylight"
cp -p "$tmp"/lib2/flylight/{cluster.json,node.json,credential,tls-ca.pem} "$tmp/lib3/flylight"
expect_exit 1 add ada@10.74.0.3
expect_text "$err" "the node pi is alive at 10.74.0.2"

step "a revoked node is not started"
on 3 sh -c 'cd /var/lib && rm -r flylight && mv former flylight'
expect_exit 0 laptop flyrpc members revoke pi-2 --force
expect_exit 1 add ada@10.74.0.3
expect_text "$err" "which is revoked"

step "the disk of a node that was revoked by hand is deleted only on request"
expect_exit 1 laptop flyrpc machines remove pi-2 ada@10.74.0.3 --json
expect_json '[.losses[].name] == ["unchecked"]'
expect_exit 0 laptop flyrpc machines remove pi-2 ada@10.74.0.3 --accept-loss unchecked --json
expect_json '.uninstalled'
expect_exit 1 on 3 test -e /var/lib/flylight

step "a failed uninstall does not skip the rotation of the token key"
on 2 sh -c 'echo "DPkg::Pre-Invoke { false; };" >/etc/apt/apt.conf.d/broken'
expect_exit 1 laptop flyrpc machines remove pi ada@10.74.0.2
expect_text "$err" "the uninstallation failed"
expect_text "$err" "pi has the previous token key"
expect_exit 0 laptop flyrpc keys --json
expect_json '.token_keys[0].exposed == false'
on 2 rm /etc/apt/apt.conf.d/broken

step "the repeated removal uninstalls, and empties a mount point; the last machine is not removed"
expect_exit 0 on 2 sh -c 'mkdir /var/lib/flylight/lost+found && mount --bind /var/lib/flylight /var/lib/flylight'
expect_exit 0 laptop flyrpc machines remove pi ada@10.74.0.2 --json
expect_json '.uninstalled'
expect_exit 0 laptop flyrpc machines remove pi ada@10.74.0.2
expect_equal "$(on 2 ls -A /var/lib/flylight)" lost+found "what is left of the state"
expect_exit 0 laptop flyrpc machines --json
expect_json 'map(.name) == ["alpha"]'
expect_exit 1 laptop flyrpc machines remove alpha root@10.74.0.1
expect_text "$err" "alpha is the only live node"
