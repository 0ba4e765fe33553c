/* mdns - the table of names and its timers. */
#include <stdlib.h>

#include "node/platform/net/lan/mdns_parts.h"

enum { ANNOUNCE_MS = 1000 };

size_t mdns_size(void)
{
    return sizeof(struct mdns);
}

struct mdns *mdns_init(void *memory, const struct mdns_address *own, mdns_conflict *conflict,
                       void *user)
{
    struct mdns *m = memory;

    m->own = *own;
    m->conflict = conflict;
    m->user = user;
    m->due_ms = MDNS_NEVER;
    m->entries = m->tables[0];
    return m;
}

struct mdns_entry *mdns_entry(const struct mdns *m, const char *label)
{
    uint32_t low = 0;
    uint32_t high = m->count;

    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        struct mdns_entry *e = &m->entries[middle];
        const int order = strcmp(label, e->label);
        if (order == 0) {
            return e->state != MDNS_ABSENT ? e : NULL;
        }
        low = order > 0 ? middle + 1 : low;
        high = order < 0 ? middle : high;
    }
    return NULL;
}

enum mdns_state mdns_find(const struct mdns *m, const char *label)
{
    const struct mdns_entry *e = mdns_entry(m, label);

    return e != NULL ? e->state : MDNS_ABSENT;
}

bool mdns_is_sibling(const struct mdns *m, const struct mdns_address *address)
{
    for (uint32_t i = 0; i < m->sibling_count; i++) {
        if (mdns_address_equal(&m->siblings[i], address)) {
            return true;
        }
    }
    return mdns_address_equal(&m->own, address);
}

static void wake_at(struct mdns *m, int64_t due_ms)
{
    m->due_ms = due_ms < m->due_ms ? due_ms : m->due_ms;
}

void mdns_probe(struct mdns *m, struct mdns_entry *e, int64_t start_ms)
{
    e->state = e->state == MDNS_CONFLICT ? MDNS_CONFLICT : MDNS_PROBING;
    e->probes = 0;
    e->announcements = 0;
    e->probe_ms = start_ms;
    e->answer_ms = MDNS_NEVER;
    wake_at(m, start_ms);
}

void mdns_answer(struct mdns *m, struct mdns_entry *e, int64_t due_ms)
{
    due_ms += m->delay_ms;
    e->answer_ms = due_ms < e->answer_ms ? due_ms : e->answer_ms;
    wake_at(m, due_ms);
}

void mdns_answered(struct mdns *m, struct mdns_entry *e, int64_t now_ms)
{
    e->multicast_ms = now_ms;
    e->answer_ms = MDNS_NEVER;
    if (e->announcements > 0 && --e->announcements > 0) {
        mdns_answer(m, e, now_ms + ANNOUNCE_MS);
    }
}

/* Whether the entry must stay for a goodbye (section 10.1), because caches may have its record. */
static bool withdraw(struct mdns *m, struct mdns_entry *e, int64_t now_ms)
{
    e->state = MDNS_ABSENT;
    e->probe_ms = MDNS_NEVER;
    e->answer_ms = now_ms;
    wake_at(m, now_ms);
    return now_ms - e->own_ms < (int64_t)MDNS_TTL_S * 1000;
}

void mdns_set_names(struct mdns *m, const struct mdns_name *names, uint32_t count, int64_t now_ms)
{
    struct mdns_entry *merged = m->entries == m->tables[0] ? m->tables[1] : m->tables[0];
    uint32_t size = 0;
    uint32_t goodbyes = 0;

    count = count < MDNS_NAMES_MAX ? count : MDNS_NAMES_MAX;
    for (uint32_t old = 0, new = 0; old < m->count || new < count;) {
        const int order = old == m->count ? 1
                          : new == count  ? -1
                                          : strcmp(m->entries[old].label, names[new].label);
        struct mdns_entry e = {.multicast_ms = MDNS_LONG_AGO, .own_ms = MDNS_LONG_AGO};
        if (order <= 0) {
            e = m->entries[old++];
        }
        if (order >= 0) {
            memcpy(e.label, names[new ++].label, sizeof e.label);
        }
        if (order >= 0 && e.state == MDNS_ABSENT) {
            mdns_probe(m, &e, now_ms);
        }
        if (order >= 0 || (withdraw(m, &e, now_ms) && goodbyes++ < MDNS_NAMES_MAX)) {
            merged[size++] = e;
        }
    }
    m->entries = merged;
    m->count = size;
}

void mdns_set_siblings(struct mdns *m, const struct mdns_address *siblings, uint32_t count,
                       int64_t delay_ms, int64_t now_ms)
{
    m->delay_ms = delay_ms;
    m->sibling_count = count < MDNS_SIBLINGS_MAX ? count : MDNS_SIBLINGS_MAX;
    for (uint32_t i = 0; i < m->sibling_count; i++) {
        m->siblings[i] = siblings[i];
    }
    /* A sibling's answer can arrive before gossip has introduced the sibling. */
    for (uint32_t i = 0; i < m->count; i++) {
        struct mdns_entry *e = &m->entries[i];
        if (e->state == MDNS_CONFLICT && e->rival.size != 0 && mdns_is_sibling(m, &e->rival)) {
            e->rival.size = 0;
            mdns_probe(m, e, now_ms);
        }
    }
}

void mdns_restart(struct mdns *m, int64_t start_ms)
{
    m->unicast_count = 0;
    for (uint32_t i = 0; i < m->count; i++) {
        if (m->entries[i].state != MDNS_ABSENT) {
            mdns_probe(m, &m->entries[i], start_ms);
        }
    }
}

int64_t mdns_deadline(const struct mdns *m)
{
    int64_t due_ms = m->due_ms;

    for (uint32_t i = 0; i < m->unicast_count; i++) {
        due_ms = m->unicasts[i].due_ms < due_ms ? m->unicasts[i].due_ms : due_ms;
    }
    return due_ms;
}
