/* text_search - whether a user's search finds a text. Pure. */
#ifndef FLY_PROTO_MODEL_TEXT_SEARCH_H
#define FLY_PROTO_MODEL_TEXT_SEARCH_H

#include <stdbool.h>
#include <string.h>
#include <strings.h>

/* A search finds any part of a text, in any case. In double quotes it finds only the whole text, so
 * that "pi-1" misses pi-10. */
static inline bool text_search_finds(const char *search, const char *text)
{
    const size_t size = strlen(search);

    return size > 2 && search[0] == '"' && search[size - 1] == '"'
               ? strlen(text) == size - 2 && strncasecmp(text, search + 1, size - 2) == 0
               : strcasestr(text, search) != NULL;
}

#endif
