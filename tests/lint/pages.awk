# pages.awk - reads a list of the tree's files, then Markdown pages: prints lines over 120 characters
# and links whose file or heading does not exist. Bytes are read (LC_ALL=C), characters are counted.

# A heading's anchor as GitHub makes it: lower case, punctuation away, blanks to hyphens.
function anchor_of(text)
{
    gsub(/\]\([^)]*\)/, "", text)
    text = tolower(text)
    gsub(/[^a-z0-9_ \200-\377-]/, "", text)
    gsub(/ /, "-", text)
    return text
}

# `path` as the list has it: ./a/b, without x/.. in it
function plain(path)
{
    while (sub(/\/\.\//, "/", path)) {
    }
    while (match(path, /\/[^\/]+\/\.\.(\/|$)/)) {
        path = substr(path, 1, RSTART) substr(path, RSTART + RLENGTH)
    }
    sub(/\/$/, "", path)
    return path
}

function links_of(line,    target)
{
    gsub(/`[^`]*`/, "", line)
    while (match(line, /\]\([^) ]+/)) {
        target = substr(line, RSTART + 2, RLENGTH - 2)
        line = substr(line, RSTART + RLENGTH)
        if (target !~ /^[a-z]+:/) {
            links++
            where[links] = FILENAME ":" FNR
            from[links] = FILENAME
            to[links] = target
        }
    }
}

NR == FNR {
    exists[$0] = 1
    next
}

FNR == 1 {
    fenced = 0
}

{
    characters = $0
    gsub(/[\200-\277]/, "", characters)
    gsub(/\]\([^)]*\)/, "]", characters) # a reader does not see the target of a link
    if (length(characters) > 120) {
        printf "%s:%d: %d characters, at most 120\n", FILENAME, FNR, length(characters)
        bad = 1
    }
}

/^ *```/ {
    fenced = !fenced
    next
}

fenced {
    next
}

/^#+ / {
    heading = $0
    sub(/^#+ +/, "", heading)
    name = anchor_of(heading)
    times = seen[FILENAME, name]++
    anchors[FILENAME "#" name (times ? "-" times : "")] = 1
}

/^<a id="/ {
    for (i = split($0, quoted, "\"") - 1; i > 0; i -= 2) {
        anchors[FILENAME "#" quoted[i]] = 1
    }
}

{
    links_of($0)
}

END {
    for (i = 1; i <= links; i++) {
        file = to[i]
        anchor = ""
        if (match(file, /#.*/)) {
            anchor = substr(file, RSTART)
            file = substr(file, 1, RSTART - 1)
        }
        folder = from[i]
        sub(/\/[^\/]*$/, "/", folder)
        file = file == "" ? from[i] : plain(folder file)
        if (!(file in exists)) {
            printf "%s: %s: there is no such file\n", where[i], to[i]
            bad = 1
        } else if (anchor != "" && file ~ /\.md$/ && !((file anchor) in anchors)) {
            printf "%s: %s: the page has no such heading\n", where[i], to[i]
            bad = 1
        }
    }
    exit bad
}
