/* mdns_send - builds the packets that are due, with as many names in each as fit. */
#include "node/platform/net/lan/mdns_parts.h"

enum { ANNOUNCEMENTS = 2, BATCH_MAX = 32 };

struct batch {
    struct mdns_entry *entries[BATCH_MAX];
    uint16_t count;
    size_t size;
};

static bool batch_add(struct batch *b, struct mdns_entry *e)
{
    const size_t size = b->size + mdns_pair_size(e->label);

    if (b->count == BATCH_MAX || MDNS_HEADER_SIZE + size > MDNS_SEND_MAX) {
        return false;
    }
    b->entries[b->count++] = e;
    b->size = size;
    return true;
}

/* The questions ask for multicast responses, because a unicast response to the shared port could
 * reach avahi instead (section 15.1). */
static void put_probes(struct mdns *m, const struct batch *b, struct fly_writer *w, int64_t now_ms)
{
    mdns_put_header(w, &(struct mdns_header){.counts = {b->count, 0, b->count}});
    for (size_t i = 0; i < b->count; i++) {
        mdns_put_question(w, b->entries[i]->label, MDNS_TYPE_ANY);
    }
    for (size_t i = 0; i < b->count; i++) {
        mdns_put_address(w, b->entries[i]->label, &m->own, MDNS_TTL_S, false);
        b->entries[i]->probes++;
        b->entries[i]->probe_ms = now_ms + MDNS_PROBE_MS;
    }
}

static void put_answers(struct mdns *m, const struct batch *b, struct fly_writer *w, int64_t now_ms)
{
    struct mdns_header header = {.response = true, .counts[MDNS_ANSWER] = b->count};

    for (size_t i = 0; i < b->count; i++) {
        if (b->entries[i]->state == MDNS_ANSWERED) {
            header.counts[MDNS_ADDITIONAL]++;
        }
    }
    mdns_put_header(w, &header);
    for (size_t i = 0; i < b->count; i++) {
        const bool goodbye = b->entries[i]->state != MDNS_ANSWERED;
        mdns_put_address(w, b->entries[i]->label, &m->own, goodbye ? 0 : MDNS_TTL_S, !goodbye);
    }
    for (size_t i = 0; i < b->count; i++) {
        struct mdns_entry *e = b->entries[i];
        if (e->state == MDNS_ANSWERED) {
            mdns_put_only(w, e->label, &m->own, MDNS_TTL_S);
            e->own_ms = now_ms;
            mdns_answered(m, e, now_ms);
        } else {
            e->own_ms = MDNS_LONG_AGO;
            e->answer_ms = MDNS_NEVER;
        }
    }
}

static void end_probing(struct mdns *m, struct mdns_entry *e, int64_t now_ms)
{
    e->state = MDNS_ANSWERED;
    e->probes = 0;
    e->probe_ms = MDNS_NEVER;
    e->announcements = ANNOUNCEMENTS;
    mdns_answer(m, e, now_ms);
}

static void put_multicast(struct mdns *m, struct fly_writer *w, int64_t now_ms)
{
    struct batch probes = {.count = 0};
    struct batch answers = {.count = 0};
    int64_t due_ms = MDNS_NEVER;

    for (uint32_t i = 0; i < m->count; i++) {
        struct mdns_entry *e = &m->entries[i];
        if (e->probe_ms <= now_ms && e->probes == MDNS_PROBES) {
            end_probing(m, e, now_ms);
        }
        if (e->answer_ms <= now_ms) {
            (void)batch_add(&answers, e);
        } else if (e->probe_ms <= now_ms) {
            (void)batch_add(&probes, e);
        }
        due_ms = e->probe_ms < due_ms ? e->probe_ms : due_ms;
        due_ms = e->answer_ms < due_ms ? e->answer_ms : due_ms;
    }
    m->due_ms = due_ms;
    if (answers.count > 0) {
        put_answers(m, &answers, w, now_ms);
    } else if (probes.count > 0) {
        put_probes(m, &probes, w, now_ms);
    }
}

/* An ordinary DNS response. It has no answer if the query asks for another type. */
static void put_unicast(const struct mdns *m, const struct mdns_unicast *reply,
                        struct fly_writer *w)
{
    const bool matches = reply->type == MDNS_TYPE_ANY || reply->type == mdns_address_type(&m->own);

    mdns_put_header(
        w, &(struct mdns_header){.id = reply->id, .response = true, .counts = {1, matches}});
    mdns_put_question(w, reply->label, reply->type);
    if (matches) {
        mdns_put_address(w, reply->label, &m->own, MDNS_TTL_S, false);
    }
}

size_t mdns_next(struct mdns *m, int64_t now_ms, struct mdns_peer *to,
                 uint8_t out[static MDNS_SEND_MAX])
{
    struct fly_writer w = fly_writer_over(out, MDNS_SEND_MAX);

    for (uint32_t i = 0; i < m->unicast_count; i++) {
        if (m->unicasts[i].due_ms <= now_ms) {
            put_unicast(m, &m->unicasts[i], &w);
            *to = m->unicasts[i].to;
            m->unicasts[i] = m->unicasts[--m->unicast_count];
            return w.size;
        }
    }
    *to = (struct mdns_peer){.port = 0};
    if (m->due_ms <= now_ms) {
        put_multicast(m, &w, now_ms);
    }
    return w.size;
}
