#!/bin/bash
# An app that uses its host's Python runs only on hosts that have it. Until another host does, neither this app nor
# those that link to it count as surviving.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/app_hosts.sh"
needs /usr/bin/python3

python=$(readlink -f /usr/bin/python3)

app_is() { fly apps show "$1" --json >"$out" 2>"$err" </dev/null && jq -e "$2" "$out" >/dev/null; }
listed_is() { fly apps --json >"$out" 2>"$err" </dev/null && jq -e "map(select(.name == \"$1\"))[0] | $2" "$out" >/dev/null; }
hosts_of() { fly list --json </dev/null | jq -r --arg name "$1" 'map(select(.name == $name).machine[:5]) | unique | join(" ")'; }

step "the second host has no Python"
mkdir "$tmp/shim" "$tmp/visits" "$tmp/worker"
cat >"$tmp/shim/flynode" <<SCRIPT
#!/bin/sh
[ "\$1" = run ] && [ "\$HOME" = "$tmp/home2" ] || exec "$(command -v flynode)" "\$@"
exec unshare --mount sh -c 'mount --bind /dev/null "$python" && exec "\$0" run' "$(command -v flynode)"
SCRIPT
chmod +x "$tmp/shim/flynode"
PATH=$tmp/shim:$PATH
app_hosts_up 2

step "all replicas go to the host with Python, which a script of the app starts"
echo 'web: ./start.sh' >"$tmp/visits/Procfile"
# shellcheck disable=SC2016
printf '#!/bin/sh\nexec python3 -m http.server "$PORT"\n' >"$tmp/visits/start.sh"
chmod +x "$tmp/visits/start.sh"
expect_exit 0 fly deploy "$tmp/visits" --name visits --replicas 2 --stop-timeout 1s
expect_equal "$(hosts_of visits)" host1 "the hosts of the app"
wait_for 60 "the verdict" app_is visits '.host_loss.cause // "" | contains("has no python3")'

step "apps that link to it, also through another app, do not survive either"
echo 'worker: sleep 100000' >"$tmp/worker/Procfile"
expect_exit 0 fly deploy "$tmp/worker" --name near --worker --replicas 2 --link visits --stop-timeout 1s
expect_exit 0 fly deploy "$tmp/worker" --name far --worker --replicas 2 --link near --stop-timeout 1s
wait_for 60 "the direct link" app_is near '.host_loss.cause // "" | startswith("it links to visits")'
wait_for 60 "the indirect link" app_is far '.host_loss.cause // "" | startswith("it links through near to visits")'
wait_for 60 "the same in the list" listed_is far '.host_loss.cause // "" | startswith("it links through near")'

step "the host gets Python, and its node does not restart"
expect_exit 0 nsenter --target "${node_pid[h2]}" --mount umount "$python"
wait_for 60 "the new verdict" app_is far .host_loss.survives
expect_exit 0 fly scale visits 3
expect_equal "$(hosts_of visits)" "host1 host2" "the hosts of the app"
