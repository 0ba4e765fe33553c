/* The cursor of Edge.Events: an accepted text is formatted to an equivalent text of the same size.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/events/poll_cursor.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct poll_cursor cursor;
    char first[POLL_CURSOR_TEXT_SIZE];
    char second[POLL_CURSOR_TEXT_SIZE];
    char *text = malloc(size + 1);

    FLY_CHECK(text != NULL);
    memcpy(text, data, size);
    text[size] = '\0';
    if (poll_cursor_parse(text, &cursor)) {
        FLY_CHECK(cursor.after == 0 || cursors_find(&cursor.places, cursor.snapshot.slice) != NULL);
        poll_cursor_format(&cursor, first);
        FLY_CHECK(strlen(first) == strlen(text) && poll_cursor_parse(first, &cursor));
        poll_cursor_format(&cursor, second);
        FLY_CHECK(strcmp(first, second) == 0);
    }
    free(text);
    return 0;
}
