#include "proto/events/retain.h"

#include <string.h>

#include "proto/base/check.h"
#include "proto/base/fnv.h"
#include "proto/events/event_parts.h"

enum { ANY_MACHINE = 0, LOWER_CASE = 0x20 };

_Static_assert(EVENT_BODY_BYTES_MAX <= UINT16_MAX, "an entry holds the size of a body");

static size_t aligned(size_t size)
{
    return (size + 15) & ~(size_t)15;
}

size_t retain_size(uint32_t events_max, uint32_t bytes_max)
{
    return aligned(events_max * sizeof(struct retain_entry)) + aligned(bytes_max);
}

void retain_init(struct retain *r, void *memory, uint32_t events_max, uint32_t bytes_max)
{
    FLY_CHECK(events_max >= 1 && bytes_max >= EVENT_PLAIN_BYTES_MAX);
    *r = (struct retain){.entries = memory, .events_max = events_max, .bytes_max = bytes_max};
    r->bytes = (uint8_t *)memory + aligned(events_max * sizeof(struct retain_entry));
}

void retain_start(struct retain *r, uint64_t last)
{
    r->count = 0;
    r->write_at = 0;
    r->last = last;
}

uint64_t retain_first(const struct retain *r)
{
    return r->last - r->count + 1;
}

static struct retain_entry *entry_at(const struct retain *r, uint64_t seq)
{
    return &r->entries[seq % r->events_max];
}

static uint16_t hash_name(const char *name)
{
    uint64_t hash = FLY_FNV64_BASIS;

    for (; *name != '\0'; name++) {
        hash = fly_fnv64_byte(hash, (uint8_t)*name | LOWER_CASE);
    }
    return (uint16_t)(hash % UINT16_MAX + 1);
}

/* Earlier releases did not say whose VM had ended, which leaves a gap in every machine's usage. */
static struct retain_entry make_entry(const struct event *e, uint32_t offset, uint32_t size)
{
    const bool is_gap = e->type == EVENT_VM_DESTROYED && e->owner[0] == '\0';

    return (struct retain_entry){offset, (uint16_t)size,
                                 is_gap ? ANY_MACHINE : hash_name(e->machine)};
}

/* Oldest entries go until `size` bytes from write_at on are nobody's. */
static void make_room(struct retain *r, uint32_t size)
{
    if (r->bytes_max - r->write_at < size) { /* what is left at the end belongs to the oldest */
        while (r->count > 0 && entry_at(r, retain_first(r))->offset >= r->write_at) {
            r->count--;
        }
        r->write_at = 0;
    }
    while (r->count > 0) {
        const struct retain_entry *oldest = entry_at(r, retain_first(r));
        bool apart =
            oldest->offset >= r->write_at + size || oldest->offset + oldest->size <= r->write_at;
        if (apart && r->count < r->events_max) {
            break;
        }
        r->count--;
    }
}

void retain_back(struct retain *r, uint64_t last)
{
    if (last > r->last || last < retain_first(r)) {
        retain_start(r, last);
        return;
    }
    const struct retain_entry *newest = entry_at(r, last);
    r->count -= (uint32_t)(r->last - last);
    r->last = last;
    r->write_at = newest->offset + newest->size;
}

/* A ring that is too small for a machine's labels and address keeps the event without them. */
static size_t encode(const struct retain *r, const struct event *event,
                     uint8_t out[static EVENT_BODY_BYTES_MAX])
{
    const size_t size = event_encode(event, out);

    if (size <= r->bytes_max) {
        return size;
    }
    struct event plain = *event;
    plain.details = (struct machine_details){.labels = ""};
    plain.owner[0] = '\0';
    return event_encode(&plain, out);
}

void retain_add(struct retain *r, const struct event *event)
{
    uint8_t body[EVENT_BODY_BYTES_MAX];

    FLY_CHECK(event->seq == r->last + 1);
    retain_add_body(r, event, (struct fly_bytes){.data = body, .size = encode(r, event, body)});
}

void retain_add_body(struct retain *r, const struct event *event, struct fly_bytes body)
{
    uint32_t size = (uint32_t)body.size;

    FLY_CHECK(size > 0 && size <= EVENT_BODY_BYTES_MAX && size <= r->bytes_max);
    make_room(r, size);
    memcpy(r->bytes + r->write_at, body.data, size);
    r->last++;
    *entry_at(r, r->last) = make_entry(event, r->write_at, size);
    r->write_at += size;
    r->count++;
}

/* Where `size` bytes are free that end where the oldest begins, or at the end of all; bytes_max:
 * nowhere. */
static uint32_t place_before(const struct retain *r, uint32_t size)
{
    uint32_t oldest = r->count > 0 ? entry_at(r, retain_first(r))->offset : r->bytes_max;
    uint32_t used = r->count > 0 ? r->write_at : 0;
    bool wrapped = used <= oldest;

    if (oldest >= size && (!wrapped || oldest - size >= used)) {
        return oldest - size;
    }
    return !wrapped && r->bytes_max - used >= size ? r->bytes_max - size : r->bytes_max;
}

bool retain_add_before(struct retain *r, const struct event *event)
{
    uint8_t body[EVENT_BODY_BYTES_MAX];
    uint32_t size = (uint32_t)encode(r, event, body);
    uint32_t at = r->count < r->events_max ? place_before(r, size) : r->bytes_max;

    FLY_CHECK(event->seq + 1 == retain_first(r));
    if (at == r->bytes_max) {
        return false;
    }
    if (r->count == 0) {
        r->write_at = 0;
    }
    memcpy(r->bytes + at, body, size);
    *entry_at(r, event->seq) = make_entry(event, at, size);
    r->count++;
    return true;
}

struct fly_bytes retain_at(const struct retain *r, uint64_t seq)
{
    if (r->count == 0 || seq < retain_first(r) || seq > r->last) {
        return (struct fly_bytes){.size = 0};
    }
    const struct retain_entry *e = entry_at(r, seq);
    return (struct fly_bytes){.data = r->bytes + e->offset, .size = e->size};
}

uint64_t retain_seek(const struct retain *r, uint64_t seq, const char *machine)
{
    if (machine[0] == '\0' || retain_at(r, seq).size == 0) {
        return seq;
    }
    const uint16_t hash = hash_name(machine);
    const uint64_t end =
        seq - retain_first(r) < RETAIN_SEEK_MAX ? retain_first(r) : seq - RETAIN_SEEK_MAX;

    for (const struct retain_entry *e = entry_at(r, seq);
         seq > end && e->machine != hash && e->machine != ANY_MACHINE; seq--) {
        e = (e > r->entries ? e : r->entries + r->events_max) - 1;
    }
    return seq;
}
