/* mdns_receive - what queries, probes and responses of others mean for this edge's names. */
#include "node/platform/net/lan/mdns_parts.h"

enum {
    REPEAT_MS = 1000,   /* between two multicasts of a record (section 6), … */
    DEFEND_MS = 250,    /* … except against a probe */
    DEFER_MS = 1000,    /* for the loser of simultaneous probes (section 8.2) */
    QUESTIONS_MAX = 64, /* for this edge's names in one packet; each reads the rest of the packet */
};

static bool take_address(const struct mdns_item *item, struct mdns_address *out)
{
    if (item->data.size != (item->type == MDNS_TYPE_A ? 4 : 16) ||
        (item->type != MDNS_TYPE_A && item->type != MDNS_TYPE_AAAA)) {
        return false;
    }
    out->size = (uint8_t)item->data.size;
    memcpy(out->bytes, item->data.data, out->size);
    return true;
}

/* The time to live tells a sibling's record from one that avahi publishes on the sibling's host. */
static bool is_ours(const struct mdns *m, const struct mdns_item *item)
{
    struct mdns_address address;

    return item->ttl_s == MDNS_TTL_S && take_address(item, &address) &&
           mdns_is_sibling(m, &address);
}

static void take_response(struct mdns *m, const struct mdns_peer *from, struct mdns_entry *e,
                          const struct mdns_item *item, int64_t now_ms)
{
    struct mdns_address address = from->address;
    const bool has_address = take_address(item, &address);

    if (item->ttl_s == 0 || item->type == MDNS_TYPE_NSEC) {
        return;
    }
    if (is_ours(m, item)) {
        if (e->state == MDNS_ANSWERED && !mdns_address_equal(&address, &m->own)) {
            mdns_answered(m, e, now_ms);
        }
    } else if (e->state == MDNS_ANSWERED) {
        if (has_address) { /* section 9 */
            mdns_probe(m, e, now_ms);
        }
    } else if (e->probes > 0) { /* section 8.1 */
        if (e->state != MDNS_CONFLICT) {
            m->conflict(m->user, e->label, &address);
        }
        e->state = MDNS_CONFLICT;
        e->rival = address;
        mdns_probe(m, e, now_ms + MDNS_RETRY_MS);
    }
}

/* Section 8.2: sorted lists of records are compared, and the later one wins. This edge's list has
 * one record, so the rival wins if none of its records is earlier, and one is later. */
static bool loses_to(const struct mdns *m, struct mdns_reader probe, const char *label)
{
    struct mdns_item item;
    bool later = false;

    while (mdns_read_item(&probe, &item)) {
        if (item.section != MDNS_AUTHORITY || strcmp(item.label, label) != 0) {
            continue;
        }
        int order = (int)item.type - (int)mdns_address_type(&m->own);
        if (order == 0 && item.data.size == m->own.size) {
            order = memcmp(item.data.data, m->own.bytes, m->own.size);
        }
        if (order < 0) {
            return false;
        }
        later = later || order > 0;
    }
    return later;
}

/* What the records behind a query's questions say about one name. */
enum query_kind { QUERY_PLAIN, QUERY_NEEDLESS, QUERY_PROBE };

static enum query_kind classify(const struct mdns *m, struct mdns_reader query, const char *label)
{
    struct mdns_item item;
    struct mdns_address address;

    while (mdns_read_item(&query, &item)) {
        if (item.section == MDNS_QUESTION || strcmp(item.label, label) != 0) {
            continue;
        }
        if (item.section == MDNS_AUTHORITY) {
            return is_ours(m, &item) ? QUERY_NEEDLESS : QUERY_PROBE;
        }
        /* section 7.1 */
        if (item.section == MDNS_ANSWER && item.ttl_s >= MDNS_TTL_S / 2 &&
            take_address(&item, &address) && mdns_address_equal(&address, &m->own)) {
            return QUERY_NEEDLESS;
        }
    }
    return QUERY_PLAIN;
}

static void take_question(struct mdns *m, struct mdns_entry *e, const struct mdns_reader *rest,
                          int64_t now_ms)
{
    const enum query_kind kind = classify(m, *rest, e->label);
    const int64_t allowed_ms = e->multicast_ms + (kind == QUERY_PROBE ? DEFEND_MS : REPEAT_MS);

    if (e->state == MDNS_ANSWERED && kind != QUERY_NEEDLESS) {
        mdns_answer(m, e, allowed_ms > now_ms ? allowed_ms : now_ms);
    } else if (kind == QUERY_PROBE && e->probes > 0 && loses_to(m, *rest, e->label)) {
        mdns_probe(m, e, now_ms + DEFER_MS);
    }
}

/* A reply to an address outside the subnet would reflect traffic to a forged sender. */
static void take_one_shot(struct mdns *m, const struct mdns_peer *from, uint16_t id,
                          const struct mdns_item *question, int64_t now_ms)
{
    if (from->on_link && from->port != 0 && m->unicast_count < MDNS_UNICASTS_MAX) {
        struct mdns_unicast *reply = &m->unicasts[m->unicast_count++];
        *reply = (struct mdns_unicast){
            .to = *from, .id = id, .type = question->type, .due_ms = now_ms + m->delay_ms};
        memcpy(reply->label, question->label, sizeof reply->label);
    }
}

void mdns_receive(struct mdns *m, const struct mdns_peer *from, struct fly_bytes packet,
                  int64_t now_ms)
{
    struct mdns_reader r;
    struct mdns_item item;
    unsigned questions = 0;

    if (!mdns_read_header(&r, packet) || (r.header.response && from->port != MDNS_PORT)) {
        return;
    }
    while (questions < QUESTIONS_MAX && mdns_read_item(&r, &item)) {
        struct mdns_entry *e = mdns_entry(m, item.label);
        if (e == NULL || r.header.response == (item.section == MDNS_QUESTION)) {
            continue;
        }
        if (r.header.response) {
            take_response(m, from, e, &item, now_ms);
        } else if (from->port == MDNS_PORT) {
            take_question(m, e, &r, now_ms);
            questions++;
        } else if (e->state == MDNS_ANSWERED) {
            take_one_shot(m, from, r.header.id, &item, now_ms);
            return;
        }
    }
}
