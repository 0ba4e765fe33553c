#include "node/platform/runtime/guest/site_cache.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { FILES_MAX = 32, LIFE_MS = 100 };

static struct {
    char *path;
    struct cached_file file;
} entries[FILES_MAX];
static size_t count;
static int64_t expires_ms;

static int64_t now_ms(void)
{
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* A connection that still sends one of the responses has its own reference. */
static void release(char *path, const struct cached_file *file)
{
    free(path);
    MHD_destroy_response(file->whole);
    MHD_destroy_response(file->unmodified);
}

static void drop_last(void)
{
    count--;
    release(entries[count].path, &entries[count].file);
}

const struct cached_file *site_cache_find(const char *path)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(entries[i].path, path) == 0) {
            return &entries[i].file;
        }
    }
    return NULL;
}

const struct cached_file *site_cache_add(const char *path, const struct cached_file *file)
{
    char *copy = strdup(path);

    if (copy == NULL || file->whole == NULL || file->unmodified == NULL) {
        release(copy, file);
        return NULL;
    }
    if (count == 0) {
        expires_ms = now_ms() + LIFE_MS;
    } else if (count == FILES_MAX) {
        drop_last();
    }
    entries[count].path = copy;
    entries[count].file = *file;
    return &entries[count++].file;
}

int site_cache_expire(void)
{
    const int64_t left_ms = expires_ms - now_ms();

    while (left_ms <= 0 && count > 0) {
        drop_last();
    }
    return count > 0 ? (int)left_ms : -1;
}
