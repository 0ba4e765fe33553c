# calls.awk - reads calls.table, then `nm -A` lines of archives ("archive:member: [address] TYPE
# symbol"): prints each circle of files that no row of the table has, with the calls that tie it.

# Every file that calls of `from` lead to, into reach; `from` itself only if a way leads back.
function walk(from,    queue, at, last, i, n, next_ones)
{
    queue[last = 1] = from
    for (at = 1; at <= last; at++) {
        n = split(callees[queue[at]], next_ones, " ")
        for (i = 1; i <= n; i++) {
            if (!((from, next_ones[i]) in reach)) {
                reach[from, next_ones[i]]
                queue[++last] = next_ones[i]
            }
        }
    }
}

function known(circle, count,    row, i)
{
    for (row = 1; row <= rows; row++) {
        for (i = 1; i <= count && (row, circle[i]) in listed; i++) {
        }
        if (i > count) {
            return 1
        }
    }
    return 0
}

function tell(circle, count,    i, j)
{
    printf "%d files call each other in a circle that calls.table does not have:\n", count
    for (i = 1; i <= count; i++) {
        for (j = 1; j <= count; j++) {
            if ((circle[i], circle[j]) in calls) {
                printf "  %s -> %s:%s\n", circle[i], circle[j], calls[circle[i], circle[j]]
            }
        }
    }
}

BEGIN { most = 9 }

FILENAME == table {
    sub(/#.*/, "")
    rows++
    for (i = 2; i <= NF; i++) {
        listed[rows, $1 ":" $i]
    }
    if (NF - 1 > most) {
        printf "calls.table:%d: a circle of %d files, at most %d\n", FNR, NF - 1, most
        bad = 1
    }
    next
}

NF > 1 {
    split($0, part, ":")
    file = part[1] ":" part[2]
    sub(/^.*libfly_/, "", file)
    sub(/\.a:/, ":", file)
    sub(/\.o$/, "", file)
    # Files of different directories can share a name, and an archive keeps only that name.
    if (file != previous) {
        previous = file
        namesakes[file]++
    }
    if (namesakes[file] > 1) {
        file = file "(" namesakes[file] ")"
    }
    if ($(NF - 1) == "T") {
        home[$NF] = file
    } else if ($(NF - 1) == "U") {
        caller[++wants] = file
        wanted[wants] = $NF
    }
}

END {
    for (i = 1; i <= wants; i++) {
        from = caller[i]
        to = home[wanted[i]]
        if (to != "" && to != from) {
            callees[from] = callees[from] ((from, to) in calls ? "" : " " to)
            calls[from, to] = calls[from, to] " " wanted[i]
        }
    }
    for (from in callees) {
        walk(from)
    }
    for (from in callees) {
        count = 0
        for (to in callees) {
            if ((from, to) in reach && (to, from) in reach && !(to in done)) {
                circle[++count] = to
            }
        }
        for (i = 1; i <= count; i++) {
            done[circle[i]]
        }
        if (count > 0 && !known(circle, count)) {
            tell(circle, count)
            bad = 1
        }
    }
    if (wants == 0) {
        print "nm listed no call: is this a release build?"
        bad = 1
    }
    exit bad
}
