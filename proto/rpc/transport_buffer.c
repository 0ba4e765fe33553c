/*
 * transport_buffer - out-buffers: nothing while nothing waits.
 *
 * The first size is one that malloc keeps per thread, so that a call at a time costs neither memory
 * nor a lock; what grows past it gets a large one of a small cache at once, and is not copied again
 * and again. A second cache serves bulk streams, which would otherwise have the kernel map, clear
 * and unmap their buffer for each batch.
 */
#include <stdlib.h>
#include <string.h>

#include "proto/rpc/transport_internal.h"

enum {
    FIRST_SIZE = 1000,
    CACHE_MAX = 16,
};

struct cache {
    const size_t size; /* of each buffer */
    const size_t max;
    size_t count;
    uint8_t *items[CACHE_MAX];
};

static pthread_mutex_t cache_lock = PTHREAD_MUTEX_INITIALIZER;
static struct cache caches[] = {{.size = 64 * 1024, .max = CACHE_MAX},
                                {.size = 512 * 1024, .max = 2}};

/* The one with the smallest buffers that hold so much; NULL: none. */
static struct cache *cache_for(size_t size)
{
    return size <= caches[0].size ? &caches[0] : size <= caches[1].size ? &caches[1] : NULL;
}

static uint8_t *cache_take(struct cache *cache)
{
    uint8_t *data = NULL;

    (void)pthread_mutex_lock(&cache_lock);
    if (cache->count > 0) {
        data = cache->items[--cache->count];
    }
    (void)pthread_mutex_unlock(&cache_lock);
    return data != NULL ? data : malloc(cache->size);
}

/* Frees what no cache takes. */
static void give_back(uint8_t *data, size_t size)
{
    struct cache *cache = cache_for(size);

    if (cache != NULL && cache->size == size) {
        (void)pthread_mutex_lock(&cache_lock);
        if (cache->count < cache->max) {
            cache->items[cache->count++] = data;
            data = NULL;
        }
        (void)pthread_mutex_unlock(&cache_lock);
    }
    free(data);
}

/* Room for `max` bytes in all. False: out of memory, nothing changed. */
static bool buffer_grow(struct transport_buffer *buffer, size_t max)
{
    struct cache *cache = cache_for(max);
    uint8_t *data = NULL;

    if (max <= FIRST_SIZE) {
        max = FIRST_SIZE;
        data = malloc(max);
    } else if (cache != NULL) {
        max = cache->size;
        data = cache_take(cache);
        if (data != NULL && buffer->size > 0) {
            memcpy(data, buffer->data, buffer->size);
        }
        if (data != NULL) {
            give_back(buffer->data, buffer->max);
        }
    } else {
        max = max > 2 * buffer->max ? max : 2 * buffer->max;
        data = realloc(buffer->data, max);
    }
    if (data == NULL) {
        return false;
    }
    buffer->data = data;
    buffer->max = max;
    return true;
}

uint8_t *transport_buffer_extend(struct transport_buffer *buffer, size_t size)
{
    if (buffer->max - buffer->size < size && !buffer_grow(buffer, buffer->size + size)) {
        return NULL;
    }
    buffer->size += size;
    return buffer->data + buffer->size - size;
}

void transport_buffer_empty(struct transport_buffer *buffer)
{
    give_back(buffer->data, buffer->max);
    *buffer = (struct transport_buffer){0};
}
