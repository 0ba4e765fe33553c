#include "client/source/files/ignore.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

enum { PATH_SIZE = 4096 };

static const char blanks[] = " \t\r\v\f";
static const char wildcards[] = "*?[\\";

/* The length of the UTF-8 character at `text`. `value` preserves the order of code points. */
static size_t read_character(const char *text, uint32_t *value)
{
    size_t size = 1;

    *value = (uint8_t)text[0];
    while ((uint8_t)text[0] >= 0xc0 && size < 4 && ((uint8_t)text[size] & 0xc0) == 0x80) {
        *value = *value << 8 | (uint8_t)text[size++];
    }
    return size;
}

/* One end of a range in a character class. Returns what follows it; NULL: it is malformed. */
static const char *read_bound(const char *at, uint32_t *value)
{
    if (*at == '-' || *at == ']') {
        return NULL;
    }
    at += *at == '\\' ? 1 : 0;
    return *at != '\0' ? at + read_character(at, value) : NULL;
}

/* `at` points to "[". Returns what follows the class; NULL: it is malformed. */
static const char *read_class(const char *at, uint32_t character, bool *matches)
{
    const bool negated = at[1] == '^';
    bool found = false;

    at += negated ? 2 : 1;
    do {
        uint32_t low = 0;
        at = read_bound(at, &low);
        uint32_t high = low;
        if (at != NULL && *at == '-') {
            at = read_bound(at + 1, &high);
        }
        if (at == NULL) {
            return NULL;
        }
        found = found || (low <= character && character <= high);
    } while (*at != ']');
    *matches = found != negated;
    return at + 1;
}

/* An element that matches one character. Returns what follows it; NULL: it is malformed. */
static const char *read_element(const char *at, uint32_t character, bool *matches)
{
    uint32_t literal = 0;

    if (*at == '[') {
        return read_class(at, character, matches);
    }
    if (*at == '?') {
        *matches = character != '/';
        return at + 1;
    }
    at += *at == '\\' ? 1 : 0;
    if (*at == '\0') {
        return NULL;
    }
    at += read_character(at, &literal);
    *matches = literal == character;
    return at;
}

/* The offsets in a path at which the pattern read so far can end. Tracking all of them at once
 * avoids backtracking. */
struct match {
    const char *path;
    size_t size;
    size_t first; /* no offset before this one is reached */
    size_t last;  /* nor one after this one */
    bool reached[PATH_SIZE];
};

static const char *step_star(struct match *m, const char *pattern, const char *at)
{
    const bool deep = at[1] == '*';
    const char *next = at + (!deep ? 1 : at[2] == '/' ? 3 : 2);
    /* Docker treats "**.log" as a plain suffix, and otherwise "**" as whole directories. */
    const bool anything =
        deep && (*next == '\0' || (at == pattern && at[2] != '/' && !strpbrk(next, wildcards)));

    for (size_t i = m->first + 1; i <= m->size; i++) {
        const bool slash = m->path[i - 1] == '/';
        m->reached[i] = m->reached[i] || (deep ? anything || slash : m->reached[i - 1] && !slash);
    }
    m->last = m->size;
    return next;
}

/* NULL: nothing matches. */
static const char *step_element(struct match *m, const char *at)
{
    const char *next = NULL;
    const size_t first = m->first;
    size_t last = 0;

    for (size_t i = m->last + 1; i-- > first;) {
        uint32_t character = 0;
        bool matches = false;
        const bool reached = m->reached[i];
        m->reached[i] = false;
        if (!reached || i == m->size) {
            continue;
        }
        const size_t end = i + read_character(m->path + i, &character);
        const char *after = read_element(at, character, &matches);
        if (matches) {
            m->reached[end] = true;
            m->first = next == NULL || end < m->first ? end : m->first;
            last = end > last ? end : last;
            next = after;
        }
    }
    m->last = last;
    return next;
}

/* Whether the pattern matches the path or one of its parent directories. */
static bool matches_path(const char *pattern, const char *path, size_t size)
{
    struct match m;

    m.path = path;
    m.size = size;
    m.first = m.last = 0;
    memset(m.reached, 0, size + 1);
    m.reached[0] = true;
    for (const char *at = pattern; *at != '\0';) {
        at = *at == '*' ? step_star(&m, pattern, at) : step_element(&m, at);
        if (at == NULL) {
            return false;
        }
    }
    for (size_t i = m.first; i <= m.last; i++) {
        if (m.reached[i] && (i == size || path[i] == '/')) {
            return true;
        }
    }
    return false;
}

