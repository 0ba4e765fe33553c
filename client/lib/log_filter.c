#include "client/lib/log_filter.h"

#include <string.h>

static const char form[] = "dddd-dd-ddTdd:dd:dd.dddZ";

static bool begins_time(const char *text, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        const bool digit = text[i] >= '0' && text[i] <= '9';
        if (i >= sizeof form - 1 || (form[i] == 'd' ? !digit : text[i] != form[i])) {
            return false;
        }
    }
    return true;
}

bool log_filter_has_period(const struct log_filter *filter)
{
    return filter->until[0] == '\0' || strcmp(filter->since, filter->until) < 0;
}

size_t log_filter_text_offset(const char *line, size_t size)
{
    const size_t time = sizeof form - 1;

    if (size <= time || !begins_time(line, time) || line[time] != ' ') {
        return 0;
    }
    const char *space = memchr(line + time + 1, ' ', size - time - 1);
    return space != NULL ? (size_t)(space + 1 - line) : 0;
}

bool log_filter_passes(const struct log_filter *filter, const char *line, size_t size)
{
    if (strncmp(line, filter->since, strlen(filter->since)) < 0 ||
        (filter->until[0] != '\0' && strncmp(line, filter->until, strlen(filter->until)) >= 0)) {
        return false;
    }
    if (filter->search == NULL) {
        return true;
    }
    /* the text may contain NULs */
    for (size_t at = log_filter_text_offset(line, size); at <= size; at += strlen(line + at) + 1) {
        if (strcasestr(line + at, filter->search) != NULL) {
            return true;
        }
    }
    return false;
}
