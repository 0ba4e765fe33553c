#include "node/ledger/core/ledger_exchange.h"

#include <stdlib.h>

#include "node/ledger/core/row_identity.h"
#include "proto/base/check.h"

enum {
    PAUSE_MS = 5,
    PAUSE_MAX_MS = 500,
    LOOK_MS = 20,                   /* a busy node looks for new members at most so often */
    SLOW_NEWS_MS_PER_PARTNER = 250, /* so a peer makes four calls a second for such news */
};

/* What this node has exchanged with another one. */
struct ledger_partner {
    struct node_id id;
    uint32_t generation;
    bool is_peer;
    uint64_t epoch; /* the partner's, in which `read` counts */
    uint64_t read;
    bool is_due;
    bool is_ready;
    bool has_read; /* it has answered in full, when `refresh` had this value: */
    uint32_t refresh;
    uint64_t stored; /* this node's version whose cordons the partner has on disk */

    bool asking;
    uint64_t asked_epoch;
    uint32_t asked_refresh;
    int64_t again_ms;
    int64_t pause_ms;
};

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

void ledger_exchange_fini(struct ledger_exchange *x)
{
    free(x->partners);
}

/* --- partners --- */

static struct ledger_partner *find_partner(const struct ledger_exchange *x,
                                           const struct node_id *id)
{
    for (size_t i = 0; i < x->partner_count; i++) {
        if (node_id_equal(&x->partners[i].id, id)) {
            return &x->partners[i];
        }
    }
    return NULL;
}

static struct ledger_partner *partner_of(struct ledger_exchange *x, const struct node_id *id)
{
    struct ledger_partner *p = find_partner(x, id);

    if (p == NULL) {
        struct ledger_partner *all = realloc(x->partners, (x->partner_count + 1) * sizeof *all);
        FLY_CHECK(all != NULL);
        x->partners = all;
        p = &all[x->partner_count++];
        *p = (struct ledger_partner){.id = *id, .is_due = true};
    }
    return p;
}

/* Advances *at to the next peer among the members. False: there is none. */
static bool next_peer(const struct ledger_exchange *x, uint32_t *at, struct ledger_member *out)
{
    while (*at < x->hooks->member_count(x->user)) {
        if (x->hooks->member_at(x->user, (*at)++, out) && out->is_peer) {
            return true;
        }
    }
    return false;
}

static void call_all(struct ledger_exchange *x)
{
    for (size_t i = 0; i < x->partner_count; i++) {
        x->partners[i].is_due = true;
    }
    x->due_ms = x->announce_ms = 0;
    x->has_slow_news = false;
}

static bool has_slice(const uint32_t *slices, size_t count, uint32_t slice)
{
    for (size_t i = 0; i < count && i < LEDGER_LEADS_MAX; i++) {
        if (slices[i] == slice) {
            return true;
        }
    }
    return false;
}

static bool passes_on(const struct ledger_exchange *x, const struct ledger_entry *e)
{
    return ledger_kind_is_shared(e->kind) || has_slice(x->leads, x->lead_count, e->slice);
}

struct move_search {
    const struct ledger_entry *ended;
    bool found;
};

static void find_move(void *user, const struct ledger_entry *e, bool by_address)
{
    struct move_search *search = user;

    (void)by_address;
    search->found |= !e->ended && row_identify(search->ended, e) == ROW_SAME;
}

/* A new peer announces itself to every node, and so does the slice that a machine has moved to. */
static bool may_wait(const struct ledger_exchange *x, const struct ledger_entry *e)
{
    struct move_search search = {.ended = e};

    if (e->kind == LEDGER_MACHINE && e->ended) {
        ledger_search(x->ledger, LEDGER_MACHINE, e->machine, find_move, &search);
    }
    return search.found ||
           (e->kind == LEDGER_PEER && !has_slice(x->leads, x->lead_count, e->slice));
}

static void find_news(struct ledger_exchange *x)
{
    bool is_urgent = false;

    for (const struct ledger_entry *e = ledger_after(x->ledger, x->examined); e != NULL;
         e = ledger_next(x->ledger, e)) {
        if (passes_on(x, e)) {
            x->news = ledger_entry_version(e);
            x->has_slow_news = x->lead_count > 0;
            is_urgent = is_urgent || !may_wait(x, e);
        }
    }
    x->examined = ledger_version(x->ledger);
    if (is_urgent && x->lead_count > 0) {
        call_all(x);
    }
}

static void announce_slow_news(struct ledger_exchange *x, int64_t now_ms)
{
    if (x->has_slow_news && x->announce_ms == 0) {
        x->announce_ms = now_ms + (int64_t)x->partner_count * SLOW_NEWS_MS_PER_PARTNER;
    }
    if (x->has_slow_news && now_ms >= x->announce_ms) {
        call_all(x);
    }
}

