# advice.sh - does what a refusal advises, as the script's function `admin`. After lib.sh.
# shellcheck shell=bash disable=SC2154

# The removal of a dead host first names the losses to accept.
accepts_losses() {
    local losses
    run admin "$@"
    if losses=$(grep -oP 'add --accept-loss \K.*' "$err"); then
        run admin "$@" --accept-loss "$losses"
    fi
    [ "$code" -eq 0 ]
}

# Runs the commands that the last refusal names.
follow_advice() {
    local words
    grep -oP '`flyrpc \K[^`]+' "$err" | uniq >"$tmp/advice"
    [ -s "$tmp/advice" ] || fail "the refusal names no command"
    while read -ra words; do
        [[ ! ${words[*]} =~ "slice forget"|"machines remove" ]] || words+=(--yes)
        wait_for 60 "'${words[*]}' to succeed" accepts_losses "${words[@]}"
    done <"$tmp/advice"
}
