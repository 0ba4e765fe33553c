/*
 * site_cache - keeps the responses for a static site's small files for a moment.
 *
 * A busy site then needs no system call to find a popular page. The cache is emptied ten times a
 * second, so an idle site holds no memory for it, and a changed file in a volume appears promptly.
 */
#ifndef FLY_NODE_RUNTIME_GUEST_SITE_CACHE_H
#define FLY_NODE_RUNTIME_GUEST_SITE_CACHE_H

#include <microhttpd.h>

#include "node/platform/runtime/guest/site_tags.h"

struct cached_file {
    char tag[SITE_TAG_SIZE];
    struct MHD_Response *whole;
    struct MHD_Response *unmodified;
};

/* NULL: the cache has nothing for this path of a request. */
const struct cached_file *site_cache_find(const char *path);
/* Takes over both responses. The result is NULL if either is NULL, or if memory has run out. */
const struct cached_file *site_cache_add(const char *path, const struct cached_file *file);
/* Empties the cache if that is due. Returns the milliseconds until the next call, or -1 for never.
 */
int site_cache_expire(void);

#endif
