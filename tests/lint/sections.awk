# sections.awk - reads docs/internals/DESIGN.md, then the files that cite it: prints each "DESIGN n" or "DESIGN
# n.m" without a section n or a point m in it. "DESIGN 3.2, 4" and "DESIGN 4.2 to 4.8" cite two.
# A citation may go on in the next line, behind what begins a comment there.

function look_up(text,    number)
{
    while (match(text, /^[ ,]*(to |and )?[0-9]+(\.[0-9]+)?/)) {
        number = substr(text, RSTART, RLENGTH)
        text = substr(text, RSTART + RLENGTH)
        sub(/^[^0-9]*/, "", number)
        if (!(number in sections)) {
            printf "%s:%d: DESIGN has no section %s\n", FILENAME, FNR, number
            bad = 1
        }
    }
}

NR == FNR {
    if (match($0, /^## [0-9]+\./)) {
        section = substr($0, 4, RLENGTH - 4)
        sections[section] = 1
    } else if (section != "" && match($0, /^[0-9]+\. /)) {
        sections[section "." substr($0, 1, RLENGTH - 2)] = 1
    }
    next
}

FNR == 1 {
    open = 0
}

{
    line = $0
    if (open) {
        sub(/^[ \t]*([*#|]|\/\/)*[ \t]*/, "", line)
        look_up(line)
    }
    while (match(line, /DESIGN[ ,]/)) {
        line = substr(line, RSTART + RLENGTH)
        look_up(line)
    }
    open = line ~ /DESIGN$/
}

END {
    exit bad
}
