# stored.sh - what tests/stored/0.1.0/make and stored/v0_1.sh share: all that a node says of what it stored.
# shellcheck shell=bash disable=SC2154

# told CURSOR - of the node in use: its VMs, its machines, and the events after CURSOR
told() {
    {
        flyrpc list --json && flyrpc machines --json && flyrpc watch --json --since "$1" --timeout 2s | jq -s .
    } </dev/null 2>"$err" | jq -s '{list: .[0] | sort_by(.id), machines: .[1] | sort_by(.name), events: .[2]}'
}
