# manual.sh - runs the terminal sessions that a page of the manual shows. After lib.sh:
#
#   run_line() { ... }               # PROMPT COMMAND: runs one command; its output goes to $out
#   follow_page PAGE SECTION-REGEX
#
# A command follows "$ " or "PROMPT$ " in a code block, and continues after a backslash or through a here-document.
# Every other line of the block must appear in that command's output. "…" matches any text.
# shellcheck shell=bash disable=SC2154

# Prints the prompt, command and output of each command, separated by NUL.
page_commands() {
    python3 - "$@" <<'PYTHON'
import re, sys

COMMAND = r"(?m)^(\w*)\$ (.*<<'EOF'\n(?s:.*?)\nEOF|(?:.*\\\n)*.*)\n((?:(?!\w*\$ ).*\n)*)"
for section in open(sys.argv[1], encoding="utf-8").read().split("\n## "):
    if re.match(sys.argv[2], section):
        for block in section.split("```")[1::2]:
            for fields in re.findall(COMMAND, block):
                sys.stdout.buffer.write("\0".join(fields).encode() + b"\0")
PYTHON
}

# expect_shown LINES - column widths and the VM's random ID may differ
expect_shown() {
    local line actual
    actual=$'\n'$(tr -s ' ' <"$out")$'\n'
    while IFS= read -r line; do
        [ -n "$line" ] && [ "$line" != … ] || continue
        [[ $line != "id "* ]] || line="id …"
        [[ $actual == *$'\n'${line//…/*}$'\n'* ]] || fail "the page shows the output '$line'"
    done < <(tr -s ' ' <<<"$1")
}

follow_page() {
    local fields n
    mapfile -d '' fields < <(page_commands "$@")
    [ "${#fields[@]}" -gt 0 ] || fail "$1 has no commands"
    for ((n = 0; n < ${#fields[@]}; n += 3)); do
        step "${fields[n]}\$ ${fields[n + 1]%%$'\n'*}"
        run_line "${fields[n]}" "${fields[n + 1]}"
        expect_shown "${fields[n + 2]}"
    done
}