bool ignore_excludes(const struct ignore *ignore, const char *path)
{
    const size_t size = strlen(path);

    if (size >= PATH_SIZE) { /* no such path can be opened, which the caller reports */
        return false;
    }
    for (size_t i = ignore->count; i-- > 0;) {
        if (matches_path(ignore->rules[i].pattern, path, size)) {
            return !ignore->rules[i].includes;
        }
    }
    return false;
}

bool ignore_may_include(const struct ignore *ignore, const char *directory)
{
    const size_t size = strlen(directory);

    for (size_t i = 0; i < ignore->count; i++) {
        const char *pattern = ignore->rules[i].pattern;
        const size_t literal = strcspn(pattern, wildcards);
        if (ignore->rules[i].includes &&
            strncmp(pattern, directory, literal < size ? literal : size) == 0 &&
            (literal <= size || pattern[size] == '/')) {
            return true;
        }
    }
    return false;
}

/* Removes ".", "..", and leading, trailing and repeated slashes. The caller frees the result. */
static char *clean(const char *text, size_t size)
{
    char *out = calloc(size + 2, 1);
    size_t used = 0;
    size_t depth = 0; /* components that ".." can remove */

    FLY_CHECK(out != NULL);
    for (size_t at = 0; at < size;) {
        const char *slash = memchr(text + at, '/', size - at);
        const size_t length = slash != NULL ? (size_t)(slash - text) - at : size - at;
        const bool up = length == 2 && memcmp(text + at, "..", 2) == 0;
        if (up && depth > 0) {
            const char *parent = memrchr(out, '/', used);
            used = parent != NULL ? (size_t)(parent - out) : 0;
            depth--;
        } else if (up ? text[0] != '/' : length > 1 || (length == 1 && text[at] != '.')) {
            out[used] = '/';
            used += used > 0 ? 1 : 0;
            memcpy(out + used, text + at, length);
            used += length;
            depth += up ? 0 : 1;
        }
        at += length + 1;
    }
    out[used] = '\0';
    return out;
}

static bool is_well_formed(const char *at)
{
    bool matches = false;

    while (at != NULL && *at != '\0') {
        at = read_element(at, 0, &matches);
    }
    return at != NULL;
}

/* False: the line is malformed. */
static bool add_line(struct ignore *ignore, const char *line, const char *end)
{
    line += strspn(line, blanks);
    const bool includes = *line == '!';
    line += includes ? 1 + strspn(line + 1, blanks) : 0;
    while (end > line && strchr(blanks, end[-1]) != NULL) {
        end--;
    }
    if (line == end) {
        return !includes;
    }
    char *pattern = clean(line, (size_t)(end - line));
    const bool valid = is_well_formed(pattern);
    if (!valid || pattern[0] == '\0') { /* "." and "/" match nothing */
        free(pattern);
        return valid;
    }
    struct ignore_rule *rules = reallocarray(ignore->rules, ignore->count + 1, sizeof *rules);
    FLY_CHECK(rules != NULL);
    rules[ignore->count++] = (struct ignore_rule){pattern, includes};
    ignore->rules = rules;
    return true;
}

enum fly_status ignore_add(struct ignore *ignore, const char *text, struct fly_error *error)
{
    text += strncmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
    for (unsigned line = 1; *text != '\0'; line++) {
        const char *end = strchrnul(text, '\n');
        if (*text != '#' && !add_line(ignore, text, end)) {
            const size_t size = strcspn(text, "\r\n");
            return fly_error_set(error, FLY_INVALID_ARGUMENT, "%u: invalid pattern '%.*s'", line,
                                 size < 80 ? (int)size : 80, text);
        }
        text = *end != '\0' ? end + 1 : end;
    }
    return FLY_OK;
}

void ignore_fini(struct ignore *ignore)
{
    for (size_t i = 0; i < ignore->count; i++) {
        free(ignore->rules[i].pattern);
    }
    free(ignore->rules);
    *ignore = (struct ignore){0};
}

bool ignore_names(const struct ignore *ignore, const char *path)
{
    for (size_t i = 0; i < ignore->count; i++) {
        if (ignore->rules[i].includes && strcmp(ignore->rules[i].pattern, path) == 0) {
            return true;
        }
    }
    return false;
}
