/* shape_text - texts as JSON strings, and JSON as a text that a terminal may have. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/output/shape.h"
#include "proto/base/check.h"
#include "proto/base/text.h"

json_t *shape_text(const char *text)
{
    char clean[RPC_TEXT_SIZE];

    fly_text_copy(text != NULL ? text : "", clean, sizeof clean, FLY_TEXT_ALL);
    return json_string(clean);
}

json_t *shape_text_or_null(const char *text)
{
    return text == NULL || text[0] == '\0' ? json_null() : shape_text(text);
}

json_t *shape_cursor(const char *text)
{
    const size_t size = strlen(text) + 1;
    char *clean = malloc(size);

    FLY_CHECK(clean != NULL);
    fly_text_copy(text, clean, size, FLY_TEXT_ALL);
    json_t *value = json_string(clean);
    free(clean);
    return value;
}

/* One character of JSON. Of what is unsafe only line ends stand in it as they are, between values.
 */
static size_t take_character(const char *at, uint32_t *c, bool *unsafe)
{
    size_t size = fly_text_next(at, SIZE_MAX, c);

    FLY_CHECK(size > 0); /* jansson takes nothing but UTF-8 */
    *unsafe = *c != '\n' && fly_text_unsafe(*c);
    return size;
}

char *shape_dump(const json_t *value, size_t flags)
{
    enum { ESCAPE_SIZE = 6 };
    char *plain = value != NULL ? json_dumps(value, flags) : NULL;
    size_t count = 0;
    uint32_t c = 0;
    bool unsafe = false;

    for (const char *at = plain; at != NULL && *at != '\0'; count += unsafe) {
        at += take_character(at, &c, &unsafe);
    }
    if (count == 0) {
        return plain;
    }
    char *text = malloc(strlen(plain) + count * ESCAPE_SIZE + 1);
    FLY_CHECK(text != NULL);
    char *to = text;
    for (const char *at = plain; *at != '\0';) {
        size_t size = take_character(at, &c, &unsafe);
        if (unsafe) {
            (void)snprintf(to, ESCAPE_SIZE + 1, "\\u%04X", (unsigned)(c & 0xffff));
            to += ESCAPE_SIZE;
        } else {
            memcpy(to, at, size);
            to += size;
        }
        at += size;
    }
    *to = '\0';
    free(plain);
    return text;
}
