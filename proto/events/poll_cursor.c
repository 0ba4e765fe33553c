#include "proto/events/poll_cursor.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { AFTER_DIGITS_MAX = 18 };

/* Parses the text up to the next tilde, and moves *text behind the tilde, or to NULL. */
static bool take_cursors(const char **text, struct cursors *out)
{
    char part[CURSORS_TEXT_SIZE];
    const size_t size = strcspn(*text, "~");

    if (size >= sizeof part) {
        return false;
    }
    memcpy(part, *text, size);
    part[size] = '\0';
    *text = (*text)[size] == '~' ? *text + size + 1 : NULL;
    out->count = 0;
    return size == 0 || cursors_parse(part, out);
}

bool poll_cursor_parse(const char *text, struct poll_cursor *out)
{
    struct cursors snapshot;

    out->after = 0;
    if (!take_cursors(&text, &out->places)) {
        return false;
    }
    if (text == NULL) {
        return true;
    }
    if (!take_cursors(&text, &snapshot) || snapshot.count != 1 || text == NULL ||
        cursors_find(&out->places, snapshot.at[0].slice) == NULL) {
        return false;
    }
    const size_t digits = strspn(text, "0123456789");
    if (digits == 0 || digits > AFTER_DIGITS_MAX || text[digits] != '\0' || text[0] == '0') {
        return false;
    }
    for (size_t i = 0; i < digits; i++) {
        out->after = out->after * 10 + (uint64_t)(text[i] - '0');
    }
    out->snapshot = snapshot.at[0];
    return true;
}

void poll_cursor_format(const struct poll_cursor *cursor, char out[static POLL_CURSOR_TEXT_SIZE])
{
    const size_t size = cursors_format(&cursor->places, out);
    char snapshot[CURSORS_ONE_TEXT_SIZE];

    if (cursor->after != 0) {
        (void)cursor_print(&cursor->snapshot, snapshot);
        (void)snprintf(out + size, POLL_CURSOR_TEXT_SIZE - size, "~%s~%" PRIu64, snapshot,
                       cursor->after);
    }
}