/* --- asking --- */

static void try_later(struct ledger_partner *p, int64_t now_ms)
{
    p->is_due = true;
    p->pause_ms = least(p->pause_ms * 3 / 2 + PAUSE_MS, PAUSE_MAX_MS);
    p->again_ms = now_ms + p->pause_ms;
}

static void take_page(struct ledger_exchange *x, struct ledger_partner *p,
                      const struct ledger_page *page, int64_t now_ms)
{
    for (size_t i = 0; i < page->count; i++) {
        ledger_merge_from(x->ledger, &page->entries[i], page->epoch);
    }
    p->epoch = page->epoch;
    p->read = page->next;
    p->stored = page->stored > p->stored ? page->stored : p->stored;
    p->is_due |= page->more;
    if (!page->more) {
        p->has_read = true;
        p->refresh = p->asked_refresh;
        p->is_ready = page->ready;
    }
    if (!page->more && p->stored < x->awaited) {
        try_later(p, now_ms);
    } else {
        p->pause_ms = 0;
    }
}

void ledger_exchange_take(struct ledger_exchange *x, size_t partner, const struct ledger_page *page,
                          int64_t now_ms)
{
    struct ledger_partner *p = &x->partners[partner];

    p->asking = false;
    x->due_ms = 0;
    if (page == NULL) {
        try_later(p, now_ms);
    } else if (p->asked_epoch == x->epoch && p->is_peer) {
        take_page(x, p, page, now_ms);
    }
}

static void ask(struct ledger_exchange *x, struct ledger_partner *p, uint32_t member,
                int64_t now_ms)
{
    const struct ledger_request request = {.epoch = p->epoch,
                                           .after = p->read,
                                           .slices = x->leads,
                                           .slice_count = x->lead_count,
                                           .own_epoch = x->epoch,
                                           .own_news = x->news,
                                           .own_ready = x->is_ready};

    p->asked_epoch = x->epoch;
    p->asked_refresh = x->refresh;
    p->is_due = false;
    p->asking = x->hooks->send(x->user, member, (size_t)(p - x->partners), &request);
    if (!p->asking) {
        try_later(p, now_ms);
    }
}

void ledger_exchange_turn(struct ledger_exchange *x, int64_t now_ms)
{
    find_news(x);
    announce_slow_news(x, now_ms);
    if (now_ms < least(x->due_ms, x->look_ms)) {
        return;
    }
    x->due_ms = INT64_MAX;
    x->look_ms = now_ms + LOOK_MS;
    for (uint32_t i = 0; i < x->hooks->member_count(x->user); i++) {
        struct ledger_member m;
        if (!x->hooks->member_at(x->user, i, &m) || m.state == LEDGER_MEMBER_DOWN ||
            (!m.is_peer && x->lead_count == 0)) {
            continue;
        }
        struct ledger_partner *p = partner_of(x, &m.id);
        p->is_due |= p->generation != m.generation;
        p->generation = m.generation;
        p->is_peer = m.is_peer;
        if (p->is_due && !p->asking && now_ms >= p->again_ms) {
            ask(x, p, i, now_ms);
        }
        x->due_ms = p->is_due && !p->asking ? least(x->due_ms, p->again_ms) : x->due_ms;
    }
}

int64_t ledger_exchange_deadline(const struct ledger_exchange *x)
{
    if (x->examined != ledger_version(x->ledger)) {
        return 0;
    }
    return x->has_slow_news ? least(x->due_ms, x->announce_ms) : x->due_ms;
}

/* --- answering --- */

void ledger_exchange_serve(struct ledger_exchange *x, const struct node_id *caller,
                           const struct ledger_request *request, size_t max,
                           struct ledger_page *page)
{
    const struct ledger_request *q = request;
    struct ledger_partner *p = partner_of(x, caller);
    const struct ledger_entry *e =
        x->lead_count > 0 ? ledger_after(x->ledger, q->epoch == x->epoch ? q->after : 0) : NULL;

    if (q->slice_count > 0 &&
        (q->own_epoch != p->epoch || q->own_news > p->read || (q->own_ready && !p->is_ready))) {
        p->is_due = true;
        p->again_ms = x->due_ms = 0;
    }
    for (page->count = 0; e != NULL && page->count < max; e = ledger_next(x->ledger, e)) {
        /* A caller that has restarted has another epoch, and gets its own entries back. */
        if (!ledger_entry_is_from(e, q->own_epoch) &&
            (passes_on(x, e) || has_slice(q->slices, q->slice_count, e->slice))) {
            page->entries[page->count++] = *e;
        }
    }
    page->epoch = x->epoch;
    page->more = e != NULL;
    page->next = e != NULL ? ledger_entry_version(e) - 1 : ledger_version(x->ledger);
    page->ready = x->is_ready;
    page->stored = q->own_epoch == p->epoch && x->hooks->has_stored(x->user) ? p->read : 0;
}

