# decisions.awk - reads the design notes and the files that cite them, in any order. Prints each cited
# number that has no anchor, and each anchor that exists twice. A citation is "decision 38", "record 0038"
# or "(record 38)". It may list several numbers, and may continue on the next line of a comment.

FNR == 1 {
    carried = ""
}

FILENAME ~ /docs\/internals\/design\// && /^<a id="/ {
    for (i = split($0, quoted, "\"") - 1; i > 0; i -= 2) {
        if (quoted[i] in anchors) {
            printf "%s:%d: the anchor %s exists twice\n", FILENAME, FNR, quoted[i]
            bad = 1
        }
        anchors[quoted[i]] = 1
    }
}

{
    line = tolower($0)
    sub(/^[ \t]*([*#]|\/\/)*[ \t]*/, "", line)
    line = carried " " line
    while (match(line, /(decisions? |\(records? |records? 0)[0-9]+((,| and) [0-9]+)*/)) {
        count = split(substr(line, RSTART, RLENGTH), numbers, /[^0-9]+/)
        line = substr(line, RSTART + RLENGTH)
        for (i = 2; i <= count; i++) {
            cited[++citations] = sprintf("%04d", numbers[i])
            where[citations] = FILENAME ":" FNR
        }
    }
    carried = match(line, /\(?(decision|record)s?$/) ? substr(line, RSTART) : ""
}

END {
    for (i = 1; i <= citations; i++) {
        if (!(cited[i] in anchors)) {
            printf "%s: no design note has the anchor %s\n", where[i], cited[i]
            bad = 1
        }
    }
    exit bad
}
