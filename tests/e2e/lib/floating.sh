# floating.sh - the hosts of app_hosts.sh with the floating address 10.74.0.50. After app_hosts.sh.
# shellcheck shell=bash disable=SC2034,SC2154
floating=10.74.0.50

# use_floating_address I - restarts the host's node with the setting
use_floating_address() {
    local file=$tmp/home$1/.config/flylight/flynode.json
    jq --arg address "$floating" '.["floating-address"] = $address' "$file" >"$file.new" && mv "$file.new" "$file"
    kill -TERM "${node_pid[h$1]}"
    wait_for 60 "the node of host $1 to exit" node_stopped "h$1"
    start_host "$1"
}

holds_floating() { ip -n "$(space "$1")" -4 address show eth0 | grep >/dev/null -F "inet $floating/"; }
floating_holders() { for i; do ! holds_floating "$i" || echo "$i"; done | paste -sd ' '; }
# floating_page NAME SECONDS
floating_page() { at "$laptop" curl -sS -m "$2" -H "Host: $1.local" "http://$floating/" 2>"$err"; }
