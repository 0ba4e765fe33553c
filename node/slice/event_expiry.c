#include "node/slice/event_expiry.h"

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static const int64_t day_ms = 86400000;

/* Only whole pages, because the ring's neighbours may share its first and last page. */
static void release_pages(uint8_t *start, size_t size)
{
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    const size_t skipped = (page - (uintptr_t)start % page) % page;

    if (size >= skipped + page) {
        (void)madvise(start + skipped, (size - skipped) / page * page, MADV_DONTNEED);
    }
}

/* Releases a circular buffer from offset `from` to offset `to`. Equal offsets: nothing. */
static void release_between(uint8_t *buffer, size_t size, size_t from, size_t to)
{
    if (from <= to) {
        release_pages(buffer + from, to - from);
    } else {
        release_pages(buffer + from, size - from);
        release_pages(buffer, to);
    }
}

static void drop_up_to(struct retain *ring, uint64_t seq)
{
    const size_t entry_size = sizeof *ring->entries;

    if (ring->count <= EVENT_EXPIRY_KEPT || seq < retain_first(ring)) {
        return;
    }
    const uint64_t newer = seq < ring->last ? ring->last - seq : 0;
    ring->count = newer > EVENT_EXPIRY_KEPT ? (uint32_t)newer : EVENT_EXPIRY_KEPT;

    const size_t oldest = retain_first(ring) % ring->events_max;
    const size_t next = (ring->last + 1) % ring->events_max;
    release_between(ring->bytes, ring->bytes_max, ring->write_at, ring->entries[oldest].offset);
    release_between((uint8_t *)ring->entries, ring->events_max * entry_size, next * entry_size,
                    oldest * entry_size);
}

void event_expiry_tick(struct event_expiry *expiry, struct retain *ring, uint64_t incarnation,
                       int64_t boot_ms)
{
    struct event_mark *marks = expiry->marks;

    if (expiry->incarnation != incarnation) {
        *expiry = (struct event_expiry){.incarnation = incarnation};
    }
    while (expiry->count > 0 && boot_ms - marks[0].boot_ms >= EVENT_EXPIRY_DAYS * day_ms) {
        drop_up_to(ring, marks[0].seq);
        expiry->count--;
        memmove(marks, marks + 1, expiry->count * sizeof *marks);
    }
    if (expiry->count == 0 ||
        boot_ms - marks[expiry->count - 1].boot_ms >= EVENT_EXPIRY_STEP_DAYS * day_ms) {
        marks[expiry->count++] = (struct event_mark){.seq = ring->last, .boot_ms = boot_ms};
    }
}
