#include "client/lib/output/log_tail.h"

#include <stdbool.h>
#include <string.h>

#define KEEPER " fly "
#define CREATING KEEPER "creating"
#define AGAIN "; starts again in "

static char *after_time(char *line)
{
    return line + strcspn(line, " ");
}

static bool starts_with(char *line, const char *prefix)
{
    return strncmp(after_time(line), prefix, strlen(prefix)) == 0;
}

static bool ends_run(char *line)
{
    return starts_with(line, CREATING ": ") && strstr(line, AGAIN) != NULL;
}

/* The keeper begins a run with "creating", and repeats the reason for the previous end. */
static bool begins_run(char **lines, size_t i)
{
    return strcmp(after_time(lines[i]), CREATING) == 0 ||
           (i > 0 && ends_run(lines[i - 1]) && starts_with(lines[i], CREATING ": ") &&
            !ends_run(lines[i]));
}

/* The delay before the next run does not count. */
static bool is_same_line(char *a, char *b)
{
    const char *text = after_time(a);
    const char *delay = ends_run(a) && ends_run(b) ? strstr(text, AGAIN) : NULL;

    return delay != NULL ? strncmp(text, after_time(b), (size_t)(delay + 1 - text)) == 0
                         : strcmp(text, after_time(b)) == 0;
}

static bool is_same_run(char **a, size_t a_count, char **b, size_t b_count)
{
    bool same = a_count == b_count;

    for (size_t i = 0; same && i < a_count; i++) {
        same = is_same_line(a[i], b[i]);
    }
    return same;
}

static void put_run(char **lines, size_t count, void (*put)(void *user, const char *line),
                    void *user)
{
    for (size_t i = 0; i < count; i++) {
        if (starts_with(lines[i], CREATING ": ")) {
            const char *reason = after_time(lines[i]) + strlen(CREATING ": ");
            memmove(after_time(lines[i]) + strlen(KEEPER), reason, strlen(reason) + 1);
        }
        put(user, lines[i]);
    }
}

size_t log_tail_put(char **lines, size_t count, void (*put)(void *user, const char *line),
                    void *user)
{
    char **held = lines; /* the last different run, which is put after its repetitions */
    size_t held_count = 0;
    size_t omitted = 0;

    for (size_t from = 0, end = 0; from < count; from = end) {
        from += begins_run(lines, from);
        for (end = from; end < count && !ends_run(lines[end++]);) {
        }
        if (end > from && is_same_run(held, held_count, lines + from, end - from)) {
            omitted++;
        } else {
            put_run(held, held_count, put, user);
            held = lines + from;
            held_count = end - from;
        }
    }
    put_run(held, held_count, put, user);
    return omitted;
}