/* --- for a slice's leader --- */

void ledger_exchange_set_ready(struct ledger_exchange *x)
{
    if (!x->is_ready) {
        x->is_ready = true;
        call_all(x);
    }
}

void ledger_exchange_set_leads(struct ledger_exchange *x, uint32_t slice, bool leads)
{
    size_t kept = 0;

    for (size_t i = 0; i < x->lead_count; i++) {
        if (x->leads[i] != slice) {
            x->leads[kept++] = x->leads[i];
        }
    }
    x->lead_count = kept;
    if (!leads) {
        return;
    }
    FLY_CHECK(x->lead_count < LEDGER_LEADS_MAX);
    x->leads[x->lead_count++] = slice;
    /* The pages so far have omitted this slice, in both directions. */
    x->epoch++;
    for (size_t i = 0; i < x->partner_count; i++) {
        x->partners[i].read = 0;
    }
    call_all(x);
}

void ledger_exchange_refresh(struct ledger_exchange *x)
{
    x->refresh++;
    call_all(x);
}

static bool is_fresh(const struct ledger_exchange *x, const struct ledger_partner *p)
{
    return p != NULL && p->has_read && p->refresh == x->refresh;
}

bool ledger_exchange_has_read_peers(const struct ledger_exchange *x)
{
    struct ledger_member m;
    uint32_t peers = 1;
    uint32_t read = 1;
    bool misses_suspect = false;

    for (uint32_t at = 0; next_peer(x, &at, &m); peers++) {
        const bool has_read = is_fresh(x, find_partner(x, &m.id));
        if (m.state == LEDGER_MEMBER_ALIVE && !has_read) {
            return false;
        }
        read += has_read;
        misses_suspect |= m.state == LEDGER_MEMBER_SUSPECT && !has_read;
    }
    return !misses_suspect || 2 * read > peers;
}

bool ledger_exchange_has_read(const struct ledger_exchange *x, const struct node_id *member)
{
    const struct ledger_partner *p = find_partner(x, member);

    return is_fresh(x, p) && p->is_ready;
}

bool ledger_exchange_has_heard(const struct ledger_exchange *x)
{
    struct ledger_member m;

    for (size_t i = 0; i < x->partner_count; i++) {
        if (x->partners[i].has_read) {
            return true;
        }
    }
    for (uint32_t at = 0; next_peer(x, &at, &m);) {
        if (m.state == LEDGER_MEMBER_ALIVE) {
            return false;
        }
    }
    return true;
}

/* --- copies on disk --- */

void ledger_exchange_await_copies(struct ledger_exchange *x, bool awaits)
{
    find_news(x);
    x->awaited = awaits ? x->news : 0;
    if (awaits) {
        call_all(x);
    }
}

static struct ledger_copies count_copies(const struct ledger_exchange *x, uint64_t version,
                                         uint32_t peer_count)
{
    struct ledger_copies copies = {.here = x->hooks->has_stored(x->user), .living_peers = true};
    struct ledger_member m;
    uint32_t count = 1;

    for (uint32_t at = 0; next_peer(x, &at, &m);) {
        const struct ledger_partner *p = find_partner(x, &m.id);
        const bool has_copy = p != NULL && p->stored >= version;
        count += has_copy;
        copies.living_peers &= has_copy || m.state != LEDGER_MEMBER_ALIVE;
    }
    copies.majority = 2 * count > peer_count;
    return copies;
}

struct ledger_copies ledger_exchange_copies(const struct ledger_exchange *x, uint32_t peer_count)
{
    return count_copies(x, x->awaited, peer_count);
}

bool ledger_exchange_reaches_majority(struct ledger_exchange *x, const struct ledger_entry *e,
                                      uint32_t peer_count)
{
    const struct ledger_copies copies = count_copies(x, ledger_entry_version(e), peer_count);

    if (!copies.majority) {
        call_all(x);
    }
    return copies.here && copies.majority;
}

bool ledger_exchange_reaches_living(struct ledger_exchange *x, uint64_t version)
{
    const struct ledger_copies copies = count_copies(x, version, 0);

    if (!copies.living_peers) {
        call_all(x);
    }
    return copies.here && copies.living_peers;
}
