/*
 * journal_heap - memory for whole snapshots, ours and libraft's.
 *
 * Faults of small pages take longer than reading or encoding what goes into them, so huge ones are
 * asked for where the kernel has them. Shell.
 */
#include <stdlib.h>
#include <sys/mman.h>

#include "node/slice/journal/journal_state.h"

enum { HUGE_BYTES = 2 << 20, LARGE_BYTES = 8 * HUGE_BYTES };

void *journal_malloc(size_t size)
{
    uint8_t *data = malloc(size);

    if (data != NULL && size >= LARGE_BYTES) {
        const size_t skipped = HUGE_BYTES - (uintptr_t)data % HUGE_BYTES;
        (void)madvise(data + skipped, (size - skipped) / HUGE_BYTES * HUGE_BYTES, MADV_HUGEPAGE);
    }
    return data;
}

static void *heap_malloc(void *user, size_t size)
{
    (void)user;
    return journal_malloc(size);
}

static void heap_free(void *user, void *data)
{
    (void)user;
    free(data);
}

static void *heap_calloc(void *user, size_t count, size_t size)
{
    (void)user;
    return calloc(count, size);
}

static void *heap_realloc(void *user, void *data, size_t size)
{
    (void)user;
    return realloc(data, size);
}

static void *heap_aligned_alloc(void *user, size_t alignment, size_t size)
{
    (void)user;
    return aligned_alloc(alignment, size);
}

static void heap_aligned_free(void *user, size_t alignment, void *data)
{
    (void)alignment;
    heap_free(user, data);
}

void journal_heap_set(void)
{
    static struct raft_heap heap = {.malloc = heap_malloc,
                                    .free = heap_free,
                                    .calloc = heap_calloc,
                                    .realloc = heap_realloc,
                                    .aligned_alloc = heap_aligned_alloc,
                                    .aligned_free = heap_aligned_free};

    raft_heap_set(&heap);
}
